package rehearse

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// Records holds the control plane's state, as read document by document through the API. It lets users who may not read
// a backup run a rehearsal (a trial of a change on a simulated fleet). It lacks the revisions of deployments, so
// rollbacks can't be rehearsed.
type Records struct {
	At       time.Time
	Clusters []model.Cluster
	Health   []model.ClusterHealth
	Packages []model.Package
	// Versions are those that the deployments pin.
	Versions    []model.Package
	Deployments []model.Deployment
	Units       []model.UnitStatus
}

// FromRecords assembles a state from records.
func FromRecords(r Records) (*State, error) {
	b := builder{state: &State{tree: memory.NewTree(), at: r.At}}
	// Assume that all nodes run a release as new as this one.
	b.put(storage.FormatKey, fmt.Append(nil, storage.ContentFormat), nil)
	for _, c := range r.Clusters {
		user, err := model.EncodeCluster(c)
		b.document(storage.ClusterKey(c.Name), c.Meta, nil, user, err)
	}
	for _, h := range r.Health {
		document, err := model.EncodeClusterHealth(h)
		b.put(storage.ClusterHealthKey(h.ClusterName), document, err)
	}
	for _, p := range r.Packages {
		user, err := model.EncodePackage(p)
		b.document(storage.PackageKey(p.Name), p.Meta, nil, user, err)
		tags, dependencies, _ := p.IndexTerms()
		b.index(storage.ByTag, p.Name, tags)
		b.index(storage.ByDependency, p.Name, dependencies)
	}
	for _, v := range r.Versions {
		user, err := model.EncodePackage(v)
		b.document(storage.VersionKey(v.Name, v.VersionName()), v.Meta, storage.DigestMembers(v.ContentDigest()), user, err)
		b.put(storage.FormatKey, fmt.Append(nil, storage.VersionsFormat), nil)
	}
	for _, d := range r.Deployments {
		if d.PackageVersion != "" {
			b.index(storage.ByPin, d.Key, []string{storage.VersionID(d.PackageName, d.PackageVersion)})
		}
		observed, err := json.Marshal(d.DeploymentObserved)
		members := bytes.TrimSuffix(bytes.TrimPrefix(observed, []byte("{")), []byte("}"))
		user, encoding := model.EncodeDeployment(d)
		b.document(storage.DeploymentKey(d.Key), d.Meta, members, user, errors.Join(err, encoding))
		b.index(storage.ByPackage, d.Key, []string{d.PackageName})
		b.index(storage.ByEnvironment, d.Key, d.Environments())
	}
	for _, u := range r.Units {
		document, err := json.Marshal(u)
		b.put(storage.UnitKey(u.DeploymentKey, u.Cluster, u.ID), document, err)
		b.index(storage.ByCluster, u.DeploymentKey+"/"+u.ID, []string{u.Cluster})
	}
	return b.state, b.err
}

// builder fills a state's key-value tree in the same layout as the Raft state machine (package fsm).
type builder struct {
	state *State
	err   error
}

func (b *builder) put(key, value []byte, err error) {
	if err == nil {
		err = b.state.tree.Put(key, value)
	}
	if err != nil && b.err == nil {
		b.err = fmt.Errorf("load %s: %w", key, err)
	}
}

func (b *builder) document(key []byte, meta model.Meta, extra, user []byte, err error) {
	stamp := storage.Stamp{ResourceVersion: meta.ResourceVersion, Generation: max(1, meta.Generation)}
	if meta.CreatedAt != nil {
		stamp.CreatedAt = *meta.CreatedAt
	}
	if meta.UpdatedAt != nil {
		stamp.UpdatedAt = *meta.UpdatedAt
	}
	b.state.index = max(b.state.index, meta.ResourceVersion)
	b.put(key, storage.BuildDocument(stamp, extra, user), err)
}

func (b *builder) index(index storage.Index, name string, terms []string) {
	for _, term := range terms {
		b.put(index.Key(term, name), storage.IndexValue, nil)
	}
}
