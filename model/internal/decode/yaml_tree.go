package decode

import (
	"errors"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Tree is a YAML value as it was written. It is for settings and other files that have their own
// rules; documents are decoded by DecodePackage and similar functions.
type Tree struct {
	Kind TreeKind
	// Text is the text of a scalar.
	Text string
	// Plain marks an unquoted scalar. Null marks an empty value; Text may then hold a comment that
	// stands in its place. Merge marks the key <<, which merges in another section.
	Plain, Null, Merge bool
	// Line is the 1-based line where the value begins, or 0 if it has no position.
	Line int
	// Content holds the items of a list, or the alternating names and values of an object. An alias
	// shares the *Tree of its anchor, so a value may contain itself.
	Content []*Tree
}

// TreeKind is the kind of a value.
type TreeKind uint8

// The kinds of values.
const (
	TreeScalar TreeKind = iota
	TreeList
	TreeObject
)

// ReadTree reads a text that holds at most one YAML document, and returns nil if it holds none.
func ReadTree(text []byte) (*Tree, error) {
	_, fault := detectJSON(text)
	// Settings come from the operator and have no limit on their values, so they are not counted.
	source := newYAMLSource(text)
	r, err := newYAMLReader(source, uncut(source.text), false, fault)
	if err != nil {
		return nil, err
	}
	var root *Tree
	for {
		y, _, err := r.parser.next()
		if errors.Is(err, io.EOF) {
			return root, nil
		} else if err != nil {
			return nil, r.explain(err)
		}
		next, err := r.tree(y, map[*yaml.Node]*Tree{}, 0)
		switch {
		case err != nil:
			return nil, err
		case next.Null && next.Text == "":
			// "---" before or after the document creates empty documents.
		case root != nil:
			return nil, errorAt(0, "line %d: there is more than one YAML document", next.Line)
		default:
			root = next
		}
	}
}

// tree converts a parsed value. known holds the values whose conversion has finished or is in
// progress.
func (r *yamlReader) tree(y *yaml.Node, known map[*yaml.Node]*Tree, depth int) (*Tree, error) {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	if t := known[y]; t != nil {
		return t, nil
	}
	t := &Tree{Line: y.Line}
	known[y] = t
	if y.Kind == yaml.ScalarNode {
		return t, r.treeScalar(y, t)
	}
	if err := nest(depth + 1); err != nil {
		return nil, atLine(y, err)
	}
	t.Kind = TreeList
	if y.Kind == yaml.MappingNode {
		t.Kind = TreeObject
	}
	for i, child := range y.Content {
		var next *Tree
		var err error
		if t.Kind == TreeObject && i%2 == 0 {
			next, err = r.treeName(child)
		} else {
			next, err = r.tree(child, known, depth+1)
		}
		if err != nil {
			return nil, err
		}
		if t.Kind == TreeObject && i%2 == 1 && next.Null && next.Text == "" {
			next.Text = swallowed(y.Content[i-1])
		}
		t.Content = append(t.Content, next)
	}
	return t, nil
}

func (r *yamlReader) treeScalar(y *yaml.Node, t *Tree) error {
	if y.Tag != "!" && !strings.HasPrefix(y.ShortTag(), "!!") {
		return malformed(y, quoteHint("!")) // the word may be a password
	}
	n, err := r.scalar(y, true) // reject an unusual space after a colon: settings are not free text
	if err == nil && n.Plain && InTypographicQuotes(n.Text) {
		err = malformed(y, `the text is in typographic quotes, which are part of it: use " in place of them`)
	}
	t.Text, t.Plain, t.Null = n.Text, n.Plain, n.Kind == Null
	return err
}

func (r *yamlReader) treeName(y *yaml.Node) (*Tree, error) {
	name, err := r.memberName(y)
	return &Tree{Text: name, Line: y.Line, Merge: y.ShortTag() == "!!merge"}, err
}
