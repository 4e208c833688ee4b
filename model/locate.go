package model

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// locate adds the position of the offending value to a problem. For a missing value, it adds the
// position of the enclosing one.
func (n *node) locate(p Problem) Problem {
	found := n.find(p.Path)
	p.Line = int(found.line)
	switch {
	case found.line == 0:
	case found.column == 0:
		p.Message += fmt.Sprintf(" (line %d)", found.line)
	default:
		p.Message += fmt.Sprintf(" (line %d, column %d)", found.line, found.column)
	}
	return p
}

// find follows a path, in the syntax of problems.path, as far as it exists.
func (n *node) find(path string) *node {
	for path != "" {
		var next *node
		if next, path = n.step(path); next == nil {
			return n
		}
		n = next
	}
	return n
}

// step follows the first part of a path. It returns nil if that part does not exist.
func (n *node) step(path string) (next *node, rest string) {
	first, rest := cutStep(path)
	if first.isIndex {
		if first.index < 0 || n.kind != nodeList || first.index >= len(n.items) {
			return nil, ""
		}
		return &n.items[first.index], rest
	}
	if next = n.member(first.name); next == nil {
		next = n.member(otherNames()[first.name])
	}
	return next, rest
}

// cutStep splits the first part off a path in the syntax of problems.path. A non-numeric index is
// returned as negative.
func cutStep(path string) (first step, rest string) {
	path = strings.TrimPrefix(path, ".")
	if inner, isIndex := strings.CutPrefix(path, "["); isIndex {
		if quoted, err := strconv.QuotedPrefix(inner); err == nil {
			name, _ := strconv.Unquote(quoted) // it is quoted
			return step{name: name}, strings.TrimPrefix(inner[len(quoted):], "]")
		}
		digits, rest, _ := strings.Cut(inner, "]")
		index, err := strconv.Atoi(digits)
		if err != nil {
			index = -1
		}
		return step{index: index, isIndex: true}, rest
	}
	end := strings.IndexAny(path, ".[")
	if end < 0 {
		end = len(path)
	}
	return step{name: path[:end]}, path[end:]
}

// member returns the last value that an object has under a name, or nil.
func (n *node) member(name string) *node {
	if n.kind != nodeObject {
		return nil
	}
	for i := len(n.names) - 1; i >= 0; i-- {
		if n.names[i] == name {
			return &n.items[i]
		}
	}
	return nil
}

// otherNames maps the name of a field to an alternative name that input may use.
var otherNames = sync.OnceValue(func() map[string]string {
	names := make(map[string]string)
	var collect func(t reflect.Type)
	collect = func(t reflect.Type) {
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			collect(t.Elem())
		case reflect.Struct:
			for field := range t.Fields() {
				if other := field.Tag.Get("alias"); other != "" {
					names[memberOf(field)] = other
				}
				if t != timeType {
					collect(field.Type)
				}
			}
		}
	}
	for _, t := range documentTypes {
		collect(t)
	}
	return names
})
