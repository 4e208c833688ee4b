package fsm

import (
	"bytes"
	"slices"
	"strings"
)

// Every put of a package reads the index terms of the previous version, and decoding JSON costs
// several times as much as the rest of the put. Stored documents are compact JSON that this program
// encoded, so a byte scan can find the two arrays. Anything unusual is left to the decoder
// (packageTerms).

// quickTerms is the fast path of packageTerms. It reports false for an unusual document.
func quickTerms(document []byte) (terms indexTerms, ok bool) {
	s := quickScan{rest: document}
	if !s.skip('{') {
		return terms, false
	}
	for {
		name, ok := s.member()
		if !ok {
			return indexTerms{}, false
		}
		switch string(name) {
		case "classes", "functions":
			return terms, true
		case "dependencies":
			terms.dependencies, ok = s.texts()
		case "metadata":
			terms.tags, ok = s.tags()
		default:
			ok = s.value()
		}
		if !ok {
			return indexTerms{}, false
		}
		if !s.skip(',') {
			return terms, s.skip('}')
		}
		s.skip('\n') // the line break in a stored document
	}
}

// quickScan walks over compact JSON. Once a method has reported false, the scan must not be used
// anymore.
type quickScan struct{ rest []byte }

// skip consumes c, if it comes next.
func (s *quickScan) skip(c byte) bool {
	if len(s.rest) == 0 || s.rest[0] != c {
		return false
	}
	s.rest = s.rest[1:]
	return true
}

// text consumes a plain string: ASCII only, without escapes.
func (s *quickScan) text() ([]byte, bool) {
	if !s.skip('"') {
		return nil, false
	}
	for i, c := range s.rest {
		switch {
		case c == '"':
			text := s.rest[:i]
			s.rest = s.rest[i+1:]
			return text, true
		case c == '\\' || c < ' ' || c > '~':
			return nil, false
		}
	}
	return nil, false
}

// member consumes the name of a member and its colon.
func (s *quickScan) member() ([]byte, bool) {
	name, ok := s.text()
	return name, ok && s.skip(':')
}

// value consumes any value.
func (s *quickScan) value() bool {
	depth := 0
	for i := 0; i < len(s.rest); i++ {
		switch s.rest[i] {
		case '"':
			end := endOfString(s.rest[i+1:])
			if end < 0 {
				return false
			}
			i += end + 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				s.rest = s.rest[i:]
				return i > 0
			}
			depth--
		case ',':
			if depth == 0 {
				s.rest = s.rest[i:]
				return i > 0
			}
		}
	}
	return false
}

// endOfString returns the position of a string's closing quote, or -1. b starts after the opening
// quote.
func endOfString(b []byte) int {
	from := 0
	for {
		i := bytes.IndexByte(b[from:], '"')
		if i < 0 {
			return -1
		}
		end := from + i
		escapes := 0
		for end-escapes > 0 && b[end-escapes-1] == '\\' {
			escapes++
		}
		if escapes%2 == 0 {
			return end
		}
		from = end + 1
	}
}

// texts consumes an array of strings and returns them as a sorted set.
func (s *quickScan) texts() ([]string, bool) {
	if !s.skip('[') {
		return nil, false
	}
	if s.skip(']') {
		return []string{}, true
	}
	var texts []string
	for {
		text, ok := s.text()
		if !ok {
			return nil, false
		}
		texts = append(texts, string(text))
		if s.skip(']') {
			slices.Sort(texts)
			return slices.Compact(texts), true
		}
		if !s.skip(',') {
			return nil, false
		}
	}
}

// tags consumes the metadata of a package and returns its tags.
func (s *quickScan) tags() (tags []string, ok bool) {
	if !s.skip('{') {
		return nil, false
	}
	if s.skip('}') {
		return nil, true
	}
	for {
		name, ok := s.member()
		switch {
		case !ok:
			return nil, false
		case string(name) == "tags":
			tags, ok = s.texts()
		case strings.EqualFold(string(name), "tags"):
			return nil, false // the decoder would treat it as tags
		default:
			ok = s.value()
		}
		if !ok {
			return nil, false
		}
		if s.skip('}') {
			return tags, true
		}
		if !s.skip(',') {
			return nil, false
		}
	}
}
