package decode

import (
	"math"
	"slices"
)

// A JSON or YAML document is first read into a tree of nodes. The tree keeps what the binder needs
// to check and describe every value: all members in order, including duplicates, and the original
// text of scalars.

// Kind is the JSON type of a Node.
type Kind uint8

// The kinds of nodes.
const (
	Null Kind = iota
	Bool
	Number
	String
	List
	Object
)

// Node is one value of a document.
type Node struct {
	Kind Kind
	// Plain marks a YAML scalar without quotes or tag. Where a string is expected, it is accepted
	// as written, whatever it looks like.
	Plain bool
	// Column and Line are the 1-based start of the value. Column is 0 if it would overflow.
	Column uint16
	Line   int32
	// Text is the content of a string, or a number, boolean or null as written.
	Text string
	// Items are the elements of a list or the values of an object, whose names
	// are in names.
	Items []Node
	Names []string
}

// Describe names a value for a message.
func (n *Node) Describe() string {
	switch n.Kind {
	case Null:
		return "null"
	case Bool, Number:
		return Shorten(n.Text)
	case String:
		return Quote(n.Text)
	case List:
		return "a list"
	default:
		return "an object"
	}
}

// at sets where a value begins.
func (n *Node) at(line, column int) {
	n.Line = int32(min(line, math.MaxInt32))
	if column <= math.MaxUint16 {
		n.Column = uint16(column)
	}
}

// Forget drops what a skipped value holds. A manifest keeps its tree to locate problems, and none
// lies in there.
func (n *Node) Forget() { n.Items, n.Names = nil, nil }

// Has reports whether an object has a member.
func (n *Node) Has(name string) bool {
	return slices.Contains(n.Names, name)
}

// budget limits the resources used to read one document.
type budget struct {
	values int
	bytes  int
}

func newBudget() budget { return budget{values: MaxValues, bytes: maxExpandedBytes} }

// spend accounts for one value and the length of its text.
func (b *budget) spend(length int) error {
	b.values--
	b.bytes -= length
	switch {
	case b.values < 0:
		return errorAt(0, "more than %d values", MaxValues)
	case b.bytes < 0:
		return errorAt(0, "more than %d bytes of text", maxExpandedBytes)
	}
	return nil
}

// nest checks the depth of a list or object, which counts the value itself and those around it.
func nest(depth int) error {
	if depth > MaxDepth {
		return errorAt(0, "nested deeper than %d levels", MaxDepth)
	}
	return nil
}

// Member returns the last value that an object has under a name, or nil.
func (n *Node) Member(name string) *Node {
	if n.Kind != Object {
		return nil
	}
	for i := len(n.Names) - 1; i >= 0; i-- {
		if n.Names[i] == name {
			return &n.Items[i]
		}
	}
	return nil
}

// The limits of one document.
const (
	// MaxItems is the length of the longest list that is decoded at all. It equals the largest
	// limit above, so a longer list is rejected before memory is allocated for it.
	MaxItems = 10_000
	// MaxDepth bounds how deep lists and objects nest.
	MaxDepth = 64
	// MaxValues bounds the values of a document, after the expansion of YAML
	// aliases.
	MaxValues = 300_000
	// maxExpandedBytes bounds the text of a document after the expansion of
	// YAML aliases.
	maxExpandedBytes = 32 << 20
	// MaxQuoted bounds how much of the input a message repeats, in bytes.
	MaxQuoted = 64
)
