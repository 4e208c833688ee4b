package objects

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/model"
)

// Shard is one partition of a collection in one process of a data grid. Its methods may run
// concurrently. They fail once that process has ended, and never reach its successor.
//
// The codes too_large and cluster_failed mean that the data grid refused one call, and takes others.
// After any other error it is gone.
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
	// fullPage is the size of a page that a data grid lists at the least cost for each object.
	fullPage = 1000
)

// refusal returns the message of an error after which the shard takes other calls.
func refusal(err error) (message string, ok bool) {
	if e, ok := errors.AsType[*model.Error](err); ok && (e.Code == model.CodeTooLarge || e.Code == model.CodeClusterFailed) {
		return e.Message, true
	}
	return "", false
}

// Unaddressable says why an object whose id is not Addressable can't be exported.
const Unaddressable = "the data grid reads only ids of 1 to 160 characters of a-z0-9._:-; others need a guard"

// Addressable reports whether the data grid takes an id, or the key of an entry to delete, as it is.
// It refuses any other, or takes it for its twin in lower case.
func Addressable(name string) bool {
	normal, err := model.ObjectID(name)
	return err == nil && normal == name
}
