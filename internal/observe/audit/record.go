package audit

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"
)

// Event is the kind of a record.
type Event string

// The kinds of records.
const (
	// Change is a request that changed something, or tried to. Intent is written before such a request runs, if the
	// configuration forbids unrecorded changes. An export of objects counts as a change, and always has an Intent.
	Change Event = "change"
	Intent Event = "intent"
	// Denied is a request that was refused because of who the caller is.
	Denied Event = "denied"
	// Login is a sign-in or a sign-out.
	Login Event = "login"
	// Backup is a backup that was created or restored.
	Backup Event = "backup"
	// Socket is a request through the node's local Unix socket, and Read is any other read request.
	Socket Event = "socket"
	Read   Event = "read"
	// Opened and Closed record that the node opened and closed the audit log. The log covers the time between them.
	Opened Event = "opened"
	Closed Event = "closed"
	// Gap reports how many records were lost since the previous one.
	Gap Event = "gap"
)

// Record is one line of the audit log. Fields whose value is unknown are omitted.
type Record struct {
	// Sequence numbers a node's lines, starting at 1.
	Sequence uint64    `json:"sequence"`
	Time     time.Time `json:"time"`
	Node     string    `json:"node"`
	Event    Event     `json:"event"`
	// RequestID is the id in the response and in the node's log.
	RequestID string `json:"request_id,omitempty"`
	// TraceID identifies the request's trace, if it was traced.
	TraceID string `json:"trace_id,omitempty"`
	// Principal is the caller, Credential is the id of the caller's credential, and Address is the
	// caller's address.
	Principal  string `json:"principal,omitempty"`
	Credential string `json:"credential,omitempty"`
	Address    string `json:"address,omitempty"`
	// Cluster is the cluster that the request acted on, if there was exactly one. In an Intent or a Denied record, it
	// is the cluster that the request names.
	Cluster string `json:"cluster,omitempty"`
	// DryRun means that the request only asked what would happen.
	DryRun bool `json:"dry_run,omitempty"`
	// Route is the operation's name in the API description, and Name is the object's name.
	Route string `json:"route,omitempty"`
	Name  string `json:"name,omitempty"`
	// Documents lists the documents that the request stored, as KIND/NAME, if there are several. A request with more
	// than MaxDocuments gets several records.
	Documents []string `json:"documents,omitempty"`
	// Status is the response status, and Index is the change's index in the control plane's log.
	Status int    `json:"status,omitempty"`
	Index  uint64 `json:"index,omitempty"`
	// Objects is how many objects an export has sent, or an import may have written.
	Objects *int `json:"objects,omitempty"`
	// Lost is how many records are missing before a Gap.
	Lost uint64 `json:"lost,omitempty"`
	// Previous is the hash of the previous line. It is empty in the first line.
	Previous string `json:"previous"`
}

// Head identifies a line of a node's audit log. Its hash covers that line and all earlier ones.
type Head struct {
	Sequence uint64 `json:"sequence"`
	Hash     string `json:"hash"`
}

// hashMember is the start of the last JSON member of each line. That member holds the hash of everything before it.
const hashMember = `,"hash":"`

// maxLineBytes exceeds the size of any record, because names and ids have limited lengths.
const maxLineBytes = 64 << 10

// MaxDocuments limits Record.Documents, so that a line stays within maxLineBytes.
const MaxDocuments = 32

// appendLine appends the line for a record that follows previous, and returns the new head.
func appendLine(dst []byte, r Record, previous Head) ([]byte, Head, error) {
	r.Sequence, r.Previous = previous.Sequence+1, previous.Hash
	text, err := json.Marshal(r)
	if err != nil {
		return dst, previous, fmt.Errorf("encode record: %w", err)
	}
	text = text[:len(text)-1] // the closing brace
	head := Head{Sequence: r.Sequence, Hash: hashOf(text)}
	dst = append(append(append(dst, text...), hashMember...), head.Hash...)
	return append(dst, '"', '}', '\n'), head, nil
}

func hashOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// parseLine parses a line without its newline. whole is true if the line is intact.
func parseLine(line []byte) (r Record, head Head, whole bool) {
	at := len(line) - len(hashMember) - 2*sha256.Size - len(`"}`)
	if at < 0 || !bytes.HasPrefix(line[at:], []byte(hashMember)) || !bytes.HasSuffix(line, []byte(`"}`)) {
		return r, head, false
	}
	claimed := string(line[at+len(hashMember) : len(line)-len(`"}`)])
	if err := json.Unmarshal(line, &r); err != nil {
		return r, head, false
	}
	return r, Head{Sequence: r.Sequence, Hash: claimed}, hashOf(line[:at]) == claimed
}
