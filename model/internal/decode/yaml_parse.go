package decode

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
)

// yamlParser has the library parse the pieces of a text, and gives its results the positions and
// anchors that they have in the whole text.
type yamlParser struct {
	yamlCut
	// loader reads piece. It is nil between pieces.
	loader  *yaml.Loader
	piece   yamlPiece
	anchors anchors
}

func newYAMLParser(cut yamlCut) *yamlParser {
	return &yamlParser{yamlCut: cut, anchors: anchors{wanted: cut.aliased}}
}

// next returns the root of the next document, or io.EOF. If resumed is set, the root holds further
// elements of the previous one. The error is the library's, or a piece's refusal.
func (p *yamlParser) next() (root *yaml.Node, resumed bool, err error) {
	for {
		if p.loader == nil {
			if len(p.pieces) == 0 {
				return nil, false, io.EOF
			}
			p.piece, p.pieces = p.pieces[0], p.pieces[1:]
			resumed = p.piece.resumes
			if err := p.open(); err != nil {
				return nil, resumed, err
			}
		}
		p.anchors.resumed = resumed
		var document yaml.Node
		err := p.loader.Load(&document)
		if errors.Is(err, io.EOF) {
			p.loader = nil
			continue
		}
		if fault, ok := errors.AsType[*yaml.LoadError](err); ok {
			p.piece.move(&fault.Mark.Line, &fault.Mark.Column)
			p.piece.move(&fault.ContextMark.Line, &fault.ContextMark.Column)
		}
		if err != nil {
			return nil, resumed, err
		}
		root = document.Content[0] // an empty document holds a null
		if p.piece.start > 0 {
			walkYAML(root, func(y *yaml.Node) { p.piece.move(&y.Line, &y.Column) })
		}
		if p.anchors.nodes[root.Anchor] == root {
			delete(p.anchors.nodes, root.Anchor) // a list cannot hold itself, in a later piece either
		}
		return root, resumed, nil
	}
}

func (p *yamlParser) open() (err error) {
	if p.piece.refusal != nil {
		return p.piece.refusal
	}
	text := io.MultiReader(strings.NewReader(p.piece.head), bytes.NewReader(p.text[p.piece.start:p.piece.end]), strings.NewReader(p.piece.tail))
	p.loader, err = yaml.NewLoader(text, yaml.WithV3Defaults(), yaml.WithPlugin(&p.anchors))
	return err
}

// move turns a position in the piece into one in the whole text. Line 0 means no position.
func (p *yamlPiece) move(line, column *int) {
	if *line == 0 {
		return
	}
	*line += p.line - 1 - strings.Count(p.head, "\n")
	if *line == p.line && strings.HasSuffix(p.head, flowHead) {
		*column += p.column - len(flowHead)
	}
}

// walkYAML visits a value and all that it holds, in the order of the text. It follows no alias.
func walkYAML(y *yaml.Node, visit func(*yaml.Node)) {
	visit(y)
	for _, child := range y.Content {
		walkYAML(child, visit)
	}
}

// anchors holds the anchors of a document across its pieces. Its methods implement
// yaml.AliasDataPlugin and yaml.AliasDataContext.
type anchors struct {
	nodes map[string]*yaml.Node
	// wanted, if not nil, names the anchors that are worth their memory.
	wanted map[string]bool
	// resumed means that the library's next document goes on with the previous one.
	resumed bool
}

// NewAliasDataContext returns the same anchors for every piece.
func (a *anchors) NewAliasDataContext(yaml.AliasDataServices) (yaml.AliasDataContext, error) {
	return a, nil
}

// BeginDocument forgets the anchors of the previous document.
func (a *anchors) BeginDocument() error {
	if !a.resumed {
		a.nodes = nil
	}
	return nil
}

// DefineAnchor remembers an anchor.
func (a *anchors) DefineAnchor(name string, y *yaml.Node) error {
	if a.nodes == nil {
		a.nodes = map[string]*yaml.Node{}
	}
	if a.wanted == nil || a.wanted[name] {
		a.nodes[name] = y
	}
	return nil
}

// ResolveAlias finds an anchor.
func (a *anchors) ResolveAlias(name string) (*yaml.Node, bool, error) {
	y, found := a.nodes[name]
	return y, found, nil
}

// EndDocument keeps the anchors, because the next piece may go on with the document.
func (a *anchors) EndDocument() error { return nil }
