package objects

import (
	"context"

	"github.com/oprc/oprc-pm/model"
)

// Shard is one partition of a collection in one process of a data grid. Its methods may run
// concurrently. They fail once that process has ended, and never reach its successor.
type Shard interface {
	// List returns up to limit objects in the order of their ids, and the cursor of the next page,
	// or nil at the end. It leaves the collection and the partition of the summaries empty.
	List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, err error)
	// Get returns the entries and triggers of an object. If it has more than maxBytes, the error has
	// the code too_large.
	Get(ctx context.Context, id string, maxBytes int) (o model.Object, found bool, err error)
	// Set writes the entries and triggers of an object in one call, and keeps its other entries. If
	// the data grid refuses the size, the error has the code too_large.
	Set(ctx context.Context, o model.Object) error
	// DeleteEntries deletes entries. The data grid puts the keys in lower case first.
	DeleteEntries(ctx context.Context, id string, keys []string) error
	// Close releases the connection.
	Close()
}
