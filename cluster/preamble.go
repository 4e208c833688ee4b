package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/storage"
)

// Every connection to the cluster port begins with a preamble that names the protocol and the
// dialer, and an answer that accepts or refuses it:
//
//	preamble: "OPRC" version(1) protocol(1) length(2) fields
//	          fields: cluster id, server id, wanted server id, own address,
//	          what the dialer understands, its start id, its name
//	answer:   "OPRC" version(1) status(1)  length(2) fields
//	          fields: cluster id, server id, message, start id, address of another start,
//	          the caller's known progress, whether this node leads, what it remembers
//	          of the caller from before it was started
//
// Each field is a length (2) and bytes. Numbers are big endian. Fields may be added at the end;
// unknown ones are ignored.
const (
	preambleMagic   = "OPRC"
	wireVersion     = storage.WireFormat
	preambleHeader  = 8
	maxPreambleSize = 2048
)

// protocol is what a connection carries.
type protocol uint8

const (
	protocolRaft protocol = 1
	protocolRPC  protocol = 2
	// protocolWho only asks for the peer's identity.
	protocolWho protocol = 3
	// protocolPresent asks whether the caller may use the identity that it claims, see starts.
	protocolPresent protocol = 4
	// protocolInspect carries one inspection request and its response.
	protocolInspect protocol = 5
	// protocolModules carries one call about a module.
	protocolModules protocol = 6
	// protocolSites carries all requests to the agents whose tunnels the peer holds.
	protocolSites protocol = 7
)

func (p protocol) String() string {
	switch p {
	case protocolRaft:
		return "raft"
	case protocolRPC:
		return "rpc"
	case protocolWho:
		return "who"
	case protocolPresent:
		return "present"
	case protocolInspect:
		return "inspect"
	case protocolModules:
		return "modules"
	case protocolSites:
		return "sites"
	}
	return fmt.Sprintf("protocol %d", uint8(p))
}

const (
	statusAccepted uint8 = 0
	statusRefused  uint8 = 1
	// statusTaken rejects the caller's identity, because another node already has it.
	statusTaken uint8 = 2
)

// preamble identifies the dialer.
type preamble struct {
	protocol  protocol
	clusterID string
	serverID  string
	// wantID is the server that the dialer means to reach; addresses move
	// between servers.
	wantID string
	// addr is the dialer's own address.
	addr string
	// start distinguishes this start of the server from all others, see starts. name is the node's
	// name.
	start, name string
}

// answer is the accepting node's response to a preamble.
type answer struct {
	status    uint8
	clusterID string
	serverID  string
	message   string
	// start is the answering node's start id, or "" while it has not claimed its server id yet.
	// With statusTaken, takenAt is the address of the node that has the caller's identity.
	start, takenAt string
	// heard is the caller's progress as known to this node. leads is true if this node is the
	// established leader.
	heard progressMark
	leads bool
}

func appendHeader(kind uint8, fields ...string) []byte {
	b := append([]byte(preambleMagic), wireVersion, kind, 0, 0)
	for _, f := range fields {
		f = f[:min(len(f), 400)]
		b = binary.BigEndian.AppendUint16(b, uint16(len(f)))
		b = append(b, f...)
	}
	binary.BigEndian.PutUint16(b[6:], uint16(len(b)-preambleHeader))
	return b
}

func (p preamble) encode() []byte {
	// The "0" fills a field that is no longer used.
	return appendHeader(uint8(p.protocol), p.clusterID, p.serverID, p.wantID, p.addr, "0", p.start, p.name)
}

func (a answer) encode() []byte {
	return appendHeader(a.status, a.clusterID, a.serverID, a.message, a.start, a.takenAt, a.heard.String(), strconv.FormatBool(a.leads))
}

var errNotOurs = errors.New("peer does not speak this protocol")

// readHeader reads a preamble or an answer, and not one byte more. It requires at least want
// fields.
func readHeader(r io.Reader, want int) (kind uint8, fields []string, err error) {
	var head [preambleHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		if head[0] == recordAlert {
			return 0, nil, errTLSThere
		}
		return 0, nil, fmt.Errorf("read preamble: %w", err)
	}
	if head[0] == recordHandshake {
		return 0, nil, errTLSHere
	}
	if string(head[:4]) != preambleMagic {
		return 0, nil, errNotOurs
	}
	if head[4] != wireVersion {
		return 0, nil, fmt.Errorf("peer speaks wire version %d, this node %d", head[4], wireVersion)
	}
	size := int(binary.BigEndian.Uint16(head[6:]))
	if size > maxPreambleSize {
		return 0, nil, fmt.Errorf("preamble of %d bytes is too long", size)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, fmt.Errorf("read preamble: %w", err)
	}
	for len(fields) < want || len(body) > 0 {
		if len(body) < 2 {
			return 0, nil, errNotOurs
		}
		n := int(binary.BigEndian.Uint16(body))
		if len(body) < 2+n {
			return 0, nil, errNotOurs
		}
		fields = append(fields, strings.ToValidUTF8(string(body[2:2+n]), "?"))
		body = body[2+n:]
	}
	return head[5], fields, nil
}

func readPreamble(r io.Reader) (preamble, error) {
	kind, f, err := readHeader(r, 4)
	if err != nil {
		return preamble{}, err
	}
	p := preamble{protocol: protocol(kind), clusterID: f[0], serverID: f[1], wantID: f[2], addr: f[3]}
	if len(f) > 6 {
		p.start, p.name = f[5], f[6]
	}
	return p, nil
}

func readAnswer(r io.Reader) (answer, error) {
	status, f, err := readHeader(r, 3)
	if err != nil {
		return answer{}, err
	}
	a := answer{status: status, clusterID: f[0], serverID: f[1], message: f[2]}
	if len(f) > 6 {
		a.start, a.takenAt, a.leads = f[3], f[4], f[6] == "true"
		if a.heard, err = parseProgressMark(f[5]); err != nil {
			return answer{}, errNotOurs
		}
	}
	return a, nil
}
