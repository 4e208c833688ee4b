package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Kind names a type of document, as it is written in event streams and queries.
type Kind string

const (
	KindPackage      Kind = "package"
	KindDeployment   Kind = "deployment"
	KindUnit         Kind = "unit"
	KindRuntimeState Kind = "runtime_state"
	KindCluster      Kind = "cluster"
	// KindClusterHealth documents are JSON of model.ClusterHealth.
	KindClusterHealth Kind = "cluster_health"
	// KindEvent documents are JSON of model.Event, keyed by the sequence in 20 digits. Dropping an
	// old event is announced as a delete.
	KindEvent Kind = "event"
	// KindRevision documents are JSON of model.Revision, their keys
	// DEPLOYMENT/REVISION, the latter in 20 digits.
	KindRevision Kind = "revision"
	// KindAccess announces that someone's rights changed, but not whose: it has neither key nor
	// document. Only watchers that ask for this kind get it, and clients never do.
	KindAccess Kind = "access"
)

// EventType says what happened to a document.
type EventType string

const (
	EventPut    EventType = "put"
	EventDelete EventType = "delete"
)

// Event is one change of one document. All changes of one index are delivered
// together. Document belongs to the store and must not be modified; it is nil
// for EventDelete.
type Event struct {
	Index    uint64
	Type     EventType
	Kind     Kind
	Key      string
	Document []byte
	// Project of the document, or of the deployment that a unit or a revision belongs to. "" means
	// the default project, or no project. model.AllProjects means unknown.
	Project string
	// MovedTo is the new project of a moved document, which is gone only for watchers that cannot
	// see that project. "" means gone for all. Only watchers that ask for moves get such events.
	MovedTo string
}

// RightsChanged is the event that announces a new access index.
func RightsChanged(index uint64) Event {
	return Event{Index: index, Type: EventPut, Kind: KindAccess}
}

// kindOfPrefix maps a key prefix to the kind of its documents.
var kindOfPrefix = map[string]Kind{
	PackagePrefix:       KindPackage,
	DeploymentPrefix:    KindDeployment,
	UnitPrefix:          KindUnit,
	RuntimeStatePrefix:  KindRuntimeState,
	ClusterPrefix:       KindCluster,
	ClusterHealthPrefix: KindClusterHealth,
	RevisionPrefix:      KindRevision,
	StoredEventPrefix:   KindEvent,
}

// EventOf returns the event that announces change c at index, for drivers that learn of a change by
// its key. Indexes and other keys that hold no document have no event.
func EventOf(index uint64, c Change) (Event, bool) {
	prefix, name, _ := strings.Cut(string(c.Key), "/")
	kind, ok := kindOfPrefix[prefix+"/"]
	switch {
	case !ok || c.Old == nil && c.Value == nil:
		return Event{}, false
	case c.Value == nil:
		return Event{Index: index, Type: EventDelete, Kind: kind, Key: name, Project: projectOfValue(kind, c.Old)}, true
	}
	return Event{Index: index, Type: EventPut, Kind: kind, Key: name, Document: c.Value, Project: projectOfValue(kind, c.Value)}, true
}

// projectOfValue returns Event.Project as far as the value alone shows it.
func projectOfValue(kind Kind, value []byte) string {
	switch kind {
	case KindPackage, KindDeployment, KindRuntimeState:
		return ProjectOf(value)
	case KindEvent:
		return ProjectOfEvent(value)
	case KindUnit, KindRevision:
		return model.AllProjects
	}
	return ""
}

// FindProject sets an event's project if EventOf could not determine it. It looks the deployment up
// in the first of states that has it, because a deployment's records may be deleted together with
// it.
func (e *Event) FindProject(states ...Reader) error {
	if e.Project != model.AllProjects || e.Kind == KindEvent {
		return nil
	}
	owner, _, _ := strings.Cut(e.Key, "/")
	for _, r := range states {
		document, err := r.Get(DeploymentKey(owner))
		if err != nil {
			return err
		}
		if document != nil {
			e.Project = ProjectOf(document)
			return nil
		}
	}
	return nil
}

// WatchOptions selects a stream of changes.
type WatchOptions struct {
	// Since is the index after which to begin; 0 means from now on.
	Since uint64
	// Kinds limits the stream; empty means all kinds of documents.
	Kinds []Kind
	// Moves also reports a document that moved to another project as deleted, see Event.MovedTo.
	Moves bool
}

// Wants reports whether an event belongs to the stream.
func (o *WatchOptions) Wants(e Event) bool {
	if e.MovedTo != "" && !o.Moves {
		return false
	}
	return len(o.Kinds) == 0 && e.Kind != KindAccess || slices.Contains(o.Kinds, e.Kind)
}

// Watcher is a stream of changes in index order, each exactly once. It is for
// one goroutine.
type Watcher interface {
	// Next blocks until there are changes, and returns all changes of one or more indexes. index is
	// the point up to which the stream is complete, even if ctx ended the wait (err is then ctx's
	// error); resume from there. Next fails with *CompactedError if the watcher fell behind the
	// kept history, and with ErrClosed when the store closes.
	Next(ctx context.Context) (events []Event, index uint64, err error)
	// Look is a non-blocking Next for callers that serve many watchers. It appends to buf the
	// batches that hold a wanted change, including their unwanted changes. If changed is nil, more
	// may be available immediately. Otherwise, if there was nothing, changed is closed when it is
	// worth calling again.
	Look(buf []*Batch) (batches []*Batch, index uint64, changed <-chan struct{}, err error)
	// Close ends the stream and may be called more than once.
	Close()
}

// ErrClosed is returned by a store and its watchers after Close.
var ErrClosed = errors.New("store is closed")

// CompactedError means that some changes after Since are no longer kept. Read the current state,
// then watch from its index.
type CompactedError struct {
	Since uint64
	// Oldest is the smallest Since that can be served.
	Oldest uint64
}

func (e *CompactedError) Error() string {
	return fmt.Sprintf("changes since index %d are not kept any more, oldest available is %d", e.Since, e.Oldest)
}
