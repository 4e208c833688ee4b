package model

import (
	"errors"
	"io"
	"reflect"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// Format is the syntax of a document.
type Format uint8

const (
	// JSON is strict: a number is not a string, and null is allowed only for optional fields.
	JSON Format = iota
	// YAML is lenient, because people write it: an unquoted scalar is accepted as a string
	// (version: 1.0), and a bare null is an absent value. In maps and lists, where a string must be
	// present, it is read literally.
	YAML
	// OldExport is YAML as earlier releases exported it: an unquoted string may begin and end with
	// spaces that YAML does not treat as white space.
	OldExport
)

// DecodePackage decodes one package, sets its defaults and validates it. It also returns the paths
// of unknown fields. The error is a CodeInvalid *Error that carries all problems; if they are all
// Unrunnable, the package is returned too. The result does not alias data.
func DecodePackage(data []byte, f Format) (Package, []string, error) {
	return decodeOne(data, f, checkPackage)
}

// DecodeDeployment is DecodePackage for one deployment.
func DecodeDeployment(data []byte, f Format) (Deployment, []string, error) {
	return decodeOne(data, f, checkDeployment)
}

// DecodeRuntimeState is DecodePackage for one runtime state.
func DecodeRuntimeState(data []byte, f Format) (RuntimeState, []string, error) {
	return decodeOne(data, f, checkRuntimeState)
}

// DecodeCluster is DecodePackage for one cluster. There are few clusters, so they have no fast
// path.
func DecodeCluster(data []byte, f Format) (Cluster, []string, error) {
	return decodeCarefully(data, f, checkCluster)
}

func checkPackage(c *checker, p *Package) {
	p.SetDefaults()
	c.pkg(p)
}

func checkDeployment(c *checker, d *Deployment) {
	d.SetDefaults()
	c.deployment(d)
}

func checkRuntimeState(c *checker, s *RuntimeState) {
	s.SetDefaults()
	c.runtimeState(s)
}

// decodeOne decodes the only document in data, using the fast path if possible.
func decodeOne[T any](data []byte, f Format, check func(*checker, *T)) (T, []string, error) {
	if f == JSON {
		var v T
		if decodeFast(data, &v, check) {
			return v, nil, nil
		}
	}
	return decodeCarefully(data, f, check)
}

// decodeCarefully decodes the only document in data and describes every problem in it.
func decodeCarefully[T any](data []byte, f Format, check func(*checker, *T)) (T, []string, error) {
	var v, none T
	unknown, err := decodeDocument(data, f, &v, func() problems {
		var c checker
		check(&c, &v)
		return c.problems
	})
	if err != nil && Unrunnable(err) == nil {
		return none, unknown, err
	}
	return v, unknown, err
}

// decodeDocument binds the only document in data into target and then runs check. Binding problems
// are listed before the problems from check.
func decodeDocument(data []byte, f Format, target any, check func() problems) ([]string, error) {
	root, err := readOne(data, f)
	if err != nil {
		return nil, Invalid([]Problem{problemOf(err)})
	}
	var b binding
	b.bindDocument(root, target, check)
	return b.unknown, Invalid(b.result())
}

// bindDocument binds a whole document and validates the result. Values that could not be bound are
// not validated, so no problem is reported twice.
func (b *binding) bindDocument(root *decode.Node, target any, check func() problems) {
	v := reflect.ValueOf(target).Elem()
	b.document = v.Type()
	binderOf(b.document)(b, root, v)
	if b.omitted > 0 {
		return
	}
	bound, found := b.list, check()
	b.omitted += found.omitted
	for _, p := range found.list {
		covered := false
		for _, earlier := range bound {
			covered = covered || within(p.Path, earlier.Path)
		}
		if !covered {
			b.add(p)
		}
	}
	for i := range b.list {
		b.list[i].Message += b.misspeltHint(b.list[i].Path)
	}
}

// newReader reads data in any supported encoding. If each is set, every element of a top-level list
// is a document with its own limits.
func newReader(data []byte, f Format, each bool) (decode.Reader, error) {
	text, err := Text(data)
	if err != nil {
		return nil, err
	}
	if f == JSON {
		return decode.OpenJSON(text, each, knownNames()), nil
	}
	return decode.OpenYAML(text, decode.YAMLOptions{Each: each, IsLarge: len(text) > SmallInput, AnySpace: f == OldExport, Known: knownNames()})
}

// readOne reads an input that must hold exactly one document, an object.
func readOne(data []byte, f Format) (*decode.Node, error) {
	documents, err := newReader(data, f, false)
	if err != nil {
		return nil, err
	}
	var root *decode.Node
	for count := 0; ; count++ {
		found, err := documents.Next()
		n := found.Root
		switch {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, Errorf(CodeInvalid, "the body is empty")
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, err
		case f != JSON && n.Kind == decode.Null && n.Text == "" && count < maxDocuments:
			// "---" before or after the document creates empty documents.
		case root != nil:
			return nil, Errorf(CodeInvalid, "must hold one document, there is more after it")
		case n.Kind != decode.Object:
			return nil, Errorf(CodeInvalid, "must be an object, got %s", n.Describe())
		default:
			root = n
		}
	}
}

// problemOf converts a reader's error into a problem of the whole document.
func problemOf(err error) Problem {
	if e, is := errors.AsType[*decode.Error](err); is {
		return Problem{Message: e.Message, Line: e.Line}
	}
	if e, is := errors.AsType[*Error](err); is {
		return Problem{Message: e.Message, Line: e.Line}
	}
	return Problem{Message: err.Error()}
}

// Tree is a YAML value as it was written. It is for settings and other files that have their own rules.
type Tree = decode.Tree

// TreeKind is the kind of a Tree.
type TreeKind = decode.TreeKind

// The kinds of values.
const TreeScalar, TreeList, TreeObject = decode.TreeScalar, decode.TreeList, decode.TreeObject

// ReadTree reads a text that holds at most one YAML document, and returns nil if it holds none. It
// accepts the same syntax as the document decoders, in the encodings of Text.
func ReadTree(data []byte) (*Tree, error) {
	text, err := Text(data)
	if err != nil {
		return nil, err
	}
	tree, err := decode.ReadTree(text)
	if e, is := errors.AsType[*decode.Error](err); is {
		return nil, unreadable(e.Line, "%s", e.Message)
	}
	return tree, err
}
