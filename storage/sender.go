package storage

import (
	"bytes"
	"encoding/json"

	"github.com/oprc/oprc-pm/model"
)

// The user who last changed a document is recorded in its system line, right after the stamp (and
// the deletion mark).
const (
	byMark     = `"by":`
	byNameMark = `"by_name":`
)

// SenderMembers returns the members of a system line that record who changed the document, or none
// if that is unknown.
func SenderMembers(by model.ChangedBy) []byte {
	if by.By == "" {
		return nil
	}
	members := appendJSONText(append(make([]byte, 0, 96), byMark...), by.By)
	if by.ByName != "" {
		members = appendJSONText(append(append(members, ','), byNameMark...), by.ByName)
	}
	return members
}

// appendJSONText appends a text as encoding/json writes it.
func appendJSONText(b []byte, text string) []byte {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || bytes.IndexByte([]byte(`"\<>&`), c) >= 0 {
			quoted, err := json.Marshal(text)
			if err != nil {
				panic(err) // every string can be encoded as JSON
			}
			return append(b, quoted...)
		}
	}
	return append(append(append(b, '"'), text...), '"')
}

// CutSender returns observed members without the leading members that SenderMembers produced.
func CutSender(observed []byte) []byte {
	return cutText(cutText(observed, byMark), byNameMark)
}

// cutText removes a leading member whose value is a string.
func cutText(members []byte, name string) []byte {
	value, there := bytes.CutPrefix(members, []byte(name))
	if !there {
		return members
	}
	for i := 1; i < len(value); i++ {
		switch value[i] {
		case '\\':
			i++
		case '"':
			return bytes.TrimPrefix(value[i+1:], []byte(","))
		}
	}
	return members
}
