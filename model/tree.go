package model

import (
	"math"
	"slices"
)

// A JSON or YAML document is first read into a tree of nodes. The tree keeps what the binder needs
// to check and describe every value: all members in order, including duplicates, and the original
// text of scalars.

type nodeKind uint8

const (
	nodeNull nodeKind = iota
	nodeBool
	nodeNumber
	nodeText
	nodeList
	nodeObject
)

// node is one value of a document.
type node struct {
	kind nodeKind
	// plain marks a YAML scalar without quotes or tag. Where a string is expected, it is accepted
	// as written, whatever it looks like.
	plain bool
	// column and line are the 1-based start of the value. column is 0 if it would overflow.
	column uint16
	line   int32
	// text is the content of a string, or a number, boolean or null as written.
	text string
	// items are the elements of a list or the values of an object, whose names
	// are in names.
	items []node
	names []string
}

// describe names a value for a message.
func (n *node) describe() string {
	switch n.kind {
	case nodeNull:
		return "null"
	case nodeBool, nodeNumber:
		return cut(n.text)
	case nodeText:
		return echo(n.text)
	case nodeList:
		return "a list"
	default:
		return "an object"
	}
}

// at sets where a value begins.
func (n *node) at(line, column int) {
	n.line = int32(min(line, math.MaxInt32))
	if column <= math.MaxUint16 {
		n.column = uint16(column)
	}
}

// forget drops what a skipped value holds. A manifest keeps its tree to locate problems, and none
// lies in there.
func (n *node) forget() { n.items, n.names = nil, nil }

// has reports whether an object has a member.
func (n *node) has(name string) bool {
	return slices.Contains(n.names, name)
}

// budget limits the resources used to read one document.
type budget struct {
	values int
	bytes  int
}

func newBudget() budget { return budget{values: maxValues, bytes: maxExpandedBytes} }

// spend accounts for one value and the length of its text.
func (b *budget) spend(length int) error {
	b.values--
	b.bytes -= length
	switch {
	case b.values < 0:
		return Errorf(CodeInvalid, "more than %d values", maxValues)
	case b.bytes < 0:
		return Errorf(CodeInvalid, "more than %d bytes of text", maxExpandedBytes)
	}
	return nil
}

// nest checks the depth of a list or object, which counts the value itself and those around it.
func nest(depth int) error {
	if depth > maxDepth {
		return Errorf(CodeInvalid, "nested deeper than %d levels", maxDepth)
	}
	return nil
}
