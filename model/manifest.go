package model

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// Manifest is one document of a file that a user applies: a package with its embedded deployments,
// deployments only, clusters, or runtime states.
type Manifest struct {
	// Package is nil when the document holds deployments only. Its own
	// Deployments are empty: they are in the field below.
	Package *Package
	// Deployments of the document. If a deployment names no package, the document's name is used.
	Deployments []Deployment
	// Versions are stored versions of packages. Only exports have them.
	Versions []Package
	// Clusters of the document. They must be applied before the deployments that target them.
	Clusters []Cluster
	// RuntimeStates of the document.
	RuntimeStates []RuntimeState
	// Projects of the document. Only exports have them; there, packages and runtime states also
	// have Meta.Project set.
	Projects []DescribedProject
	// Unknown holds the paths of unknown fields.
	Unknown []string
	// Unrunnable lists values that no cluster can run. They are not an error, since documents from
	// earlier releases may have them; a server rejects only new ones.
	Unrunnable []Problem
	// Line is where the document begins, from 1.
	Line int
	// Index is the number of the document in its file, from 1; empty documents
	// count.
	Index int

	// root is the node that the document was read from, prefix is its path in a list, and bound is
	// the type that it was decoded as.
	root   *decode.Node
	prefix string
	bound  reflect.Type
}

// FieldHint returns a suffix for the message about an unknown field: the field that was probably
// meant, or "". path is one of Unknown.
func (m Manifest) FieldHint(path string) string {
	return fieldHint(m.bound, strings.TrimPrefix(path, m.prefix))
}

// LineOf returns the 1-based line of the value at path, or of the enclosing value, or 0 if unknown.
// path is one of Unknown, or the path of a part such as deployments[1].
func (m Manifest) LineOf(path string) int {
	if m.root == nil {
		return m.Line
	}
	if inside, ok := strings.CutPrefix(path, m.prefix); ok {
		path = inside
	}
	if list, inside, ok := strings.Cut(path, "[0]"); ok && m.root.Member(list) == nil {
		path = inside // the document is the only one
	}
	return int(findNode(m.root, path).Line)
}

// deploymentSet is a document with only a name, optional metadata, and deployments of a package
// that is applied elsewhere.
type deploymentSet struct {
	Name        string          `json:"name"`
	Metadata    PackageMetadata `json:"metadata"`
	Deployments []Deployment    `json:"deployments"`
}

// clusterSet is a document that describes several clusters.
type clusterSet struct {
	Clusters []Cluster `json:"clusters"`
}

// runtimeStateSet is a document that holds runtime states.
type runtimeStateSet struct {
	RuntimeStates []RuntimeState `json:"runtime_states"`
}

// versionDocument is a document that holds one version of a package.
type versionDocument struct {
	Version Package `json:"stored_version"`
}

// projectSet is a document that describes projects.
type projectSet struct {
	Projects []DescribedProject `json:"projects"`
}

// DecodeManifests decodes a file of one or many documents. The error is a CodeInvalid *Error with
// the problems of all documents; their paths begin with the document's number (document 2:
// classes[0].key). Each element of a list counts as a document.
func DecodeManifests(data []byte, f Format) ([]Manifest, error) {
	return decodeManifests(data, f, func(Manifest) error { return nil })
}

// DecodeManifestsToApply is DecodeManifests for a caller that refuses objects which are described
// more than once. It fails as soon as names have repeated 100 times, so that such a file takes
// little memory. The caller must still look for fewer repeats.
func DecodeManifestsToApply(data []byte, f Format) ([]Manifest, error) {
	seen := map[[2]string]bool{}
	var twice []Problem
	return decodeManifests(data, f, func(m Manifest) error {
		m.eachObject(func(kind, name string) {
			if seen[[2]string{kind, name}] && len(twice) < maxProblems {
				twice = append(twice, Problem{Path: kind + "/" + name, Message: "is described more than once", Line: m.Line})
			}
			seen[[2]string{kind, name}] = true
		})
		if len(twice) < maxProblems {
			return nil
		}
		return Invalid(append(twice, Problem{Message: "more problems are not listed"}))
	})
}

// eachObject calls fn with the kind and name of everything that the document describes.
func (m Manifest) eachObject(fn func(kind, name string)) {
	if m.Package != nil {
		fn("package", m.Package.Name)
	}
	for i := range m.Deployments {
		fn("deployment", m.Deployments[i].Key)
	}
	for i := range m.Clusters {
		fn("cluster", m.Clusters[i].Name)
	}
	for i := range m.RuntimeStates {
		fn("runtime-state", m.RuntimeStates[i].Key)
	}
}

// decodeManifests is DecodeManifests, and ends with the first error that admit has for a document.
func decodeManifests(data []byte, f Format, admit func(Manifest) error) ([]Manifest, error) {
	documents, err := newReader(data, f, true)
	if err != nil {
		return nil, Invalid([]Problem{inDocument(1, problemOf(err))})
	}
	var manifests []Manifest
	var all problems
	// index is the number of the document, and passed the number of elements in its earlier parts.
	index, passed := 0, 0
	for all.count() <= maxProblems {
		next, err := documents.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if !next.Resumed {
			index, passed = index+1, 0
		}
		if err != nil {
			all.add(inDocument(index, problemOf(err)))
			break
		}
		if next.Root.Kind == decode.Null || isJSONSchema(next.Root) {
			continue
		}
		for _, one := range documentsIn(next.Root, passed) {
			passed++
			m, found := decodeManifest(one.root)
			m.Line, m.Index, m.root, m.prefix = next.Line, index, one.root, one.prefix
			if one.prefix != "" {
				m.Line = int(one.root.Line)
			}
			for i, path := range m.Unknown {
				m.Unknown[i] = joinPath(one.prefix, path)
			}
			for _, p := range found {
				p = locate(one.root, p)
				p.Path = joinPath(one.prefix, p.Path)
				if p = inDocument(index, p); p.Unrunnable {
					m.Unrunnable = append(m.Unrunnable, p)
				} else {
					all.add(p)
				}
			}
			if all.count() > 0 {
				continue
			}
			if err := admit(m); err != nil {
				return nil, err
			}
			manifests = append(manifests, m)
		}
	}
	// Decoding and each rule walk a document apart, but the reader fixes it from the top.
	slices.SortStableFunc(all.list, func(a, b Problem) int { return cmp.Compare(cmp.Or(a.Line, math.MaxInt), cmp.Or(b.Line, math.MaxInt)) })
	if all.omitted > 0 {
		// The rest of the input was not read, so their number is not known.
		all.list = append(all.list, Problem{Message: "more problems are not listed"})
	}
	if err := Invalid(all.list); err != nil {
		return nil, err
	}
	return manifests, nil
}

// isJSONSchema reports whether a document is a JSON Schema, which users save beside their files for editors.
func isJSONSchema(n *decode.Node) bool {
	named := n.Member("$schema")
	return named != nil && strings.Contains(named.Text, "://json-schema.org/") && n.Has("definitions")
}

// element is a document nested in another one, with its path there.
type element struct {
	root   *decode.Node
	prefix string
}

// documentsIn returns the document itself or, if it is a list, its elements. Reading several
// resources produces such a list. first is the index of the first element.
func documentsIn(n *decode.Node, first int) []element {
	list, prefix := n, ""
	if items := n.Member("items"); items != nil && items.Kind == decode.List && !n.Has("name") && !n.Has("key") {
		list, prefix = items, "items"
	}
	if list.Kind != decode.List {
		return []element{{root: n}}
	}
	elements := make([]element, len(list.Items))
	for i := range list.Items {
		elements[i] = element{root: &list.Items[i], prefix: fmt.Sprintf("%s[%d]", prefix, first+i)}
	}
	return elements
}

func joinPath(prefix, path string) string {
	if prefix == "" || path == "" || path[0] == '[' {
		return prefix + path
	}
	return prefix + "." + path
}

// inDocument prefixes the path of a problem with the number of its document.
func inDocument(index int, p Problem) Problem {
	document := DocumentPath(index)
	if p.Path != "" {
		document += ": " + p.Path
	}
	p.Path = document
	return p
}

// decodeManifest detects the kind of a document and decodes it. The field that packages and
// deployments share (functions) is considered last.
func decodeManifest(root *decode.Node) (Manifest, []Problem) {
	hasAny := func(names ...string) bool {
		return slices.ContainsFunc(names, root.Has)
	}
	switch {
	case root.Kind != decode.Object:
		return Manifest{}, []Problem{{Message: "must be an object, got " + root.Describe()}}
	case hasAny("classes", "version", "dependencies", "disabled"):
		return packageManifest(root)
	case hasAny("clusters"):
		return clusterSetManifest(root)
	case hasAny("stored_version"):
		return versionManifest(root)
	case hasAny("projects"):
		return projectManifest(root)
	case hasAny("runtime_states"):
		return runtimeStateManifest(root)
	case hasAny("base_url", "url") && hasAny("health") && !hasAny("generation"):
		// Applying it would remove the fields that it lacks.
		return Manifest{}, []Problem{{Message: "comes from a list of clusters, which leaves out how they are reached (auth, tls, timeout): " +
			"take what oprc-pm export writes, or oprc-pm get cluster NAME -o yaml"}}
	case hasAny("base_url", "url"):
		return clusterManifest(root)
	case hasAny("deployment_id"):
		return runtimeStateManifest(&decode.Node{Kind: decode.Object, Names: []string{"runtime_states"}, Items: []decode.Node{{Kind: decode.List, Items: []decode.Node{*root}}}})
	case hasAny("deployments") && !hasAny("functions"):
		return deploymentSetManifest(root)
	case hasAny("key", "package_name", "class_key"):
		return deploymentManifest(root)
	case hasAny("name", "functions"):
		return packageManifest(root)
	default:
		return Manifest{}, []Problem{{Message: "is neither a package (name, classes, functions) nor a deployment (key, package_name, class_key) nor a cluster (name, base_url)"}}
	}
}

// foreignScalars is the number of unknown values that marks a document as foreign. Fewer may be
// typos, or fields of a later release.
const foreignScalars = 3

// foreignKind lists the members of a document that has a name but is not a package, such as an event,
// or another program's settings in a folder of packages. It returns "" for all other documents.
func foreignKind(n *decode.Node) string {
	var unknown []string
	content := false
	for i, name := range n.Names {
		switch name {
		case "name", "version", "metadata":
			continue
		}
		if namesOfPackage()[name] {
			return ""
		}
		unknown = append(unknown, name)
		content = content || len(n.Items[i].Items) > 0
	}
	if !n.Has("name") || !content && len(unknown) < foreignScalars {
		return ""
	}
	return NameList(unknown)
}

// namesOfPackage are the names of a package's fields.
var namesOfPackage = sync.OnceValue(func() map[string]bool {
	members := map[string]bool{}
	for _, f := range fieldsOf(reflect.TypeFor[Package]()) {
		members[f.name] = true
	}
	return members
})

// manifest adds the results of binding to m.
func (b *binding) manifest(m Manifest) (Manifest, []Problem) {
	m.Unknown, m.bound = b.unknown, b.document
	return m, b.result()
}

func packageManifest(root *decode.Node) (Manifest, []Problem) {
	if foreign := foreignKind(root); foreign != "" {
		// Applying it would create an empty package, or empty an existing one.
		return Manifest{}, []Problem{{Message: "is no package, though it has a name: packages have classes and functions, and this has " + foreign}}
	}
	var p Package
	var b binding
	b.bindDocument(root, &p, func() problems {
		p.SetDefaults()
		return p.check()
	})
	p.Project = projectSaid(root)
	m := Manifest{Package: &p, Deployments: p.Deployments}
	p.Deployments = []Deployment{}
	return b.manifest(m)
}

func versionManifest(root *decode.Node) (Manifest, []Problem) {
	var document versionDocument
	var b binding
	b.bindDocument(root, &document, func() problems {
		var c checker
		c.enter("stored_version")
		c.version(&document.Version)
		return c.problems
	})
	m, found := b.manifest(Manifest{Versions: []Package{document.Version}})
	return m, slices.DeleteFunc(found, func(p Problem) bool { return p.Unrunnable }) // a version can't be corrected
}

func deploymentSetManifest(root *decode.Node) (Manifest, []Problem) {
	var set deploymentSet
	var b binding
	b.bindDocument(root, &set, func() problems {
		var c checker
		for i := range set.Deployments {
			set.Deployments[i].setPackage(set.Name)
			set.Deployments[i].SetDefaults()
		}
		c.deployments(set.Deployments, set.Name, &seen{unknown: true})
		return c.problems
	})
	return b.manifest(Manifest{Deployments: set.Deployments})
}

func deploymentManifest(root *decode.Node) (Manifest, []Problem) {
	var d Deployment
	var b binding
	b.bindDocument(root, &d, func() problems {
		d.SetDefaults()
		return d.check()
	})
	return b.manifest(Manifest{Deployments: []Deployment{d}})
}

func clusterManifest(root *decode.Node) (Manifest, []Problem) {
	var cluster Cluster
	var b binding
	b.bindDocument(root, &cluster, func() problems {
		cluster.SetDefaults()
		return cluster.check()
	})
	return b.manifest(Manifest{Clusters: []Cluster{cluster}})
}

func clusterSetManifest(root *decode.Node) (Manifest, []Problem) {
	var set clusterSet
	var b binding
	b.bindDocument(root, &set, func() problems {
		var c checker
		for i := range set.Clusters {
			set.Clusters[i].SetDefaults()
		}
		c.clusters(set.Clusters)
		return c.problems
	})
	return b.manifest(Manifest{Clusters: set.Clusters})
}

func runtimeStateManifest(root *decode.Node) (Manifest, []Problem) {
	var set runtimeStateSet
	var b binding
	b.bindDocument(root, &set, func() problems {
		var all problems
		for i := range set.RuntimeStates {
			set.RuntimeStates[i].SetDefaults()
			found := set.RuntimeStates[i].check()
			for _, p := range found.result() {
				all.add(Problem{Path: fmt.Sprintf("runtime_states[%d].%s", i, p.Path), Message: p.Message})
			}
		}
		return all
	})
	if list := root.Member("runtime_states"); list != nil {
		for i := range min(len(list.Items), len(set.RuntimeStates)) {
			set.RuntimeStates[i].Project = projectSaid(&list.Items[i])
		}
	}
	return b.manifest(Manifest{RuntimeStates: set.RuntimeStates})
}

func projectManifest(root *decode.Node) (Manifest, []Problem) {
	var set projectSet
	var b binding
	b.bindDocument(root, &set, func() problems {
		var all problems
		for i := range set.Projects {
			for _, p := range set.Projects[i].check() {
				all.add(Problem{Path: fmt.Sprintf("projects[%d].%s", i, p.Path), Message: p.Message})
			}
		}
		return all
	})
	return b.manifest(Manifest{Projects: set.Projects})
}

// projectSaid returns the project that a document declares, or "". Only import uses it.
func projectSaid(n *decode.Node) string {
	if said := n.Member("project"); said != nil && said.Kind < decode.List && said.Kind != decode.Null {
		return said.Text
	}
	return ""
}
