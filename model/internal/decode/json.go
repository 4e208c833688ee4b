package decode

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
)

// jsonReader reads the JSON documents of an input one after another.
type jsonReader struct {
	data    []byte
	decoder *jsontext.Decoder
	// limits apply to each document; budget is what remains of them.
	limits, budget budget
	// each applies the limits separately to every element of a top-level list.
	each bool
	// known maps quoted names of members to the names, so that reading those allocates nothing.
	known map[string]string
	// inList is set between two parts of such a list.
	inList bool
	// plain means that the input was given as YAML, where any scalar is acceptable as a string.
	plain bool
	// seen is the last offset located; it is on line, which starts at lineStart. Positions are
	// requested in increasing order.
	seen, line, lineStart int
	// items and names of the lists and objects that are being read, innermost
	// last. Each is copied out once its length is known.
	items []Node
	names []string
}

func newJSONReader(data []byte, limits budget, each bool, known map[string]string) *jsonReader {
	// Duplicate names are allowed here: the binder reports them with their path, together with all
	// other problems.
	decoder := jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))
	return &jsonReader{data: data, decoder: decoder, limits: limits, each: each, known: known, line: 1}
}

// checkJSON returns the JSON syntax error in text, or nil.
func checkJSON(text []byte) error {
	r := newJSONReader(text, budget{}, false, nil)
	for {
		switch err := r.decoder.SkipValue(); {
		case errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return r.explain(err)
		}
	}
}

// Next implements reader.
func (r *jsonReader) Next() (Part, error) {
	if r.inList {
		return r.element(true)
	}
	r.budget = r.limits
	if r.decoder.PeekKind() == jsontext.KindInvalid {
		if _, err := r.decoder.ReadToken(); errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return Part{}, io.EOF
		} else if err != nil {
			return Part{}, r.explain(err)
		}
	}
	if r.each && r.decoder.PeekKind() == jsontext.KindBeginArray {
		if _, err := r.decoder.ReadToken(); err != nil {
			return Part{}, r.explain(err)
		}
		return r.element(false)
	}
	n, err := r.value(0)
	return Part{Root: &n, Line: int(n.Line)}, r.explain(err)
}

// element returns the next element of a top-level list as a part. The last part is empty.
func (r *jsonReader) element(resumed bool) (Part, error) {
	found := Part{Root: &Node{Kind: List}, Resumed: resumed}
	if r.inList = r.decoder.PeekKind() != jsontext.KindEndArray; !r.inList {
		_, err := r.decoder.ReadToken()
		return found, r.explain(err)
	}
	r.budget = r.limits
	n, err := r.value(1)
	found.Root.Items = []Node{n}
	return found, r.explain(err)
}

// here returns the position of the next value.
func (r *jsonReader) here() (line, column int) {
	at := int(r.decoder.InputOffset())
	for at < len(r.data) && bytes.IndexByte([]byte(" \t\r\n,:"), r.data[at]) >= 0 {
		at++
	}
	passed := r.data[r.seen:at]
	if last := bytes.LastIndexByte(passed, '\n'); last >= 0 {
		r.line += bytes.Count(passed, []byte{'\n'})
		r.lineStart = r.seen + last + 1
	}
	r.seen = at
	return r.line, at - r.lineStart + 1
}

// value reads one value; depth is the number of lists and objects around it.
func (r *jsonReader) value(depth int) (Node, error) {
	line, column := r.here()
	n, err := r.bareValue(depth)
	n.at(line, column)
	return n, err
}

func (r *jsonReader) bareValue(depth int) (Node, error) {
	token, err := r.decoder.ReadToken()
	if err != nil {
		return Node{}, err
	}
	if err := r.budget.spend(0); err != nil {
		return Node{}, err
	}
	switch token.Kind() {
	case jsontext.KindNull:
		return Node{Kind: Null, Text: "null", Plain: r.plain}, nil
	case jsontext.KindTrue:
		return Node{Kind: Bool, Text: "true", Plain: r.plain}, nil
	case jsontext.KindFalse:
		return Node{Kind: Bool, Text: "false", Plain: r.plain}, nil
	case jsontext.KindNumber:
		return Node{Kind: Number, Text: token.String(), Plain: r.plain}, nil
	case jsontext.KindString:
		return Node{Kind: String, Text: token.String()}, nil
	case jsontext.KindBeginArray:
		return r.list(depth + 1)
	default:
		return r.object(depth + 1)
	}
}

func (r *jsonReader) list(depth int) (Node, error) {
	if err := nest(depth); err != nil {
		return Node{}, err
	}
	base := len(r.items)
	for r.decoder.PeekKind() != jsontext.KindEndArray {
		item, err := r.value(depth)
		if err != nil {
			return Node{}, err
		}
		r.push(item)
	}
	n := Node{Kind: List, Items: slices.Clone(r.items[base:])}
	r.items = r.items[:base]
	_, err := r.decoder.ReadToken()
	return n, err
}

func (r *jsonReader) object(depth int) (Node, error) {
	if err := nest(depth); err != nil {
		return Node{}, err
	}
	base, nameBase := len(r.items), len(r.names)
	for r.decoder.PeekKind() != jsontext.KindEndObject {
		name, err := r.name()
		if err != nil {
			return Node{}, err
		}
		item, err := r.value(depth)
		if err != nil {
			return Node{}, err
		}
		r.names = append(r.names, name)
		r.push(item)
	}
	n := Node{Kind: Object, Items: slices.Clone(r.items[base:]), Names: slices.Clone(r.names[nameBase:])}
	r.items, r.names = r.items[:base], r.names[:nameBase]
	_, err := r.decoder.ReadToken()
	return n, err
}

// push adds to items. It doubles their room: append alone would leave four times their size as
// garbage on the way to the limit.
func (r *jsonReader) push(item Node) {
	if len(r.items) == cap(r.items) {
		r.items = slices.Grow(r.items, min(len(r.items), r.budget.values))
	}
	r.items = append(r.items, item)
}

// name reads the name of a member.
func (r *jsonReader) name() (string, error) {
	quoted, err := r.decoder.ReadValue()
	if err != nil {
		return "", err
	}
	if name, known := r.known[string(quoted)]; known {
		return name, nil
	}
	name, err := jsontext.AppendUnquote(nil, quoted)
	return string(name), err
}

// explain adds the position to a tokenizer error.
func (r *jsonReader) explain(err error) error {
	var syntactic *jsontext.SyntacticError
	switch {
	case errors.As(err, &syntactic):
		line, column := PositionOf(r.data, int(syntactic.ByteOffset))
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return errorAt(line, "malformed JSON: ends too early, at line %d, column %d", line, column)
		}
		return errorAt(line, "malformed JSON at line %d, column %d: %v", line, column, syntactic.Err)
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		line, column := PositionOf(r.data, len(r.data))
		return errorAt(line, "malformed JSON: ends too early, at line %d, column %d", line, column)
	default:
		return err
	}
}
