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

// The feed of a deployment is the folder changes/DEPLOYMENT/PROJECT@CREATED of one destination:
//
//	DAY/ID.jsonl.gz               the reads of all sites in about a minute
//	DAY/ID@CLUSTER.jsonl.gz       one large read
//	DAY/ID@CLUSTER@whole.jsonl.gz the objects of a backup, at the start or the end of an epoch
//	sites.json                    how far the files reach, written after them
//
// DAY and ID have the time of the writing. A read is never split, so a missing file leaves a hole in a site's numbers.
// Every later release must read this layout. The format stands in sites.json, and in the name in each gzip header.
// DuckDB refuses a header with a comment.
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

// Place is the folder of a feed at one destination, and the node's disk for what is on its way. Users may see its errors.
type Place interface {
	// List returns the files of the folder itself, Folders its subfolders, and Walk the files of one of those.
	List(ctx context.Context) ([]destination.File, error)
	Folders(ctx context.Context) ([]string, error)
	Walk(ctx context.Context, folder string) ([]destination.File, error)
	Read(ctx context.Context, name string, to io.Writer) error
	Put(ctx context.Context, name string, text []byte) error
	// PutPacked compresses a text, with a name in the header, and reads the file back.
	PutPacked(ctx context.Context, name, header string, write func(io.Writer) error) error
	Remove(ctx context.Context, name string) error
	// Spool passes a text to use, through a file on the node.
	Spool(write func(io.Writer) error, use func(*io.SectionReader) error) error
	// Scratch returns a file on the node, and how large that may become.
	Scratch() (_ *os.File, room int64, _ error)
}

// Feed is that of one deployment. Folder identifies it.
type Feed struct {
	Place  Place
	Folder string
	// Every is the time between two files.
	Every time.Duration
}

// putFile stores the lines that write writes. suffix follows the id.
func (f Feed) putFile(ctx context.Context, suffix string, write func(io.Writer) error) error {
	now := time.Now().UTC()
	id := fmt.Sprintf("%s-%03x%05x", now.Format(nameTime), now.Nanosecond()/1e6, rand.N(1<<20)) //nolint:gosec // no secret
	return f.Place.PutPacked(ctx, path.Join(now.Format(time.DateOnly), id+suffix+destination.ExportSuffix), feedName, write)
}

// PutWhole adds the objects that each passes on, with the numbers of a position that they have reached.
func (f Feed) PutWhole(ctx context.Context, site string, at objects.Position, each func(visit func(model.Object) error) error) error {
	now := time.Now()
	return f.putFile(ctx, "@"+site+wholeSuffix, func(w io.Writer) error {
		return each(func(o model.Object) error {
			return writeLine(w, site, at.Epoch, objects.Change{Object: o, UpTo: at.Shards[objects.ShardKey(o.Collection, o.Partition)], At: now}, true)
		})
	})
}

// Days returns the folders of the feed, the oldest first.
func (f Feed) Days(ctx context.Context) ([]string, error) {
	days, err := f.Place.Folders(ctx)
	slices.Sort(days)
	return slices.DeleteFunc(days, func(day string) bool {
		_, err := time.Parse(time.DateOnly, day)
		return err != nil
	}), err
}

// RemoveDay removes one of Days.
func (f Feed) RemoveDay(ctx context.Context, day string) error {
	files, err := f.Place.Walk(ctx, day)
	for i := 0; err == nil && i < len(files); i++ {
		err = f.Place.Remove(ctx, path.Join(day, files[i].Name))
	}
	if err == nil {
		_ = f.Place.Remove(ctx, day) // S3 has no folders
	}
	return err
}

// filesSince returns the files that may have reads of a site from a time on, relative to the feed's folder.
func (f Feed) filesSince(ctx context.Context, site string, since time.Time) (names []string, _ error) {
	since = since.Add(-clockSkew).UTC()
	days, err := f.Days(ctx)
	for _, day := range days {
		if day < since.Format(time.DateOnly) || err != nil {
			continue
		}
		var files []destination.File
		files, err = f.Place.Walk(ctx, day)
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

// isShared reports whether a file has the small reads of all sites.
func isShared(name string) bool { return !strings.Contains(name, "@") }
