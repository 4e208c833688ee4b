package model

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// locate adds the position of the offending value to a problem. For a missing value, it adds the
// position of the enclosing one.
func locate(n *decode.Node, p Problem) Problem {
	found := findNode(n, p.Path)
	p.Line = int(found.Line)
	switch {
	case found.Line == 0:
	case found.Column == 0:
		p.Message += fmt.Sprintf(" (line %d)", found.Line)
	default:
		p.Message += fmt.Sprintf(" (line %d, column %d)", found.Line, found.Column)
	}
	return p
}

// findNode follows a path, in the syntax of problems.path, as far as it exists.
func findNode(n *decode.Node, path string) *decode.Node {
	for path != "" {
		var next *decode.Node
		if next, path = followStep(n, path); next == nil {
			return n
		}
		n = next
	}
	return n
}

// followStep follows the first part of a path. It returns nil if that part does not exist.
func followStep(n *decode.Node, path string) (next *decode.Node, rest string) {
	first, rest := cutStep(path)
	if first.isIndex {
		if first.index < 0 || n.Kind != decode.List || first.index >= len(n.Items) {
			return nil, ""
		}
		return &n.Items[first.index], rest
	}
	if next = n.Member(first.name); next == nil {
		next = n.Member(otherNames()[first.name])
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
