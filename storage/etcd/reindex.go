package etcd

import (
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// index brings the index keys in line with the documents.
func (b *rebuild) index() error {
	wanted := map[string]bool{}
	want := func(index storage.Index, term, name string) { wanted[string(index.Key(term, name))] = true }
	for prefix, terms := range indexTerms {
		err := b.each(prefix, func(_, name string, value []byte) error { return terms(name, value, want) })
		if err != nil {
			return err
		}
	}
	err := b.each("index/", func(key, _ string, _ []byte) error {
		if !wanted[key] {
			return b.tree.Delete([]byte(key))
		}
		return nil
	})
	if err != nil {
		return err
	}
	for key := range wanted {
		if err := b.tree.Put([]byte(key), storage.IndexValue); err != nil {
			return err
		}
	}
	return nil
}

// indexTerms maps a key prefix to a function that computes a document's index keys.
var indexTerms = map[string]func(name string, value []byte, want func(index storage.Index, term, name string)) error{
	storage.PackagePrefix: func(name string, value []byte, want func(storage.Index, string, string)) error {
		p, err := model.ParsePackage(value)
		tags, dependencies, _ := p.IndexTerms()
		for _, tag := range tags {
			want(storage.ByTag, tag, name)
		}
		for _, dependency := range dependencies {
			want(storage.ByDependency, dependency, name)
		}
		return err
	},
	storage.VersionPrefix: func(id string, value []byte, want func(storage.Index, string, string)) error {
		p, err := model.ParsePackage(value)
		for _, dependency := range model.DependencyNames(p.Dependencies) {
			want(storage.ByVersionDependency, dependency, id)
		}
		return err
	},
	storage.DeploymentPrefix: func(name string, value []byte, want func(storage.Index, string, string)) error {
		d, err := model.ParseDeployment(value)
		if d.PackageName != "" {
			want(storage.ByPackage, d.PackageName, name)
		}
		if d.PackageVersion != "" && d.DeletionRequestedAt == nil {
			want(storage.ByPin, storage.VersionID(d.PackageName, d.PackageVersion), name)
		}
		for _, cluster := range d.Environments() {
			want(storage.ByEnvironment, cluster, name)
		}
		return err
	},
	storage.UnitPrefix: func(_ string, value []byte, want func(storage.Index, string, string)) error {
		u, err := model.ParseUnit(value)
		want(storage.ByCluster, u.Cluster, u.DeploymentKey+"/"+u.ID)
		return err
	},
	storage.StoredEventPrefix: func(name string, value []byte, want func(storage.Index, string, string)) error {
		e, err := model.ParseEvent(value)
		want(storage.ByEventSubject, storage.EventSubject(e.Kind, e.Name), name)
		return err
	},
}

// named returns the key of the document whose existence an index key proves, if legacy package
// managers write that kind of document, and otherwise "". (The other document that the index key
// refers to may be gone.)
func named(key string) string {
	_, name, _ := strings.Cut(key, "\x00")
	switch {
	case strings.HasPrefix(key, string(storage.ByTag)), strings.HasPrefix(key, string(storage.ByDependency)):
		return storage.PackagePrefix + name
	case strings.HasPrefix(key, string(storage.ByPackage)), strings.HasPrefix(key, string(storage.ByEnvironment)):
		return storage.DeploymentPrefix + name
	}
	return ""
}

// number reads a decimal number.
func number(text []byte) (uint64, bool) {
	n, err := strconv.ParseUint(string(text), 10, 64)
	return n, err == nil
}
