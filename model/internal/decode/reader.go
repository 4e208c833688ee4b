package decode

import "bytes"

// Reader yields the documents of an input, and then io.EOF.
type Reader interface {
	Next() (Part, error)
}

// Part is a document, or some elements of a top-level list whose elements are documents. Such a
// list comes in several parts if it is long, so that it is never in memory as a whole.
type Part struct {
	Root *Node
	// Line is where Root begins.
	Line int
	// Resumed means that the part, or the error in its place, belongs to the previous part's list.
	Resumed bool
}

// detectJSON reports whether YAML input is JSON. JSON is valid YAML, but YAML parsers do not accept
// all of it. If the input only looks like JSON, fault is its syntax error.
func detectJSON(text []byte) (isJSON bool, fault error) {
	first := bytes.TrimLeft(text, " \t\r\n")
	if len(first) == 0 || first[0] != '{' && first[0] != '[' {
		return false, nil
	}
	if fault = checkJSON(text); fault == nil {
		return true, nil
	}
	if inner := bytes.TrimLeft(first, "{[ \t\r\n"); len(inner) == 0 || inner[0] != '"' {
		return false, nil
	}
	return false, fault
}

// OpenJSON returns a reader of strict JSON. If each is set, every element of a top-level list is a document with its own
// limits. known maps quoted names of members to the names, and may be nil.
func OpenJSON(text []byte, each bool, known map[string]string) Reader {
	return newJSONReader(text, newBudget(), each, known)
}

// YAMLOptions says how openYAML reads a text.
type YAMLOptions struct {
	// Each and Known are the parameters of openJSON.
	Each  bool
	Known map[string]string
	// IsLarge has the text parsed in pieces, which bounds the memory that the parser needs.
	IsLarge bool
	// AnySpace lets an unquoted string begin and end with spaces that YAML does not treat as white space.
	AnySpace bool
}

// OpenYAML returns a reader of YAML, which includes JSON.
func OpenYAML(text []byte, o YAMLOptions) (Reader, error) {
	isJSON, fault := detectJSON(text)
	if isJSON {
		r := newJSONReader(text, newBudget(), o.Each, o.Known)
		r.plain = true
		return r, nil
	}
	source := newYAMLSource(text)
	cut := uncut(source.text)
	if o.IsLarge || bytes.Contains(text, []byte("%TAG")) {
		cut = cutYAML(source.text, o.Each, pieceTokens, MaxValues)
	}
	r, err := newYAMLReader(source, cut, o.Each, fault)
	if err != nil {
		return nil, err
	}
	r.anySpace = o.AnySpace
	return r, nil
}
