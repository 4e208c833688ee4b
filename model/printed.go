package model

import (
	"strconv"
	"time"
)

// Printed says which state of a stored document a file is a copy of. The zero value means that the file is no copy.
// The resource version would not do, because a new status raises it too.
type Printed struct {
	Generation uint64    `json:"generation"`
	CreatedAt  time.Time `json:"created_at,omitzero"`
}

// Printed returns the KIND/NAME and the state of the resource that the server has printed as this document. It returns
// "" for a document that a person or an export has written, because those have no generation.
func (m Manifest) Printed() (id string, p Printed) {
	if m.root == nil || !m.root.Has("generation") {
		return "", p
	}
	// Values that the server can't have printed are ignored, like the other fields that the store writes.
	p.Generation, _ = strconv.ParseUint(m.root.Member("generation").Text, 10, 64)
	if created := m.root.Member("created_at"); created != nil {
		p.CreatedAt, _ = time.Parse(time.RFC3339Nano, created.Text)
	}
	m.eachObject(func(kind, name string) {
		if id == "" && p.Generation != 0 {
			id = kind + "/" + name
		}
	})
	return id, p
}
