package objects

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/model"
)

// Shard is a connection to one partition of a collection in one process of a data grid. Its methods may run
// concurrently. They fail once that process has ended, and never reach a restarted process.
//
// The error codes too_large and cluster_failed mean that the data grid refused this one call, and still accepts others.
// Any other error means that the shard is no longer usable.
type Shard interface {
	// List returns up to limit objects in the order of their ids, and the cursor of the next page,
	// or nil at the end. It leaves the collection and the partition of the summaries empty.
	List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, err error)
	// Get returns the entries and triggers of an object. If its Size exceeds maxBytes, the error has
	// the code too_large. Empty triggers are nil. The data grid puts the id in lower case first.
	Get(ctx context.Context, id string, maxBytes int) (o model.Object, found bool, err error)
	// Set writes the entries and triggers of an object in one call, and keeps its other entries. If
	// the data grid refuses the size, the error has the code too_large. Nil triggers keep the stored
	// ones, and empty triggers clear them.
	Set(ctx context.Context, o model.Object) error
	// DeleteEntries deletes entries. The data grid puts the keys in lower case first.
	DeleteEntries(ctx context.Context, id string, keys []string) error
	// Close releases the connection.
	Close()
}

const (
	// inFlight is how many objects an export or import reads and writes at once. A data grid ends the
	// connection if more than 20 calls are canceled before it has accepted them.
	inFlight = 16
	// smallObject is the size up to which objects are read in parallel. Larger ones are read one at a
	// time, which bounds the memory.
	smallObject = 1 << 20
	// fullPage is the page size at which a data grid's listing costs the least per object.
	fullPage = 1000
)

// refusal reports whether err means that the data grid refused only this one call, and still accepts others. If so, it
// returns the error's message.
func refusal(err error) (message string, ok bool) {
	if e, ok := errors.AsType[*model.Error](err); ok && (e.Code == model.CodeTooLarge || e.Code == model.CodeClusterFailed) {
		return e.Message, true
	}
	return "", false
}

// UnaddressableMessage explains to users why an object can't be exported if IsAddressable is false for its id.
const UnaddressableMessage = "the data grid reads only ids of 1 to 160 characters of a-z0-9._:-; others need a guard"

// IsAddressable reports whether the data grid's API accepts name unchanged, as an object id or as the key of an entry
// to delete. The API either rejects any other name, or converts it to lower case and so addresses something else.
func IsAddressable(name string) bool {
	normal, err := model.ObjectID(name)
	return err == nil && normal == name
}
