package config

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"github.com/oprc/oprc-pm/model"
)

// parseTOML returns the tree of a TOML file. The library's decoder finds all errors, including
// duplicate keys. Its parser then provides the positions.
func parseTOML(data []byte) (*model.Tree, error) {
	if err := toml.Unmarshal(data, new(map[string]any)); err != nil {
		text := strings.TrimPrefix(err.Error(), "toml: ")
		if located := new(toml.DecodeError); errors.As(err, &located) {
			line, column := located.Position()
			if c := nonASCIIAt(data, line, column); c != 0 {
				text = fmt.Sprintf("%q (%U) stands where TOML allows only spaces, names and straight quotes", c, c)
			}
			return nil, fmt.Errorf("line %d: %s", line, text)
		}
		return nil, errors.New(text)
	}
	var p unstable.Parser
	p.Reset(data)
	t := tomlTree{&p}
	root := &model.Tree{Kind: model.TreeObject, Line: 1}
	section := root
	for p.NextExpression() {
		switch e := p.Expression(); e.Kind {
		case unstable.Table:
			section = t.section(root, e.Key())
		case unstable.ArrayTable:
			list := t.child(root, e.Key(), model.TreeList)
			section = &model.Tree{Kind: model.TreeObject, Line: list.Line}
			list.Content = append(list.Content, section)
		case unstable.KeyValue:
			t.put(section, e)
		default:
		}
	}
	return root, p.Error()
}

// nonASCIIAt returns the character at a position if it is not ASCII, and otherwise 0. The TOML library reports only
// such a character's first byte. Non-ASCII spaces and quotes typically come from text that was copied from a web page.
func nonASCIIAt(data []byte, line, column int) rune {
	for ; line > 1; line-- {
		_, data, _ = bytes.Cut(data, []byte{'\n'})
	}
	if c, size := utf8.DecodeRune(data[min(max(column-1, 0), len(data)):]); size > 1 {
		return c
	}
	return 0
}

type tomlTree struct{ *unstable.Parser }

func (t tomlTree) section(n *model.Tree, keys unstable.Iterator) *model.Tree {
	return t.child(n, keys, model.TreeObject)
}

// child finds or creates the node at a dotted key below n. The last part becomes a node of the
// given kind, and the parts before it become sections.
func (t tomlTree) child(n *model.Tree, keys unstable.Iterator, kind model.TreeKind) *model.Tree {
	for keys.Next() {
		if n.Kind == model.TreeList {
			n = n.Content[len(n.Content)-1] // a section of the last item
		}
		key, next := keys.Node(), (*model.Tree)(nil)
		for i := 0; i < len(n.Content); i += 2 {
			if n.Content[i].Text == string(key.Data) {
				next = n.Content[i+1]
			}
		}
		if next == nil {
			line := t.Shape(key.Raw).Start.Line
			next = &model.Tree{Kind: model.TreeObject, Line: line}
			if keys.IsLast() {
				next.Kind = kind
			}
			n.Content = append(n.Content, &model.Tree{Text: string(key.Data), Line: line}, next)
		}
		n = next
	}
	return n
}

func (t tomlTree) put(section *model.Tree, e *unstable.Node) {
	n := t.child(section, e.Key(), model.TreeScalar)
	t.fill(n, e.Value())
}

func (t tomlTree) fill(n *model.Tree, value *unstable.Node) {
	switch value.Kind {
	case unstable.InlineTable:
		n.Kind = model.TreeObject
		for entries := value.Children(); entries.Next(); {
			t.put(n, entries.Node())
		}
	case unstable.Array:
		n.Kind = model.TreeList
		for items := value.Children(); items.Next(); {
			item := &model.Tree{Line: n.Line}
			t.fill(item, items.Node())
			n.Content = append(n.Content, item)
		}
	case unstable.String:
		n.Text = string(value.Data)
	case unstable.Integer:
		n.Plain, n.Text = true, string(value.Data)
		if number, err := strconv.ParseInt(n.Text, 0, 64); err == nil { // 1_000, 0xff
			n.Text = strconv.FormatInt(number, 10)
		}
	default:
		n.Plain, n.Text = true, strings.ReplaceAll(string(value.Data), "_", "")
	}
}
