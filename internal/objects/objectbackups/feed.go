package objectbackups

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/node/backups"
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
)

var feedFilePattern = regexp.MustCompile(`^(\d{8}T\d{6}Z)-[0-9a-f]{8}(?:@([^@/]+)(@whole)?)?\.jsonl\.gz$`)

// feedIndex is the content of sites.json.
type feedIndex struct {
	Format int                   `json:"format"`
	Sites  map[string]siteRecord `json:"sites"`
}

// siteRecord is what the feed has of one site. The epoch is empty until one has begun.
type siteRecord struct {
	epochRecord
	// NotCollected says why the last attempt has failed.
	NotCollected string `json:"not_collected,omitempty"`
	// Since is set if the site had no objects before that time. LeftAt is set while it has no unit.
	Since  time.Time `json:"since,omitzero"`
	LeftAt time.Time `json:"left_at,omitzero"`
	// Ended has the earlier epochs, the oldest first.
	Ended []endedEpoch `json:"ended,omitempty"`
}

type epochRecord struct {
	objects.Position
	// CompleteUntil is a time before which the feed has every write of the epoch.
	CompleteUntil time.Time `json:"complete_until,omitzero"`
}

// vouchesFor reports whether a backup with the epoch's id has its history. One after the last read may be from an old disk.
func (e epochRecord) vouchesFor(b Backup) bool {
	return b.Merged || !b.CreatedAt.After(e.CompleteUntil)
}

type endedEpoch struct {
	epochRecord
	// GapUntil is when the next epoch began, or until then when the end was noticed. Writes between the two times may
	// be missing. It is zero after a last read.
	GapUntil time.Time `json:"gap_until,omitzero"`
	// Unsaved means that the leader has yet to decide whether the epoch has left a loss.
	Unsaved bool `json:"unsaved,omitempty"`
}

// isUndecided reports whether the leader has yet to decide if an epoch has left a loss.
func (r siteRecord) isUndecided() bool {
	return slices.ContainsFunc(r.Ended, func(e endedEpoch) bool { return e.Unsaved })
}

// epoch returns the record of the present epoch or an earlier one.
func (r siteRecord) epoch(id string) (_ epochRecord, isKnown bool) {
	if at := slices.IndexFunc(r.Ended, func(e endedEpoch) bool { return e.Epoch == id }); at >= 0 {
		return r.Ended[at].epochRecord, true
	}
	return r.epochRecord, id != "" && r.Epoch == id
}

// feed is that of one deployment.
type feed struct {
	*Archive
	to     Destination
	folder string
}

// feedOf takes Subject.folder. The last destination is S3, if that is set. The archive must have a destination.
func (a *Archive) feedOf(folder string) feed {
	return feed{a, a.Destinations[len(a.Destinations)-1], path.Join("..", backups.ChangesFolder, folder)}
}

var errDamagedIndex = model.Errorf(model.CodeConflict, "the file sites.json of the changes is damaged")

// readIndex returns an index without sites if there is none.
func (f feed) readIndex(ctx context.Context) (feedIndex, error) {
	index := feedIndex{Format: feedFormat, Sites: map[string]siteRecord{}}
	if err := f.to.probe(ctx); err != nil {
		return index, f.to.failure(err)
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var text []byte
	files, err := f.to.in(f.folder).ListAll(ctx)
	if !slices.ContainsFunc(files, func(file backups.File) bool { return file.Name == indexName }) && err == nil {
		return index, nil
	}
	if err == nil {
		err = read(ctx, f.to.in(f.folder), indexName, func(r io.Reader) (err error) {
			text, err = io.ReadAll(r)
			return err
		})
	}
	var stored feedIndex
	switch undecodable := json.Unmarshal(text, &stored); {
	case err != nil:
		return index, f.to.failure(err)
	case stored.Format > feedFormat:
		return index, model.Errorf(model.CodeConflict, "the changes have format %d, and this release reads format %d", stored.Format, feedFormat)
	case undecodable != nil, stored.Sites == nil:
		return index, errDamagedIndex
	}
	return stored, nil
}

func (f feed) putIndex(ctx context.Context, text []byte) error {
	if err := f.put(ctx, f.to, f.folder, indexName, int64(len(text)), bytes.NewReader(text)); err != nil {
		return f.to.failure(err)
	}
	return nil
}

// putFile stores the lines that write writes, and reads them back. suffix follows the id.
func (f feed) putFile(ctx context.Context, suffix string, write func(io.Writer) error) error {
	own, sum, err := f.spoolPacked(feedName, write)
	defer own.close()
	if err != nil {
		return err
	}
	now := time.Now().UTC()
	folder, name := path.Join(f.folder, now.Format(time.DateOnly)), newID(now)+suffix+backups.ExportSuffix
	err = f.put(ctx, f.to, folder, name, own.size, io.NewSectionReader(own.file, 0, own.size))
	if err == nil {
		err = verify(ctx, f.to.in(folder), name, sum, io.Discard)
	}
	if err != nil {
		return f.to.failure(err)
	}
	return nil
}

// days returns the folders of the feed, the oldest first.
func (f feed) days(ctx context.Context) ([]string, error) {
	if err := f.to.probe(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	days, err := f.to.in(f.folder).Folders(ctx)
	slices.Sort(days)
	return slices.DeleteFunc(days, func(day string) bool {
		_, err := time.Parse(time.DateOnly, day)
		return err != nil
	}), err
}

// filesSince returns the files that may have reads of a site from a time on, relative to the feed's folder.
func (f feed) filesSince(ctx context.Context, site string, since time.Time) (names []string, _ error) {
	since = since.Add(-clockSkew).UTC()
	days, err := f.days(ctx)
	for _, day := range days {
		if day < since.Format(time.DateOnly) || err != nil {
			continue
		}
		var files []backups.File
		files, err = f.to.walk(ctx, path.Join(f.folder, day))
		for _, file := range files {
			m := feedFilePattern.FindStringSubmatch(file.Name)
			if m != nil && m[1] >= since.Format(idTime) && cmp.Or(m[2], site) == site && m[3] == "" {
				names = append(names, path.Join(day, file.Name))
			}
		}
	}
	slices.Sort(names)
	return names, err
}

// lineHead has the members that precede those of the object, in this order.
type lineHead struct {
	Site    string    `json:"site"`
	Time    time.Time `json:"time"`
	Since   time.Time `json:"since,omitzero"`
	Epoch   string    `json:"epoch"`
	After   uint64    `json:"after"`
	UpTo    uint64    `json:"up_to"`
	Whole   bool      `json:"whole"`
	Deleted bool      `json:"deleted"`
}

// writeLine rounds the time up, so that a restore to a time has no later write.
func writeLine(w io.Writer, site, epoch string, c objects.Change, isWhole bool) error {
	at := c.At.UTC().Add(time.Second - 1).Truncate(time.Second)
	line, _ := json.Marshal(lineHead{site, at, c.Since.UTC(), epoch, c.After, c.UpTo, isWhole, c.Deleted}) // it always encodes
	headEnd := len(line) - 1
	line = c.AppendJSON(line[:headEnd])
	line[headEnd] = ','
	_, err := w.Write(append(line, '\n'))
	return err
}

// errDamagedFile is the cause if a file of the feed has other bytes than were written.
var errDamagedFile = errors.New("damaged")

// eachLine passes each line of a file to visit, with its site.
func (f feed) eachLine(ctx context.Context, name string, visit func(site string, line []byte) error) error {
	// The copy tells a failing destination from a damaged file.
	copied, err := f.spool(func(w io.Writer) error {
		return read(ctx, f.to.in(f.folder), name, func(r io.Reader) error {
			_, err := io.Copy(w, r)
			return err
		})
	})
	defer copied.close()
	if err != nil {
		return f.to.failure(err)
	}
	text, err := gzip.NewReader(io.NewSectionReader(copied.file, 0, copied.size))
	if err != nil || text.Name != feedName {
		return errDamagedFile
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 2*model.MaxObjectLineBytes)
	for lines.Scan() {
		rest, _ := bytes.CutPrefix(lines.Bytes(), []byte(`{"site":"`))
		site, _, _ := bytes.Cut(rest, []byte(`"`)) // the name of a cluster needs no escapes
		if err := visit(string(site), lines.Bytes()); err != nil {
			return err
		}
	}
	if lines.Err() != nil {
		return errDamagedFile
	}
	return nil
}

// isShared reports whether a file has the small reads of all sites.
func isShared(name string) bool { return !strings.Contains(name, "@") }

// readFile returns the changes of a site's epoch in a file. Of a read after until, it keeps only the numbers, unless until
// is zero. shared may be nil.
func (f feed) readFile(ctx context.Context, shared *split, name, site, epoch string, until time.Time) (changes []objects.Change, _ error) {
	size := 0
	add := func(of string, line []byte) error {
		if of != site {
			return nil
		}
		head, change, err := parseLine(line)
		if err != nil {
			return errDamagedFile
		}
		if head.Epoch != epoch {
			return nil
		}
		if !until.IsZero() && change.At.After(until) {
			change.Object = model.Object{Collection: change.Collection, Partition: change.Partition}
			if len(changes) > 0 && isSameRead(changes[len(changes)-1], change) {
				return nil
			}
		}
		changes, size = append(changes, change), size+change.Size()
		if size > mostMergedBytes {
			return errTooManyChanges
		}
		return nil
	}
	if shared != nil && isShared(name) {
		if lines, err := shared.linesOf(ctx, f, name, site); err == nil {
			for line := range bytes.Lines(lines) {
				err = cmp.Or(err, add(site, line))
			}
			return changes, err
		}
	}
	err := f.eachLine(ctx, name, add)
	return changes, err
}

func isSameRead(a, b objects.Change) bool {
	return a.Collection == b.Collection && a.Partition == b.Partition && a.After == b.After && a.UpTo == b.UpTo
}

func parseLine(line []byte) (head lineHead, c objects.Change, _ error) {
	const objectStart = `,"id":`
	before, object, _ := bytes.Cut(line, []byte(objectStart))
	if err := json.Unmarshal(slices.Concat(before, []byte("}")), &head); err != nil {
		return head, c, err
	}
	c = objects.Change{Deleted: head.Deleted, After: head.After, UpTo: head.UpTo, At: head.Time, Since: head.Since}
	return head, c, c.UnmarshalJSON(slices.Concat([]byte(`{"id":`), object))
}

// putBackup adds the objects of a backup, with the numbers of a position that it has reached.
func (f feed) putBackup(ctx context.Context, b Backup, at objects.Position) error {
	now := time.Now()
	return f.putFile(ctx, "@"+b.Cluster+wholeSuffix, func(w io.Writer) error {
		return f.eachObject(ctx, b, func(*objects.Header) {}, func(o model.Object) error {
			return writeLine(w, b.Cluster, at.Epoch, objects.Change{Object: o, UpTo: at.Shards[objects.ShardKey(o.Collection, o.Partition)], At: now}, true)
		})
	})
}

// eachObject passes the header of a backup to begin, and then its objects to visit. They name their collections.
func (a *Archive) eachObject(ctx context.Context, b Backup, begin func(*objects.Header), visit func(model.Object) error) error {
	copied, err := a.copyOf(ctx, b)
	if err != nil {
		return err
	}
	return copied.consume(func(export io.Reader) error { return readExport(export, begin, visit) })
}

// readExport is eachObject for the text of an export.
func readExport(export io.Reader, begin func(*objects.Header), visit func(model.Object) error) error {
	r := objects.NewReader(export)
	o, err := r.Next()
	if r.Header() == nil || len(r.Header().Collections) == 0 {
		return model.Errorf(model.CodeConflict, "the file of a backup is no export")
	}
	begin(r.Header())
	for ; err == nil; o, err = r.Next() {
		o.Collection = cmp.Or(o.Collection, r.Header().Collections[0])
		if err := visit(o); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// copyOf returns an intact copy of a backup's compressed export.
func (a *Archive) copyOf(ctx context.Context, b Backup) (copied spooled, err error) {
	for _, d := range b.destinations {
		if copied, err = a.spool(func(w io.Writer) error { return checkCopy(ctx, d.in(b.folder), b, w) }); err == nil {
			return copied, nil
		}
		copied.close()
		err = a.explainCopy(ctx, d, b, err)
	}
	return spooled{}, err
}
