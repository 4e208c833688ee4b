package changefeed

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// The change feed of a deployment is the folder changes/DEPLOYMENT/PROJECT@CREATED of one destination:
//
//	DAY/ID.jsonl.gz               the changes that were read from all sites in about a minute
//	DAY/ID@CLUSTER.jsonl.gz       one large read of a site's changes
//	DAY/ID@CLUSTER@whole.jsonl.gz the objects of a backup, at the start or the end of an epoch
//	sites.json                    how far each site's changes are stored; written after the files above
//
// DAY and ID give the time at which the file was written. One read is never split over files, so a missing file
// leaves a detectable gap in a site's sequence numbers. Every later release must read this layout. The format version
// is recorded in sites.json, and in the name field of each gzip header. The header's comment field can't be used,
// because DuckDB rejects a header with a comment.
const (
	feedFormat  = 1
	feedName    = "oprc-pm-changes-1.jsonl"
	indexName   = "sites.json"
	wholeSuffix = "@whole"
	nameTime    = "20060102T150405Z"
)

var feedFilePattern = regexp.MustCompile(`^(\d{8}T\d{6}Z)-[0-9a-f]{8}(?:@([^@/]+)(@whole)?)?\.jsonl\.gz$`)

// clockSkew is how far the clocks of nodes usually differ at most.
const clockSkew = time.Minute

// Storage gives access to the folder of a feed at one destination, and to temporary files on the node's disk. Its
// errors must be safe to show to users.
type Storage interface {
	// List returns the files directly in the feed's folder, Folders returns its subfolders, and Walk returns the files
	// in one subfolder.
	List(ctx context.Context) ([]destination.File, error)
	Folders(ctx context.Context) ([]string, error)
	Walk(ctx context.Context, folder string) ([]destination.File, error)
	Read(ctx context.Context, name string, to io.Writer) error
	Put(ctx context.Context, name string, text []byte) error
	// PutCompressed stores what write writes as a gzip file, with header as the name in the gzip header. It verifies
	// the file by reading it back.
	PutCompressed(ctx context.Context, name, header string, write func(io.Writer) error) error
	Remove(ctx context.Context, name string) error
	// Spool calls write to fill a temporary file on the node, and then calls use to read that file.
	Spool(write func(io.Writer) error, use func(*io.SectionReader) error) error
	// CreateTempFile returns a new temporary file on the node, and the size in bytes to which the file may grow.
	CreateTempFile() (_ *os.File, room int64, _ error)
}

// Feed is the stored changes of one deployment. Folder identifies the feed.
type Feed struct {
	Storage Storage
	Folder  string
	// FileInterval is the time between two files of the feed.
	FileInterval time.Duration
}

// putFile stores the lines that write produces as a new feed file. suffix is appended to the id in the file's name.
func (f Feed) putFile(ctx context.Context, suffix string, write func(io.Writer) error) error {
	now := time.Now().UTC()
	id := fmt.Sprintf("%s-%03x%05x", now.Format(nameTime), now.Nanosecond()/1e6, rand.N(1<<20)) //nolint:gosec // no secret
	return f.Storage.PutCompressed(ctx, path.Join(now.Format(time.DateOnly), id+suffix+destination.ExportSuffix), feedName, write)
}

// PutFullBackup adds all objects of a backup to the feed, in a file of their own. This happens at the start or the end
// of an epoch (one unbroken write history of a site's volume). each iterates over the objects. Their lines get the
// sequence numbers of at, a position in that history that the backup has reached.
func (j *Step) PutFullBackup(ctx context.Context, at objects.Position, each func(visit func(model.Object) error) error) error {
	site, now := j.Cluster, j.subject.agreed(time.Now())
	return j.subject.Feed.putFile(ctx, "@"+site+wholeSuffix, func(w io.Writer) error {
		return each(func(o model.Object) error {
			return writeLine(w, site, at.Epoch, objects.Change{Object: o, UpToSequence: at.Shards[objects.ShardKey(o.Collection, o.Partition)], ReadAt: now}, true)
		})
	})
}

// Days returns the names of the feed's per-day folders, oldest first.
func (f Feed) Days(ctx context.Context) ([]string, error) {
	days, err := f.Storage.Folders(ctx)
	slices.Sort(days)
	return slices.DeleteFunc(days, func(day string) bool {
		_, err := time.Parse(time.DateOnly, day)
		return err != nil
	}), err
}

// RemoveDay removes a per-day folder, as returned by Days, with its files.
func (f Feed) RemoveDay(ctx context.Context, day string) error {
	files, err := f.Storage.Walk(ctx, day)
	for i := 0; err == nil && i < len(files); i++ {
		err = f.Storage.Remove(ctx, path.Join(day, files[i].Name))
	}
	if err == nil {
		_ = f.Storage.Remove(ctx, day) // S3 has no folders
	}
	return err
}

// filesSince returns the names of the files that may contain changes read from a site at or after since. The names are
// relative to the feed's folder.
func (f Feed) filesSince(ctx context.Context, site string, since time.Time) (names []string, _ error) {
	since = since.Add(-clockSkew).UTC()
	days, err := f.Days(ctx)
	for _, day := range days {
		if day < since.Format(time.DateOnly) || err != nil {
			continue
		}
		var files []destination.File
		files, err = f.Storage.Walk(ctx, day)
		for _, file := range files {
			m := feedFilePattern.FindStringSubmatch(file.Name)
			if m != nil && m[1] >= since.Format(nameTime) && cmp.Or(m[2], site) == site && m[3] == "" {
				names = append(names, path.Join(day, file.Name))
			}
		}
	}
	slices.Sort(names)
	return names, err
}

// isShared reports whether a file is one of the periodic files that hold the small reads of all sites.
func isShared(name string) bool { return !strings.Contains(name, "@") }
