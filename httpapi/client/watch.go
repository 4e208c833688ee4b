package client

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"

	"github.com/oprc/oprc-pm/storage"
)

// Kind is a kind of document whose changes can be watched.
type Kind string

// The kinds of documents.
const (
	KindPackage       Kind = "package"
	KindDeployment    Kind = "deployment"
	KindUnit          Kind = "unit"
	KindRevision      Kind = "revision"
	KindCluster       Kind = "cluster"
	KindClusterHealth Kind = "cluster_health"
	KindRuntimeState  Kind = "runtime_state"
	KindEvent         Kind = "event"
)

// WatchFilter selects changes. The zero value selects all changes from now on.
type WatchFilter struct {
	// Since is the index to start after, such as Answer.Index of an earlier read.
	Since uint64
	Kinds []Kind
	// Deployment limits units and revisions to one deployment. Empty means all.
	Deployment string
}

// Change is a document that was stored or deleted.
type Change struct {
	Index uint64
	Kind  Kind
	// Key identifies the document. It is the name of a package or a cluster, the key of a deployment, or DEPLOYMENT/ID
	// for a unit.
	Key     string
	Deleted bool
	// Document is the JSON that Get would return, or nil if the document was deleted.
	Document json.RawMessage
	// Position is the WatchFilter.Since that resumes a watch after this change. The resumed watch
	// may repeat changes made at the same moment, but misses none.
	Position uint64
}

// Decode reads the document: a model.Package, model.Deployment, model.UnitStatus, model.Revision,
// model.Cluster, model.ClusterHealth, model.RuntimeState or model.Event, by the change's kind.
func (c Change) Decode(into any) error {
	if err := json.Unmarshal(c.Document, into); err != nil {
		return fmt.Errorf("decode %s %s: %w", c.Kind, c.Key, err)
	}
	return nil
}

// Watch yields each change once, in order, until ctx is done. If a connection breaks, it reconnects to any of the
// servers and resumes. It ends with ErrCompacted if changes arrive faster than the caller consumes them, if the changes
// after filter.Since are no longer retained, or if the set of projects that the caller may see has changed.
func (c *Client) Watch(ctx context.Context, filter WatchFilter) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		kinds := make([]storage.Kind, len(filter.Kinds))
		for i, kind := range filter.Kinds {
			kinds[i] = storage.Kind(kind)
		}
		w := c.core.Watch(ctx, filter.Since, kinds...)
		defer w.Close()
		w.Deployment, w.RetryForever = filter.Deployment, true
		for {
			change, err := w.Next()
			if err != nil {
				yield(Change{}, publicError(ctx, err))
				return
			}
			if !yield(Change{
				Index: change.Index, Kind: Kind(change.Kind), Key: change.Key, Deleted: change.Type == storage.EventDelete,
				Document: change.Document, Position: w.Position(),
			}, nil) {
				return
			}
		}
	}
}
