// Package guarded moves objects between a node and a guard, which is a sidecar in a data grid's pod that reads the
// objects from the data grid's files. The guard and the simulator run a [Server], and a node has a [Client] for each
// request. ../DESIGN.md has the steps.
//
// The protocol and the format of the hashed lines are frozen, because a guard may keep running after the nodes are
// upgraded. Later releases may only add to them. A site is not trusted, so the client limits the size of everything
// that it receives, and validates it.
//
// Goroutines: Client.Close and Server.Close wait for the goroutines that the client or server has started.
package guarded

import (
	"crypto/sha256"
	"errors"
	"io"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A connection begins with the id of its session, and then carries that session's resumable stream. Each direction of
// the stream is compressed, and consists of messages. A message is a kind byte, a length, and a payload of that length.
const (
	// The node sends these kinds: a request, the short hashes of the lines in an id range, and a sample of the ids that
	// have vanished since its earlier export.
	kindRequest, kindHashes, kindVanished = 'Q', 'H', 'V'
	// The guard sends these kinds: the answer to a request, or a failure that ends the session.
	kindAnswer, kindFailure = 'A', 'F'
	// The guard sends these kinds about an id range of an export: the range is unchanged, the range differs, and the
	// checksum that follows the last line of a differing range.
	kindSame, kindDiffers, kindSum = '=', '!', 'S'
	// The guard sends these kinds about objects: the node should keep some lines of its earlier export, an object can't
	// be read, and a digest has covered another rangeLines objects.
	kindKeep, kindMissing, kindCounted = 'K', 'M', 'C'
	// kindLine carries the JSON line of one object. Both sides send it.
	kindLine = 'L'
	// kindDeleted carries the line of a deleted object. The guard sends it when it reports changes.
	kindDeleted = 'D'
)

// The operations of a request.
const opList, opGet, opExport, opDigest, opImport, opLoad = "list", "get", "export", "digest", "import", "load"

// opChanges reads the changes of a shard. opAwaitEnd waits until the data grid has stopped for good.
const opChanges, opAwaitEnd = "changes", "await-end"

// These operations are the steps of delivering a publication (a file of objects that each site shall have).
const opBegin, opCompare, opMerge, opFinish = "begin", "compare", "merge", "finish"

const (
	sessionIDBytes = 16
	// shortHashBytes is how many bytes of a line's salted SHA-256 identify the line within its range. The checksum of
	// the whole range detects a collision.
	shortHashBytes = 6
	// maxMessage is the size limit of all messages except object lines, listing pages and requests.
	maxMessage = 1 << 20
	// maxQuotedID is the maximum length of an object id in JSON, where each byte may need a six-byte escape. maxPage is
	// the size limit of a listing page, and has room for a full page of such ids.
	maxQuotedID = 6 * model.MaxExactIDBytes
	maxPage     = maxMessage + model.MaxObjectsPerRequest*maxQuotedID
	// history is the zstd window size, in bytes.
	history = 512 << 10
	// flushEvery is how long a message may wait for further ones.
	flushEvery = time.Second
	// A session ends if nothing is received from the other end for disconnectTimeout, or if the transfer makes no
	// progress for stallTimeout.
	disconnectTimeout, stallTimeout = 5 * time.Minute, 10 * time.Minute
)

// ErrUnreadable is the cause of an error if the guard can't read the files, or if they contradict the data grid.
var ErrUnreadable = errors.New("the guard cannot read the data grid's files")

// Shard tells a guard which shard a request is about, and where to find it.
type Shard struct {
	Collection string `json:"collection"`
	Partition  uint32 `json:"partition"`
	// Folder is the directory with the shard's files. Port is the data grid's port. Process identifies the data grid's
	// process, and changes when it restarts.
	Folder  string `json:"folder"`
	Port    int64  `json:"port"`
	Process string `json:"process"`
	// VolumeWasFull means that the volume has been full, so a journal in the data grid's files may contain a partly
	// written batch.
	VolumeWasFull bool `json:"was_full,omitempty"`
	// Marks is always true. If it were false, a guard of the previous release would leave out the objects that the data
	// grid's API can't show (see model.Object.IsMarked).
	Marks bool `json:"marks,omitempty"`
}

type request struct {
	Op    string `json:"op"`
	Shard Shard  `json:"shard"`
	Span
	// Count is the page size of a listing or, in a request that writes, the number of object lines that follow the
	// request.
	Count     int  `json:"count,omitempty"`
	Overwrite bool `json:"overwrite,omitempty"`
	// Named is the collection name to put in the lines of an export, or "" to omit it. Ranges describes the node's
	// earlier export, and covers all ids.
	Named  string    `json:"named,omitempty"`
	Ranges []idRange `json:"ranges,omitempty"`
	Salt   string    `json:"salt,omitempty"`
	// Epoch, After and Begins are the arguments of a read of changes; see objects.ChangeRead.
	Epoch  string `json:"epoch,omitempty"`
	After  uint64 `json:"after,omitempty"`
	Begins bool   `json:"begins,omitempty"`
	delivery
}

// idRange covers the ids after the previous range's Last, up to and including its own Last. The final range has an
// empty Last, and no upper bound.
type idRange struct {
	Last string `json:"last,omitempty"`
	// Count is the number of lines that the node's earlier export has in this range, and Sum is their SHA-256.
	Count int    `json:"count,omitempty"`
	Sum   []byte `json:"sum,omitempty"`
}

// span returns the ids of one of the request's ranges.
func (r *request) span(i int) Span {
	span := Span{Prefix: r.Prefix, Last: r.Ranges[i].Last}
	if i > 0 {
		span.First = NextID(r.Ranges[i-1].Last)
	}
	return span
}

// stretch is the payload of a kindKeep message. It selects consecutive lines within one range of the node's earlier
// export.
type stretch struct {
	First int `json:"first"`
	Count int `json:"count"`
}

// missing is the payload of a kindMissing message: an object that can't be read, and why.
type missing struct {
	ID  string `json:"id"`
	Why string `json:"why"`
}

// failure is the payload of a kindFailure message.
type failure struct {
	Code       model.Code `json:"code"`
	Message    string     `json:"message"`
	Unreadable bool       `json:"unreadable,omitempty"`
}

// shortHash returns the truncated, salted SHA-256 of the line that the callback write produces.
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
