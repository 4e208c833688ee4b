package export

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// EachUserDocument reads and verifies a backup, and calls fn for each document that users created. It skips clusters
// from the nodes' configuration, and deployments that are being deleted. The backup is known to be intact only once
// EachUserDocument has returned, so fn may see unverified data.
func EachUserDocument(source io.Reader, fn func(UserDocument) error) (backup.Header, error) {
	return eachUserDocument(source, fn, func(string, []byte) error { return nil })
}

// UserDocument is a document that a user created.
type UserDocument struct {
	Kind storage.Kind
	Name string
	// Project is the document's project. It is "" for the default project and for clusters.
	Project string
	// RequiredPackages lists the packages that the document needs.
	RequiredPackages []string
	// RolloutUnfinished means that the document is a deployment whose rollout is not complete.
	RolloutUnfinished bool
	// Sequence orders the versions of a package.
	Sequence uint64
	// Text holds the user-written fields, as JSON. It is valid until the next document.
	Text []byte
}

// eachUserDocument is like EachUserDocument, but also calls the function see with each key and value of the backup.
func eachUserDocument(source io.Reader, fn func(UserDocument) error, see func(key string, value []byte) error) (backup.Header, error) {
	var text []byte
	return backup.Read(source, func(key, value []byte) error {
		if err := see(string(key), value); err != nil {
			return fmt.Errorf("read %s: %w", key, err)
		}
		prefix, name, _ := strings.Cut(string(key), "/")
		kind, ok := kindOfPrefix[prefix+"/"]
		if !ok {
			return nil
		}
		a, keep, err := parseUserDocument(kind, value)
		if err != nil {
			return fmt.Errorf("read %s: %w", key, err)
		}
		if !keep {
			return nil
		}
		_, user, err := storage.SplitDocument(value)
		if err != nil {
			return fmt.Errorf("read %s: %w", key, err)
		}
		text = append(append(append(text[:0], '{'), user...), '}')
		a.Kind, a.Name, a.Text = kind, name, text
		if kind == storage.KindVersion {
			a.Name = strings.Replace(name, "/", "@", 1)
		}
		if kind != storage.KindCluster {
			a.Project = storage.ProjectOf(value)
		}
		return fn(a)
	})
}

var kindOfPrefix = map[string]storage.Kind{
	storage.ClusterPrefix: storage.KindCluster, storage.PackagePrefix: storage.KindPackage, storage.VersionPrefix: storage.KindVersion,
	storage.DeploymentPrefix: storage.KindDeployment, storage.RuntimeStatePrefix: storage.KindRuntimeState,
}

// parseUserDocument parses a document, and returns the fields of UserDocument that depend on its content. keep is true
// if the document is part of the users' desired state.
func parseUserDocument(kind storage.Kind, document []byte) (a UserDocument, keep bool, err error) {
	switch kind {
	case storage.KindCluster:
		cluster, err := model.ParseCluster(document)
		return a, cluster.ManagedBy != model.ManagedByConfig, err
	case storage.KindDeployment:
		d, err := model.ParseDeployment(document)
		replaces := d.Revision > 1 || d.ClustersDiffer() // a first revision replaces nothing
		unfinished := replaces && d.RolloutStatus != nil && d.RolloutStatus.Phase != model.RolloutComplete
		return UserDocument{RequiredPackages: []string{d.PackageName}, RolloutUnfinished: unfinished}, d.DeletionRequestedAt == nil, err
	case storage.KindRuntimeState:
		state, err := model.ParseRuntimeState(document)
		return a, state.Cluster == "", err
	case storage.KindPackage:
		pkg, err := model.ParsePackage(document)
		return UserDocument{RequiredPackages: model.DependencyNames(pkg.Dependencies)}, true, err
	case storage.KindVersion:
		version, err := model.ParsePackage(document)
		return UserDocument{RequiredPackages: []string{version.Name}, Sequence: version.Generation}, true, err
	}
	return a, true, nil
}

// ReadBackup reads and verifies a backup, and returns its documents in an order in which they can
// be stored. With inProjects, each document names its project, and the projects are included.
func ReadBackup(source io.Reader, inProjects bool) (*Documents, backup.Header, error) {
	documents := &Documents{versioned: map[string]bool{}}
	found, sequences := projects{}, map[string]uint64{}
	if inProjects {
		found.of("")
	}
	see := func(key string, value []byte) error {
		var record storage.Publications
		if name, is := strings.CutPrefix(key, storage.PublicationsPrefix); is && json.Unmarshal(value, &record) == nil && len(record.All) > 0 {
			documents.WithPublications = append(documents.WithPublications, name)
		}
		if inProjects {
			return found.see(key, value)
		}
		return nil
	}
	h, err := eachUserDocument(source, func(a UserDocument) error {
		switch {
		case a.Kind == storage.KindCluster:
			documents.hasProtectedCluster = documents.hasProtectedCluster || storage.ClusterGuards(a.Text).Protected
		case a.Kind == storage.KindVersion:
			documents.versioned[a.RequiredPackages[0]], sequences[a.Name] = true, a.Sequence
		case inProjects:
			found.of(a.Project)
			a.Text = InProject(a.Project, a.Text)
		}
		if a.RolloutUnfinished {
			documents.UnfinishedRollouts = append(documents.UnfinishedRollouts, a.Name)
		}
		return documents.Add(a.Kind, a.Name, a.RequiredPackages, a.Text)
	}, see)
	documents.Projects = found.sorted()
	slices.SortStableFunc(documents.lists[storage.KindVersion], func(a, b Entry) int { // an import numbers them in this order
		return cmp.Or(cmp.Compare(a.RequiredPackages[0], b.RequiredPackages[0]), cmp.Compare(sequences[a.Name], sequences[b.Name]))
	})
	if err == nil {
		err = documents.Order()
	}
	if err != nil {
		_ = documents.Close() // report only the first error
		return nil, h, err
	}
	return documents, h, nil
}
