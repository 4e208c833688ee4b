package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// A stored document is one JSON object on two lines. The first holds what the store owns (resource
// version, generation, times, observed state), the second what the user wrote, encoded once by the
// proposer:
//
//	{"resource_version":7,"generation":2,"created_at":"…","updated_at":"…",
//	"name":"shop","version":"1.0",…}
//
// Compact JSON never contains a raw newline, so the boundary is found without decoding. The applier
// replaces one line and copies the other, and a reader gets the value as it is.

// Stamp is the part of the system line that every document has.
type Stamp struct {
	// ResourceVersion is the index of the document's last change.
	ResourceVersion uint64
	// Generation counts changes of the user line, from 1.
	Generation uint64
	CreatedAt  time.Time
	UpdatedAt  time.Time
}

// BuildDocument joins a stamp, further system fields and the user fields into a
// stored document. extra and user are JSON object members without braces
// ("a":1,"b":2); extra may be empty, user may not.
func BuildDocument(s Stamp, extra, user []byte) []byte {
	doc := make([]byte, 0, 160+len(extra)+len(user))
	doc = append(doc, `{"resource_version":`...)
	doc = strconv.AppendUint(doc, s.ResourceVersion, 10)
	doc = append(doc, `,"generation":`...)
	doc = strconv.AppendUint(doc, s.Generation, 10)
	doc = append(doc, `,"created_at":"`...)
	doc = s.CreatedAt.UTC().AppendFormat(doc, time.RFC3339Nano)
	doc = append(doc, `","updated_at":"`...)
	doc = s.UpdatedAt.UTC().AppendFormat(doc, time.RFC3339Nano)
	doc = append(doc, '"', ',')
	if len(extra) > 0 {
		doc = append(doc, extra...)
		doc = append(doc, ',')
	}
	doc = append(doc, '\n')
	doc = append(doc, user...)
	return append(doc, '}')
}

// SplitDocument returns the members of the two lines of a stored document
// without braces and separators; both alias doc.
func SplitDocument(doc []byte) (system, user []byte, err error) {
	seam := bytes.IndexByte(doc, '\n')
	if seam < 2 || doc[0] != '{' || doc[seam-1] != ',' || doc[len(doc)-1] != '}' {
		return nil, nil, fmt.Errorf("document has no system line: %.40q", doc)
	}
	return doc[1 : seam-1], doc[seam+1 : len(doc)-1], nil
}

// ObservedMembers returns the members of a system line that follow the stamp,
// without the separating comma; it aliases system.
func ObservedMembers(system []byte) ([]byte, error) {
	const last = `"updated_at":"`
	_, rest, found := bytes.Cut(system, []byte(last))
	end := bytes.IndexByte(rest, '"')
	if !found || end < 0 {
		return nil, fmt.Errorf("system line has no stamp: %.40q", system)
	}
	return bytes.TrimPrefix(rest[end+1:], []byte(",")), nil
}

// ReadStamp decodes the stamp of a stored document.
func ReadStamp(doc []byte) (Stamp, error) {
	system, _, err := SplitDocument(doc)
	if err != nil {
		return Stamp{}, err
	}
	if s, ok := quickStamp(system); ok {
		return s, nil
	}
	var wire struct {
		ResourceVersion uint64    `json:"resource_version"`
		Generation      uint64    `json:"generation"`
		CreatedAt       time.Time `json:"created_at"`
		UpdatedAt       time.Time `json:"updated_at"`
	}
	object := make([]byte, 0, len(system)+2)
	object = append(append(append(object, '{'), system...), '}')
	if err := json.Unmarshal(object, &wire); err != nil {
		return Stamp{}, fmt.Errorf("decode stamp: %w", err)
	}
	return Stamp(wire), nil
}

// quickStamp is a fast ReadStamp, without a decoder, for a line that BuildDocument wrote. The
// applier reads a stamp on every put.
func quickStamp(system []byte) (s Stamp, ok bool) {
	rest, ok := system, true
	number := func(name string) (n uint64) {
		var digits int
		rest, ok = bytes.CutPrefix(rest, []byte(name))
		for ; ok && digits < len(rest) && '0' <= rest[digits] && rest[digits] <= '9'; digits++ {
			n = n*10 + uint64(rest[digits]-'0')
		}
		// More digits than 18 might not fit.
		ok = ok && digits > 0 && digits <= 18 && (digits == 1 || rest[0] != '0')
		rest = rest[digits:]
		return n
	}
	instant := func(name string) (at time.Time) {
		if !ok {
			return at
		}
		rest, ok = bytes.CutPrefix(rest, []byte(name))
		end := bytes.IndexByte(rest, '"')
		if !ok || end < 0 {
			ok = false
			return at
		}
		at, err := time.Parse(time.RFC3339Nano, string(rest[:end]))
		ok = err == nil
		rest = rest[end:]
		return at
	}
	if s.ResourceVersion = number(`"resource_version":`); !ok {
		return s, false
	}
	if s.Generation = number(`,"generation":`); !ok {
		return s, false
	}
	s.CreatedAt = instant(`,"created_at":"`)
	s.UpdatedAt = instant(`","updated_at":"`)
	return s, ok
}

// ResourceVersion reads only the resource version of a stored document, without
// decoding the rest. It returns 0 for anything that is not a stored document.
func ResourceVersion(doc []byte) uint64 {
	const head = `{"resource_version":`
	if !bytes.HasPrefix(doc, []byte(head)) {
		return 0
	}
	var version uint64
	for _, c := range doc[len(head):] {
		if c < '0' || c > '9' {
			break
		}
		version = version*10 + uint64(c-'0')
	}
	return version
}

// AsksForBackups reports whether a deployment's document, or its user line, has a model.Deployment.EffectiveBackup.
// Quotes are escaped in users' text, so the search never matches there.
func AsksForBackups(doc []byte) bool {
	for _, mark := range []string{`backup":{"interval":`, `backup":{"enabled":true`, `by_default":true`} {
		if bytes.Contains(doc, []byte(mark)) {
			return true
		}
	}
	return false
}

// HasVolumeClaim reports whether a deployment's document has a model.DeploymentObserved.VolumeClaim.
func HasVolumeClaim(doc []byte) bool { return bytes.Contains(doc, []byte(`volume_claim":"`)) }
