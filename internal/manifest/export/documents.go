package export

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Kinds lists the kinds of documents that users create, in the order in which they are stored. Each
// kind depends only on earlier ones.
var Kinds = []storage.Kind{storage.KindCluster, storage.KindPackage, storage.KindVersion, storage.KindDeployment, storage.KindRuntimeState}

// Documents holds any number of documents, with their text in a temporary file once it is large. Close it after use. It
// is not safe for concurrent use.
type Documents struct {
	// Projects lists the projects that the export describes, if any.
	Projects []model.DescribedProject
	// UnfinishedRollouts is set if the documents were read from a backup. It lists the deployments whose rollouts were
	// not complete.
	UnfinishedRollouts []string
	// WithPublications lists the keys of the deployments that have publications (sets of objects that the control plane
	// delivers to sites). An export does not include publications.
	WithPublications []string

	// hasProtectedCluster and versioned are set if the documents were read from a backup. versioned holds the packages
	// that have versions.
	hasProtectedCluster bool
	versioned           map[string]bool

	lists map[storage.Kind][]Entry
	text  spool
}

// Entry is the part of a document that is kept in memory.
type Entry struct {
	Name string
	// RequiredPackages lists the packages that must be stored before the document. For a package, these are its
	// dependencies. For a version, it is its package. For a deployment, it is the deployment's package, from which the collections of its data grid may
	// be derived.
	RequiredPackages []string
	// Size is the length of the document's text, in bytes.
	Size int
	at   int64
}

// Add stores a document: its name, the packages that it needs, and its JSON.
func (d *Documents) Add(kind storage.Kind, name string, needs []string, text []byte) error {
	at, err := d.text.append(text)
	if err != nil {
		return err
	}
	if d.lists == nil {
		d.lists = map[storage.Kind][]Entry{}
	}
	d.lists[kind] = append(d.lists[kind], Entry{Name: name, RequiredPackages: needs, Size: len(text), at: at})
	return nil
}

// Close removes the temporary file, if any.
func (d *Documents) Close() error { return d.text.close() }

// Len is the number of documents.
func (d *Documents) Len() int {
	n := len(d.Projects)
	for _, list := range d.lists {
		n += len(list)
	}
	return n
}

// Names returns the names of a kind, in order.
func (d *Documents) Names(kind storage.Kind) []string {
	names := make([]string, len(d.lists[kind]))
	for i, e := range d.lists[kind] {
		names[i] = e.Name
	}
	return names
}

// Entries returns the documents of a kind, in order. The caller must not change them.
func (d *Documents) Entries(kind storage.Kind) []Entry { return d.lists[kind] }

// Text returns the JSON of a document.
func (d *Documents) Text(e Entry) ([]byte, error) {
	text := make([]byte, e.Size)
	return text, d.text.read(text, e.at)
}

// Each calls fn for the documents of a kind, in order. The text is valid until fn returns.
func (d *Documents) Each(kind storage.Kind, fn func(name string, text []byte) error) error {
	var text []byte
	for _, e := range d.lists[kind] {
		text = slices.Grow(text[:0], e.Size)[:e.Size]
		if err := d.text.read(text, e.at); err != nil {
			return err
		}
		if err := fn(e.Name, text); err != nil {
			return err
		}
	}
	return nil
}

// Duplicates returns KIND/NAME for each document that appears more than once.
func (d *Documents) Duplicates() []string {
	var twice []string
	seen := map[string]int{}
	for _, p := range d.Projects {
		if seen[p.Name]++; seen[p.Name] == 2 {
			twice = append(twice, "project/"+p.Name)
		}
	}
	for _, kind := range Kinds {
		names := d.Names(kind)
		slices.Sort(names)
		for i := 1; i < len(names); i++ {
			if names[i] == names[i-1] && (i == 1 || names[i] != names[i-2]) {
				twice = append(twice, Label(kind, names[i]))
			}
		}
	}
	return twice
}

// Label returns a document's name for messages.
func Label(kind storage.Kind, name string) string { return KindName(kind) + "/" + name }

// KindName returns the name of a kind in messages.
func KindName(kind storage.Kind) string {
	if kind == storage.KindRuntimeState {
		return "runtime-state"
	}
	return string(kind)
}

// Order puts each package after its dependencies. A dependency cycle is an error.
func (d *Documents) Order() error {
	list := d.lists[storage.KindPackage]
	order, err := DependencyOrder(len(list), func(i int) (string, []string) { return list[i].Name, list[i].RequiredPackages })
	if err != nil {
		return err
	}
	ordered := make([]Entry, len(list))
	for i, from := range order {
		ordered[i] = list[from]
	}
	if len(list) > 0 {
		d.lists[storage.KindPackage] = ordered
	}
	return nil
}

// DependencyOrder returns the indexes 0 to n-1 of a list of packages, ordered so that each package comes after its
// dependencies in the list. It otherwise keeps the order. of returns the package at an index.
func DependencyOrder(n int, of func(i int) (name string, dependencies []string)) ([]int, error) {
	const (
		untouched = iota
		visiting
		placed
	)
	byName := make(map[string]int, n)
	for i := range n {
		name, _ := of(i)
		byName[name] = i
	}
	state := make([]uint8, n)
	ordered := make([]int, 0, n)
	var path []string
	var visit func(i int) error
	visit = func(i int) error {
		name, dependencies := of(i)
		switch state[i] {
		case placed:
			return nil
		case visiting:
			return circle(append(path[slices.Index(path, name):], name))
		}
		state[i] = visiting
		path = append(path, name)
		for _, dependency := range dependencies {
			if j, ok := byName[dependency]; ok {
				if err := visit(j); err != nil {
					return err
				}
			}
		}
		path = path[:len(path)-1]
		state[i] = placed
		ordered = append(ordered, i)
		return nil
	}
	for i := range n {
		if err := visit(i); err != nil {
			return nil, err
		}
	}
	return ordered, nil
}

// circle returns the error for a dependency cycle.
func circle(names []string) error {
	text := strings.Join(names, " -> ")
	return model.Invalid([]model.Problem{{Path: "package/" + names[0] + ": dependencies", Message: "form a cycle: " + text}})
}
