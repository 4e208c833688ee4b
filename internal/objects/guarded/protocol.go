// Package guarded moves objects between a node and the guard of a volume, which reads them from the data grid's files.
// The guard and the simulator run a [Server], and a node has a [Client] for each request. ../DESIGN.md has the steps.
//
// The protocol and the form of the hashed lines are frozen, because guards outlive releases: later ones may only add.
// A site may lie, so the client bounds and parses all that it takes.
//
// Goroutines: Client.Close and Server.Close wait for theirs.
package guarded

import (
	"crypto/sha256"
	"errors"
	"io"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A connection begins with the id of its session, and then carries that session's resumable stream. Each direction of
// the stream is compressed, and has messages: a kind, a length, and so many bytes.
const (
	// From the node: a request, the short hashes of a range's lines, and the ids that have vanished.
	kindRequest, kindHashes, kindVanished = 'Q', 'H', 'V'
	// From the guard: an answer, or the failure that ends the session.
	kindAnswer, kindFailure = 'A', 'F'
	// From the guard, about a range: it is the same, it differs, and the sum that ends its lines.
	kindSame, kindDiffers, kindSum = '=', '!', 'S'
	// From the guard, about lines: keep some of the node's, one can't be read, and so many more are counted.
	kindKeep, kindMissing, kindCounted = 'K', 'M', 'C'
	// In both directions: the line of an object.
	kindLine = 'L'
	// From the guard, among changes: the line of an object that is deleted.
	kindDeleted = 'D'
)

// The operations of a request.
const opList, opGet, opExport, opDigest, opImport, opLoad = "list", "get", "export", "digest", "import", "load"

// opChanges reads the changes of a shard.
const opChanges = "changes"

// These are the steps of a delivery.
const opBegin, opCompare, opMerge, opFinish = "begin", "compare", "merge", "finish"

const (
	sessionIDBytes = 16
	// shortHashBytes of a line's salted SHA-256 stand for it within its range. The range's sum notices a collision.
	shortHashBytes = 6
	// maxMessage limits all messages but lines, pages and requests.
	maxMessage = 1 << 20
	// maxQuotedID is the length of the longest id with the longest escapes. maxPage has room for a listing of such ids.
	maxQuotedID = 6 * model.MaxExactIDBytes
	maxPage     = maxMessage + model.MaxObjectsPerRequest*maxQuotedID
	// history is how far the compression looks back.
	history = 512 << 10
	// flushEvery is how long a message may wait for further ones.
	flushEvery = time.Second
	// A session ends if the other end is not heard for outagePatience, or if no bytes move for stallPatience.
	outagePatience, stallPatience = 5 * time.Minute, 10 * time.Minute
)

// ErrUnreadable is the cause of an error if the guard can't read the files, or if they contradict the data grid.
var ErrUnreadable = errors.New("the guard cannot read the data grid's files")

// Shard locates a shard for its guard.
type Shard struct {
	Collection string `json:"collection"`
	Partition  uint32 `json:"partition"`
	// Folder has its files. Port is that of the data grid, and Process changes when that restarts.
	Folder  string `json:"folder"`
	Port    int64  `json:"port"`
	Process string `json:"process"`
	// WasFull means that the volume has been full, so a journal may be torn.
	WasFull bool `json:"was_full,omitempty"`
	// Marks is always true. Without it, a guard of the previous release leaves out the objects of model.Object.IsMarked.
	Marks bool `json:"marks,omitempty"`
}

type request struct {
	Op    string `json:"op"`
	Shard Shard  `json:"shard"`
	Span
	// Count is the size of a page, or the number of lines that follow.
	Count     int  `json:"count,omitempty"`
	Overwrite bool `json:"overwrite,omitempty"`
	// Named is the collection that the lines of an export name. Ranges cover all ids, and describe the node's base.
	Named  string    `json:"named,omitempty"`
	Ranges []idRange `json:"ranges,omitempty"`
	Salt   string    `json:"salt,omitempty"`
	// These are of an objects.ChangeRead.
	Epoch  string `json:"epoch,omitempty"`
	After  uint64 `json:"after,omitempty"`
	Begins bool   `json:"begins,omitempty"`
	delivery
}

// idRange has the ids after those of its predecessor, up to Last. The last range has no Last.
type idRange struct {
	Last string `json:"last,omitempty"`
	// Count and Sum are the number and the SHA-256 of the node's lines.
	Count int    `json:"count,omitempty"`
	Sum   []byte `json:"sum,omitempty"`
}

// span returns the ids of one of the request's ranges.
func (r *request) span(i int) Span {
	span := Span{Prefix: r.Prefix, Last: r.Ranges[i].Last}
	if i > 0 {
		span.First = Following(r.Ranges[i-1].Last)
	}
	return span
}

// stretch is the message kindKeep: some consecutive lines of a range in the node's base.
type stretch struct {
	First int `json:"first"`
	Count int `json:"count"`
}

// missing is the message kindMissing.
type missing struct {
	ID  string `json:"id"`
	Why string `json:"why"`
}

// failure is the message kindFailure.
type failure struct {
	Code       model.Code `json:"code"`
	Message    string     `json:"message"`
	Unreadable bool       `json:"unreadable,omitempty"`
}

// shortHash hashes the line that write writes.
func shortHash(salt string, write func(io.Writer) error) ([shortHashBytes]byte, error) {
	hash := sha256.New()
	hash.Write([]byte(salt))
	err := write(hash)
	return [shortHashBytes]byte(hash.Sum(nil)), err
}

// writing returns a function that writes a line.
func writing(line []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(line)
		return err
	}
}
