package fsm

import (
	"encoding/binary"
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A proposal that comes from a client's request is wrapped:
//
//	version(1) kindFrom(1) requestID traceParent accessIndex proposal
//	version(1) kindFromSender(1) requestID traceParent accessIndex by byName projects proposal
//	version(1) kindFromReleaser(1) requestID traceParent accessIndex by byName projects releases promotion proposal
//
// The inner proposal is encoded exactly like an unwrapped one. So a leader can remove the wrapper
// for servers that do not know it, unless the wrapper has projects (kindFromProjects).

func isFrom(k kind) bool {
	return kindFrom <= k && k <= kindFromProjects || k == kindFromReleaser
}

// appendFrom appends the wrapper that precedes a proposal, or nothing if from is empty.
func appendFrom(b []byte, from storage.From) []byte {
	if from == (storage.From{}) {
		return b
	}
	k := kindFrom
	switch {
	case from.Releases != "", from.Promotion != "":
		k = kindFromReleaser
	case from.Projects != "":
		k = kindFromProjects
	case from.By != (model.ChangedBy{}):
		k = kindFromSender
	}
	b = append(b, proposalVersion, byte(k))
	b = appendText(appendText(b, from.RequestID), from.TraceParent)
	b = binary.AppendUvarint(b, from.AccessIndex)
	if k != kindFrom {
		b = appendText(appendText(b, from.By.By), from.By.ByName)
		b = appendText(b, from.Projects)
	}
	if k == kindFromReleaser {
		b = appendText(appendText(b, from.Releases), from.Promotion)
	}
	return b
}

// unwrap returns the proposal inside the wrapper. If the wrapper is absent or malformed, it returns encoded itself.
func unwrap(encoded []byte) []byte {
	if len(encoded) < 2 || !isFrom(kind(encoded[1])) {
		return encoded
	}
	d := decoder{rest: encoded[2:]}
	if d.from(kind(encoded[1])); d.err != nil {
		return encoded
	}
	return d.rest
}

// PeekTraceParent returns the trace context that an encoded proposal came with, or "".
func PeekTraceParent(encoded []byte) string {
	if len(encoded) < 2 || !isFrom(kind(encoded[1])) {
		return ""
	}
	d := decoder{rest: encoded[2:]}
	d.text()
	return string(d.text())
}

func (d *decoder) from(k kind) storage.From {
	from := storage.From{RequestID: string(d.text()), TraceParent: string(d.text()), AccessIndex: d.uvarint()}
	if k != kindFrom {
		from.By = model.ChangedBy{By: string(d.text()), ByName: string(d.text())}
		from.Projects = string(d.text())
		if k == kindFromReleaser {
			from.Releases, from.Promotion = string(d.text()), string(d.text())
		} else if d.err == nil && (from.Projects != "") != (k == kindFromProjects) {
			d.fail(fmt.Errorf("unknown request metadata: it was written by a newer release"))
		}
	}
	return from
}

// wrapped decodes the rest of a proposal that begins with a wrapper of kind k.
func (d *decoder) wrapped(k kind) (storage.Proposal, error) {
	from := d.from(k)
	if d.err == nil && len(d.rest) > 1 && isFrom(kind(d.rest[1])) {
		d.err = fmt.Errorf("it is wrapped twice")
	}
	if d.err != nil {
		return storage.Proposal{}, fmt.Errorf("decode proposal of kind %d: %w", k, d.err)
	}
	p, err := DecodeProposal(d.rest)
	p.From = from
	return p, err
}

// from checks the fields that are stored as JSON without being encoded again.
func (c *storableCheck) from(from storage.From) {
	for _, text := range []string{from.RequestID, from.TraceParent} {
		if len(text) > storage.MaxFrom {
			c.fail("what is said of the request is longer than %d bytes", storage.MaxFrom)
		}
		for i := range len(text) {
			if text[i] <= ' ' || text[i] > '~' {
				c.fail("what is said of the request is not visible ASCII: %.64q", text)
				break
			}
		}
	}
	if len(from.Projects) > maxTerm || len(from.Releases) > maxTerm {
		c.fail("the request is limited to too many projects")
	}
	for _, text := range []string{from.By.By, from.By.ByName, from.Promotion} {
		if len(text) > storage.MaxSender || !utf8.ValidString(text) {
			c.fail("the sender of the request must be text of at most %d bytes: %.64q", storage.MaxSender, text)
		}
	}
}

// outdated rejects a command if rights have changed since it was authorized.
func (a *applier) outdated(from storage.From) (*storage.Result, error) {
	if from.AccessIndex == 0 {
		return nil, nil
	}
	now, err := storage.AccessIndex(a.tx)
	if err != nil || now <= from.AccessIndex {
		return nil, err
	}
	return a.rejection(model.CodeUnavailable, "who may do what was changed at index %d, after this was allowed; nothing was changed", now), nil
}

// requestMark begins the member that records which request led to a generation. It is the first
// observed member of a deployment, after the deletion mark and the sender. The dispatcher's
// observations contain it too.
const requestMark = `"last_request":{"generation":`

// noteRequest replaces the request and the sender in the observed members with the current ones. A
// command without a request keeps the old request, whose generation shows that it belongs to an
// earlier change.
func (a *applier) noteRequest(observed []byte, generation uint64) []byte {
	observed = storage.CutSender(observed)
	if a.from.RequestID != "" {
		mark := strconv.AppendUint([]byte(requestMark), generation, 10)
		mark = strconv.AppendQuote(append(mark, `,"id":`...), a.from.RequestID)
		if a.from.TraceParent != "" {
			mark = strconv.AppendQuote(append(mark, `,"trace_parent":`...), a.from.TraceParent)
		}
		if a.from.Promotion != "" {
			mark, _ = jsontext.AppendQuote(append(mark, `,"promotion":`...), a.from.Promotion) // checkStorable has found it valid
		}
		observed = joinMembers(append(mark, '}'), cutRequest(observed))
	}
	return joinMembers(storage.SenderMembers(a.from.By), observed)
}

// cutRequest returns observed members without the request.
func cutRequest(observed []byte) []byte {
	if len(observed) < len(requestMark) || string(observed[:len(requestMark)]) != requestMark {
		return observed
	}
	quoted := false
	for i := len(requestMark); i < len(observed); i++ {
		switch c := observed[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == '}' && !quoted:
			rest := observed[i+1:]
			if len(rest) > 0 {
				rest = rest[1:] // the comma
			}
			return rest
		}
	}
	return observed
}
