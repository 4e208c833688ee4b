package model

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
)

// jsonReader reads the JSON documents of an input one after another.
type jsonReader struct {
	data    []byte
	decoder *jsontext.Decoder
	// limits apply to each document; budget is what remains of them.
	limits, budget budget
	// each applies the limits separately to every element of a top-level list.
	each bool
	// inList is set between two parts of such a list.
	inList bool
	// plain means that the input was given as YAML, where any scalar is acceptable as a string.
	plain bool
	// seen is the last offset located; it is on line, which starts at lineStart. Positions are
	// requested in increasing order.
	seen, line, lineStart int
	// items and names of the lists and objects that are being read, innermost
	// last. Each is copied out once its length is known.
	items []node
	names []string
}

func newJSONReader(data []byte, limits budget, each bool) *jsonReader {
	// Duplicate names are allowed here: the binder reports them with their path, together with all
	// other problems.
	decoder := jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))
	return &jsonReader{data: data, decoder: decoder, limits: limits, each: each, line: 1}
}

// checkJSON returns the JSON syntax error in text, or nil.
func checkJSON(text []byte) error {
	r := newJSONReader(text, budget{}, false)
	for {
		switch err := r.decoder.SkipValue(); {
		case errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return r.explain(err)
		}
	}
}

// next implements reader.
func (r *jsonReader) next() (part, error) {
	if r.inList {
		return r.element(true)
	}
	r.budget = r.limits
	if r.decoder.PeekKind() == jsontext.KindInvalid {
		if _, err := r.decoder.ReadToken(); errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return part{}, io.EOF
		} else if err != nil {
			return part{}, r.explain(err)
		}
	}
	if r.each && r.decoder.PeekKind() == jsontext.KindBeginArray {
		if _, err := r.decoder.ReadToken(); err != nil {
			return part{}, r.explain(err)
		}
		return r.element(false)
	}
	n, err := r.value(0)
	return part{root: &n, line: int(n.line)}, r.explain(err)
}

// element returns the next element of a top-level list as a part. The last part is empty.
func (r *jsonReader) element(resumed bool) (part, error) {
	found := part{root: &node{kind: nodeList}, resumed: resumed}
	if r.inList = r.decoder.PeekKind() != jsontext.KindEndArray; !r.inList {
		_, err := r.decoder.ReadToken()
		return found, r.explain(err)
	}
	r.budget = r.limits
	n, err := r.value(1)
	found.root.items = []node{n}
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
func (r *jsonReader) value(depth int) (node, error) {
	line, column := r.here()
	n, err := r.bareValue(depth)
	n.at(line, column)
	return n, err
}

func (r *jsonReader) bareValue(depth int) (node, error) {
	token, err := r.decoder.ReadToken()
	if err != nil {
		return node{}, err
	}
	if err := r.budget.spend(0); err != nil {
		return node{}, err
	}
	switch token.Kind() {
	case jsontext.KindNull:
		return node{kind: nodeNull, text: "null", plain: r.plain}, nil
	case jsontext.KindTrue:
		return node{kind: nodeBool, text: "true", plain: r.plain}, nil
	case jsontext.KindFalse:
		return node{kind: nodeBool, text: "false", plain: r.plain}, nil
	case jsontext.KindNumber:
		return node{kind: nodeNumber, text: token.String(), plain: r.plain}, nil
	case jsontext.KindString:
		return node{kind: nodeText, text: token.String()}, nil
	case jsontext.KindBeginArray:
		return r.list(depth + 1)
	default:
		return r.object(depth + 1)
	}
}

func (r *jsonReader) list(depth int) (node, error) {
	if err := nest(depth); err != nil {
		return node{}, err
	}
	base := len(r.items)
	for r.decoder.PeekKind() != jsontext.KindEndArray {
		item, err := r.value(depth)
		if err != nil {
			return node{}, err
		}
		r.push(item)
	}
	n := node{kind: nodeList, items: slices.Clone(r.items[base:])}
	r.items = r.items[:base]
	_, err := r.decoder.ReadToken()
	return n, err
}

func (r *jsonReader) object(depth int) (node, error) {
	if err := nest(depth); err != nil {
		return node{}, err
	}
	base, nameBase := len(r.items), len(r.names)
	for r.decoder.PeekKind() != jsontext.KindEndObject {
		name, err := r.name()
		if err != nil {
			return node{}, err
		}
		item, err := r.value(depth)
		if err != nil {
			return node{}, err
		}
		r.names = append(r.names, name)
		r.push(item)
	}
	n := node{kind: nodeObject, items: slices.Clone(r.items[base:]), names: slices.Clone(r.names[nameBase:])}
	r.items, r.names = r.items[:base], r.names[:nameBase]
	_, err := r.decoder.ReadToken()
	return n, err
}

// push adds to items. It doubles their room: append alone would leave four times their size as
// garbage on the way to the limit.
func (r *jsonReader) push(item node) {
	if len(r.items) == cap(r.items) {
		r.items = slices.Grow(r.items, min(len(r.items), r.budget.values))
	}
	r.items = append(r.items, item)
}

// name reads the name of a member. It does not allocate for names that the model knows.
func (r *jsonReader) name() (string, error) {
	quoted, err := r.decoder.ReadValue()
	if err != nil {
		return "", err
	}
	if name, known := knownNames()[string(quoted)]; known {
		return name, nil
	}
	name, err := jsontext.AppendUnquote(nil, quoted)
	return string(name), err
}

// knownNames maps the quoted name of every field of every document to the unquoted name.
var knownNames = sync.OnceValue(func() map[string]string {
	names := make(map[string]string)
	for _, t := range documentTypes {
		collectNames(t, names)
	}
	return names
})

var documentTypes = []reflect.Type{
	reflect.TypeFor[Package](), reflect.TypeFor[Deployment](), reflect.TypeFor[RuntimeState](),
	reflect.TypeFor[Cluster](),
}

func collectNames(t reflect.Type, names map[string]string) {
	if t == timeType {
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		collectNames(t.Elem(), names)
	case reflect.Struct:
		for i := range t.NumField() {
			if name := memberOf(t.Field(i)); name != "" {
				names[strconv.Quote(name)] = name
			}
			collectNames(t.Field(i).Type, names)
		}
	}
}

// explain adds the position to a tokenizer error.
func (r *jsonReader) explain(err error) error {
	var syntactic *jsontext.SyntacticError
	switch {
	case errors.As(err, &syntactic):
		line, column := positionOf(r.data, int(syntactic.ByteOffset))
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return unreadable(line, "malformed JSON: ends too early, at line %d, column %d", line, column)
		}
		return unreadable(line, "malformed JSON at line %d, column %d: %v", line, column, syntactic.Err)
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		line, column := positionOf(r.data, len(r.data))
		return unreadable(line, "malformed JSON: ends too early, at line %d, column %d", line, column)
	default:
		return err
	}
}
