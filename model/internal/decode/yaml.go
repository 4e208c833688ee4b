package decode

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// yamlReader reads the YAML documents of an input one after another.
type yamlReader struct {
	yamlSource
	parser *yamlParser
	// budget is what remains of a document's limits. If each is set, every element of a top-level
	// list is a separate document.
	budget budget
	each   bool
	// expanded limits how much aliases may still add to the whole input.
	expanded budget
	// asJSON is the JSON syntax error if the input looks like JSON but is not; otherwise nil.
	asJSON error
	// anySpace allows unquoted strings to begin and end with any kind of space.
	anySpace bool
	// aliasedNames holds the names of members that aliases have repeated. No budget covers names,
	// so each is read only once.
	aliasedNames map[*yaml.Node]string
}

func newYAMLReader(source yamlSource, cut yamlCut, each bool, asJSON error) (*yamlReader, error) {
	if err := checkIndentation(source.text, cut); err != nil {
		return nil, err
	}
	return &yamlReader{yamlSource: source, parser: newYAMLParser(cut), each: each, expanded: newBudget(), asJSON: asJSON}, nil
}

// Next implements reader. An empty document is a null.
func (r *yamlReader) Next() (Part, error) {
	r.budget = newBudget()
	root, resumed, err := r.parser.next()
	if errors.Is(err, io.EOF) {
		return Part{}, io.EOF
	} else if err != nil {
		return Part{Resumed: resumed}, r.explain(err)
	}
	n, err := r.convert(root, 0, false)
	return Part{Root: &n, Line: root.Line, Resumed: resumed}, err
}

// convert turns a parsed value into a node and follows aliases. depth counts the enclosing lists,
// objects and aliases, so a recursive alias stops at the depth limit. again is set if an alias
// repeats the value.
func (r *yamlReader) convert(y *yaml.Node, depth int, again bool) (Node, error) {
	err := r.budget.spend(len(y.Value))
	if err == nil && again {
		err = r.expanded.spend(len(y.Value))
	}
	if err != nil {
		return Node{}, atLine(y, err)
	}
	if y.Kind != yaml.ScalarNode {
		depth++
	}
	if err := nest(depth); err != nil {
		return Node{}, atLine(y, err)
	}
	var n Node
	switch y.Kind {
	case yaml.AliasNode:
		n, err = r.convert(y.Alias, depth, true)
	case yaml.SequenceNode:
		n, err = r.list(y, depth, again)
	case yaml.MappingNode:
		n, err = r.object(y, depth, again)
	case yaml.ScalarNode:
		n, err = r.scalar(y, false)
	default:
		err = malformed(y, "unexpected content")
	}
	n.at(y.Line, y.Column)
	return n, err
}

// scalar reads a scalar, or the name of a field.
func (r *yamlReader) scalar(y *yaml.Node, isName bool) (Node, error) {
	value, whole := r.original(y)
	if !whole {
		return Node{}, malformed(y, "the text has an escape that is half of a character")
	}
	if !utf8.ValidString(value) {
		return Node{}, malformed(y, "text is not valid UTF-8")
	}
	n := Node{Text: value, Plain: y.Style&^yaml.FlowStyle == 0}
	if space := misplacedSpace(value, isName); n.Plain && space != "" && !r.anySpace {
		return Node{}, malformed(y, "the text has "+space+" where one of YAML's would mean something: put a space in its place, or the text in quotes")
	}
	switch y.ShortTag() {
	case "!!null":
		if y.Anchor != "" && value == "" { // an anchor without a value
			return Node{}, malformed(y, quoteHint("&"))
		}
		n.Kind = Null
	case "!!bool":
		n.Kind = Bool
	case "!!int", "!!float":
		n.Kind = Number
	case "!!str", "!!timestamp", "!!merge":
		n.Kind = String
	default:
		hint := ""
		if !strings.HasPrefix(y.Tag, "!!") {
			hint = ": " + quoteHint("!")
		}
		return Node{}, errorAt(y.Line, "line %d: the tag %s is not supported%s", y.Line, Quote(y.Tag), hint)
	}
	return n, nil
}

func (r *yamlReader) list(y *yaml.Node, depth int, again bool) (Node, error) {
	n := Node{Kind: List, Items: make([]Node, 0, len(y.Content))}
	for _, element := range y.Content {
		if r.each && depth == 1 {
			r.budget = newBudget()
		}
		item, err := r.convert(element, depth, again)
		if err != nil {
			return Node{}, err
		}
		n.Items = append(n.Items, item)
	}
	return n, nil
}

func (r *yamlReader) object(y *yaml.Node, depth int, again bool) (Node, error) {
	n := Node{Kind: Object, Items: make([]Node, 0, len(y.Content)/2), Names: make([]string, 0, len(y.Content)/2)}
	var merged []Node
	for i := 0; i+1 < len(y.Content); i += 2 {
		item, err := r.convert(y.Content[i+1], depth, again)
		if err != nil {
			return Node{}, err
		}
		if y.Content[i].ShortTag() == "!!merge" {
			sources, err := mergeSources(y.Content[i], item)
			if err != nil {
				return Node{}, err
			}
			merged = append(merged, sources...)
			continue
		}
		name, err := r.memberName(y.Content[i])
		if err != nil {
			return Node{}, err
		}
		if item.Kind == Null && item.Text == "" {
			item.Text = swallowed(y.Content[i])
		}
		n.Names = append(n.Names, name)
		n.Items = append(n.Items, item)
	}
	n.merge(merged)
	return n, nil
}

// swallowed returns the comment that stands in place of a value, if it may have been meant as the
// value: a color (#fff) or a password. Real comments usually begin with a space.
func swallowed(name *yaml.Node) string {
	if comment := name.LineComment; len(comment) > 1 && !strings.ContainsAny(comment[1:2], " \t#") {
		return comment
	}
	return ""
}

// memberName returns the text of a key of a mapping.
func (r *yamlReader) memberName(y *yaml.Node) (string, error) {
	if y.Kind == yaml.AliasNode {
		return r.aliasedName(y.Alias)
	}
	if y.Kind != yaml.ScalarNode {
		return "", malformed(y, "the name of a field must be text")
	}
	n, err := r.scalar(y, true)
	return n.Text, err
}

func (r *yamlReader) aliasedName(y *yaml.Node) (string, error) {
	if name, known := r.aliasedNames[y]; known {
		return name, nil
	}
	name, err := r.memberName(y)
	if r.aliasedNames == nil {
		r.aliasedNames = map[*yaml.Node]string{}
	}
	r.aliasedNames[y] = name
	return name, err
}

// mergeSources returns the objects that a "<<" member brings in.
func mergeSources(y *yaml.Node, n Node) ([]Node, error) {
	sources := []Node{n}
	if n.Kind == List {
		sources = n.Items
	}
	for _, source := range sources {
		if source.Kind != Object {
			return nil, malformed(y, "<< must be given an object or a list of objects")
		}
	}
	return sources, nil
}

// merge adds the members of other objects that n does not have; the first
// source that has a member wins.
func (n *Node) merge(sources []Node) {
	if len(sources) == 0 {
		return
	}
	have := make(map[string]bool, len(n.Names))
	for _, name := range n.Names {
		have[name] = true
	}
	for _, source := range sources {
		for i, name := range source.Names {
			if !have[name] {
				have[name] = true
				n.Names = append(n.Names, name)
				n.Items = append(n.Items, source.Items[i])
			}
		}
	}
}

func malformed(y *yaml.Node, what string) error {
	return errorAt(y.Line, "malformed YAML: line %d, column %d: %s", y.Line, y.Column, what)
}

// atLine adds the line number to an error about an exceeded limit.
func atLine(y *yaml.Node, err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return &Error{Message: fmt.Sprintf("%s (line %d)", e.Message, y.Line), Line: y.Line}
	}
	return err
}
