package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The files of a backup are in the folder objects/DEPLOYMENT/PROJECT@CREATED/CLUSTER of a destination:
//
//	ID.jsonl.gz                    the export, compressed
//	ID.KIND-OBJECTS-LIFE.sha256    the receipt: a checksum as sha256sum writes it
//	ID.pinned                      exists if retention must keep the backup
//	ID.before-REVISION             exists if it was made just before that revision changed the cluster
//	ID.left-REVISION               exists if it was made just before a unit of that revision left the cluster
//	ID.returned-REVISION-CREATED   exists if the cluster then returned with that newer revision
//	ID.rejected-CONTENT            exists if the revision that followed was rejected; see Subject.rejectedContent
//	ID.replaced                    exists if it has the objects that a restore replaced
//	ID.rescued                     exists if it was made because the volume had been full
//	ID.merged                      exists if it was made of an earlier backup and the changes since then
//	ID.position                    exists if changes were collected from its volume, and has its objects.Position
//	ID.first                       exists if an epoch of changes began with it, or if it was made to decide a loss
//	ID.volume-VOLUME-PLACE         exists if a guard has told the id of its volume; see volumeMark
//	ID.lost                        exists if it has the last objects that were collected before its volume was lost
//	ID.gap-FROM-TO                 exists beside that, with the Unix times between which writes may be missing
//	ID.conflicts                   exists if a recovery could not bring back all its entries, and names some
//	ID.closed                      exists if that loss was recovered or dismissed
//	ID.published-OBJECTS           exists if publications with so many objects matched the cluster
//	ID.damaged                     exists if a read has found that the export differs from its checksum
//
// The receipt is written last, and a backup without one does not exist. Its name has all that a list shows, so
// a list reads no file. LIFE tells deployments with the same key apart. Every later release must read this layout.
// A new mark is a further file, because a release must not have to understand a new name of a receipt.
// No release looks for the control plane's own backups in subfolders.
const (
	rootFolder = "objects"
	// sharedFolder takes the place of the cluster name in a backup's path if all clusters share their objects. No
	// cluster can have this name.
	sharedFolder    = "@all"
	pinSuffix       = ".pinned"
	damagedSuffix   = ".damaged"
	replacedSuffix  = ".replaced"
	rescuedSuffix   = ".rescued"
	mergedSuffix    = ".merged"
	positionSuffix  = ".position"
	firstSuffix     = ".first"
	lostSuffix      = ".lost"
	gapSuffix       = ".gap-%d-%d"
	conflictsSuffix = ".conflicts"
	closedSuffix    = ".closed"
	volumeSuffix    = ".volume-"
	leftSuffix      = ".left-%d"
	publishedSuffix = ".published-%d"
	returnedSuffix  = ".returned-%d-%d"
	rejectedSuffix  = ".rejected-"
	idTime          = "20060102T150405Z"

	kindScheduled, kindRequested = "scheduled", "requested"
)

var (
	filePattern    = regexp.MustCompile(`^([^/]+/([^/@]+)(?:@[^/]+)?/([^/]+))/((\d{8}T\d{6}Z)-[0-9a-f]{8})(\.[^/]+)$`)
	idPattern      = regexp.MustCompile(`^\d{8}T\d{6}Z-[0-9a-f]{8}$`)
	receiptPattern = regexp.MustCompile(`^\.(scheduled|requested)-(\d{1,15})-([0-9a-z]+)\.sha256$`)
)

// IsID reports whether a text has the shape of a backup's id.
func IsID(text string) bool { return idPattern.MatchString(text) }

// TimeOfMergedID returns the time of the last change in the merged backup with this id. It returns the zero time if no
// merged backup can have the id, as is so for most others, because the times of changes are whole seconds.
func TimeOfMergedID(id string) time.Time {
	text, _, _ := strings.Cut(id, "-")
	at, _ := time.Parse(idTime, text) // IsID checks the rest
	if !IsID(id) || !strings.HasPrefix(id, idPrefix(at)) {
		return time.Time{}
	}
	return at
}

// listTimeout limits the listing of a folder.
const listTimeout = 2 * time.Minute

// idNumbers is how many different backup ids exist for one millisecond.
const idNumbers = 1 << 20

// newID returns the id of a backup that begins at a time.
func newID(at time.Time) string {
	return fmt.Sprintf("%s%05x", idPrefix(at), rand.N(idNumbers)) //nolint:gosec // no secret
}

// idSource generates backup ids that sort in the order of their generation, even within one millisecond. This matters
// because the recovery of lost data creates two backups in quick succession.
type idSource struct {
	mu   sync.Mutex
	last string
}

func (s *idSource) next(at time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, prefix := newID(at), idPrefix(at)
	if rest, isSame := strings.CutPrefix(s.last, prefix); isSame {
		number, _ := strconv.ParseUint(rest, 16, 32) // newID has written it
		id = fmt.Sprintf("%s%05x", prefix, (number+1)%idNumbers)
	}
	s.last = id
	return id
}

// idPrefix returns the time part of a backup id. It includes the milliseconds, so that ids sort by time.
func idPrefix(at time.Time) string {
	return fmt.Sprintf("%s-%03x", at.UTC().Format(idTime), at.Nanosecond()/1e6)
}

// IsSupersededByRestore reports whether a restore switched the cluster to restored objects after the backup with this
// id began. Such a backup contains objects that the restore discarded. id is "" if the cluster has no backup.
func IsSupersededByRestore(restore model.RestoreSwitch, id string) bool {
	return !restore.At.IsZero() && id < idPrefix(restore.At)
}

// Backup describes a backup of objects, and where its files are.
type Backup struct {
	model.ObjectBackup
	// Owner identifies the project that the backup belongs to; see OwnerOf.
	Owner string
	// Outage is set by Archive.Merge, which builds a backup for a point in time from an earlier backup and the changes
	// collected since. It is set only if that time lies in a long period in which the site's changes were not
	// collected.
	Outage *changefeed.Outage
	// Recipe is set if this is only the preview of a merged backup, which has no files yet; see Archive.MergePreviewed.
	Recipe *storage.MergeRecipe
	// incarnation distinguishes the backup's deployment from other deployments that have had the same key; see
	// incarnationOf.
	incarnation string
	// marked is true if the backup has a .damaged marker file. ahead is true if the backup is dated in the future,
	// because a clock was wrong.
	marked, ahead bool
	// leftWith and returnedTo apply to a backup that was made just before the deployment's unit left the cluster.
	// leftWith is the revision that the cluster ran then. returnedTo is the creation time, in Unix seconds, of the
	// revision with which the unit came back.
	leftWith   uint64
	returnedTo int64
	// rejected is set if the backup was made just before revision Before was rolled out, and that revision was then
	// rejected. It identifies the content of that revision.
	rejected string
	// marks lists the names of the marker files next to the backup: those that Archive.mark has written, and all others
	// that no field represents.
	marks []string
	// position is the backup's position in the volume's write history. It is set only while the backup is being
	// created, or after its .position file was read.
	position objects.Position
	// folder is the path of the backup's files relative to rootFolder. It is the same at each of the destinations.
	folder       string
	destinations []Destination
}

// Folder returns the folder of the backup's files, which is the same at each destination. Together with the ID, it
// identifies the backup.
func (b *Backup) Folder() string { return b.folder }

// PrecedesLoss reports whether a backup is pinned as the last state of a volume that was lost or rolled back, and that
// data loss has been neither recovered nor dismissed. Unlike IsOpenLoss, it also accepts the marker files that release
// 0.13 wrote.
func (b *Backup) PrecedesLoss() bool { return b.Pinned && b.has(lostSuffix) && !b.has(closedSuffix) }

// IsOnlyForLossCheck reports whether the leader created the backup only because the site's volume had been replaced, to
// compare the new volume with the old one and find out whether data was lost.
func (b *Backup) IsOnlyForLossCheck() bool { return b.has(firstSuffix) && !b.has(positionSuffix) }

// scanMark reports whether the backup has a marker file whose suffix matches format, and parses the numbers in that
// suffix into numbers.
func (b *Backup) scanMark(format string, numbers ...any) bool {
	return slices.ContainsFunc(b.marks, func(name string) bool { return scans(strings.TrimPrefix(name, b.ID), format, numbers...) })
}

func scans(suffix, format string, numbers ...any) bool {
	_, err := fmt.Sscanf(suffix, format+"\n", numbers...) // the newline refuses a longer name
	return err == nil
}

func (b *Backup) has(suffix string) bool { return slices.Contains(b.marks, b.ID+suffix) }

// kindName returns the name of the marker file that records why the backup was created, or "" for an ordinary scheduled
// or requested backup.
func (b *Backup) kindName() string {
	switch {
	case b.Replaced:
		return b.ID + replacedSuffix
	case b.Rescued:
		return b.ID + rescuedSuffix
	case b.Merged:
		return b.ID + mergedSuffix
	case b.Left:
		return b.ID + fmt.Sprintf(leftSuffix, b.leftWith)
	case b.Before != 0:
		return fmt.Sprintf("%s.before-%d", b.ID, b.Before)
	}
	return ""
}

func (b *Backup) dataName() string { return b.ID + destination.ExportSuffix }

func (b *Backup) receiptName() string {
	kind := kindScheduled
	if b.Requested {
		kind = kindRequested
	}
	return fmt.Sprintf("%s.%s-%d-%s.sha256", b.ID, kind, b.Objects, b.incarnation)
}

// Destination is a place for backups.
type Destination struct {
	destination.Destination
	// SettingName is the name of the setting that configures the destination, such as backup.s3. Messages use it for
	// users who may not see the destination's address.
	SettingName string
	// Directory is the destination's path if it is a directory, and empty otherwise.
	Directory string
	// silence holds the results of probing the destination. It is nil unless EnableProbes has set it.
	silence *silence
}

func (d Destination) in(folder string) destination.Destination {
	return d.Folder(path.Join(rootFolder, folder))
}

// walk returns the files in a folder and below it.
func (d Destination) walk(ctx context.Context, folder string) ([]destination.File, error) {
	if err := d.probe(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return d.in(folder).Walk(ctx)
}

// scanCluster returns the backups of the deployment key that hold a cluster's objects, or all of its backups if cluster
// is "".
func (d Destination) scanCluster(ctx context.Context, key, cluster string) (all []Backup, _ error) {
	if cluster == "" {
		all, _, err := d.scan(ctx, key)
		return all, err
	}
	if err := d.probe(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	owners, err := d.in(key).Folders(ctx)
	for _, owner := range owners {
		for _, folder := range []string{cluster, sharedFolder} {
			found, _, err := d.scan(ctx, path.Join(key, owner, folder))
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	return all, err
}

// scan returns the backups in a folder and below it, the oldest first. leftovers are the files that an
// interrupted backup or removal has left there more than a day ago, unless they are pinned.
func (d Destination) scan(ctx context.Context, folder string) (found []Backup, leftovers []string, _ error) {
	files, err := d.walk(ctx, folder)
	if err != nil {
		return nil, nil, err
	}
	type group struct {
		Backup
		hasData bool
		names   []string
	}
	groups := map[string]*group{}
	for _, f := range files {
		m := filePattern.FindStringSubmatch(path.Join(folder, f.Name))
		if m == nil {
			continue
		}
		dir, project, cluster, id, suffix := m[1], m[2], m[3], m[4], m[6]
		g := groups[dir+id]
		if g == nil {
			g = &group{Backup: Backup{Owner: path.Base(path.Dir(dir)), folder: dir, destinations: []Destination{d}}}
			g.ID, g.Project, g.Cluster = id, project, strings.TrimPrefix(cluster, sharedFolder)
			if g.CreatedAt, err = time.Parse(idTime, m[5]); err != nil {
				continue
			}
			g.ahead, groups[dir+id] = time.Until(g.CreatedAt) > clockSkew, g
		}
		switch receipt := receiptPattern.FindStringSubmatch(suffix); {
		case receipt != nil:
			g.Requested, g.incarnation, g.Damaged = receipt[1] == kindRequested, receipt[3], g.Damaged || f.Size == 0
			g.Objects, _ = strconv.Atoi(receipt[2]) // the pattern admits only numbers
		case suffix == destination.ExportSuffix:
			g.hasData, g.Size, g.Damaged = true, f.Size, g.Damaged || f.Size == 0
		case !strings.HasSuffix(suffix, destination.PartialSuffix) && !g.readMark(suffix):
			continue // a person has put it there
		}
		g.names = append(g.names, f.Name)
	}
	for _, g := range groups {
		if g.hasData && g.incarnation != "" {
			g.readLoss()
			found = append(found, g.Backup)
		} else if !g.Pinned && time.Since(g.CreatedAt) > 24*time.Hour {
			leftovers = append(leftovers, g.names...)
		}
	}
	slices.SortFunc(found, oldestFirst)
	return found, leftovers, nil
}

// readMark records in b what the suffix of a marker file says about the backup. It returns false if the suffix is not a
// known marker.
func (b *Backup) readMark(suffix string) bool {
	var revision uint64
	var created int64
	var count int
	switch {
	case suffix == damagedSuffix:
		b.Damaged, b.marked = true, true
	case suffix == pinSuffix:
		b.Pinned = true
	case suffix == replacedSuffix:
		b.Replaced = true
	case suffix == rescuedSuffix:
		b.Rescued = true
	case suffix == mergedSuffix:
		b.Merged = true
	case suffix == positionSuffix, suffix == firstSuffix, suffix == lostSuffix, suffix == conflictsSuffix, suffix == closedSuffix,
		strings.HasPrefix(suffix, volumeSuffix), scans(suffix, gapSuffix, new(int64), new(int64)):
		b.marks = append(b.marks, b.ID+suffix)
	case model.BackupBefore(suffix[1:]) != 0:
		b.Before = model.BackupBefore(suffix[1:])
	case strings.HasPrefix(suffix, rejectedSuffix):
		b.rejected, b.marks = suffix[len(rejectedSuffix):], append(b.marks, b.ID+suffix)
	case scans(suffix, publishedSuffix, &count):
		b.Published, b.marks = count, append(b.marks, b.ID+suffix)
	case scans(suffix, leftSuffix, &revision):
		b.Left, b.leftWith = true, revision
	case scans(suffix, returnedSuffix, &revision, &created):
		b.Before, b.returnedTo, b.marks = revision, created, append(b.marks, b.ID+suffix)
	default:
		return false
	}
	return true
}

// oldestFirst compares backups by age, oldest first. The status, lists, retention and restores all use this order. The
// true age of a backup that is dated in the future is unknown, so it counts as older than all others.
func oldestFirst(a, b Backup) int {
	switch {
	case a.ahead == b.ahead:
		return strings.Compare(a.ID, b.ID)
	case a.ahead:
		return -1
	}
	return 1
}

// failure turns an error of this destination into one that the users of a deployment may see. The message names only
// the innermost cause, because the wrapping errors contain paths and addresses. The Err field keeps the full error.
func (d Destination) failure(err error) error {
	cause := err
	for inner := err; inner != nil; {
		cause, inner = inner, errors.Unwrap(inner)
		if joined, is := cause.(interface{ Unwrap() []error }); is {
			inner = joined.Unwrap()[0]
		}
	}
	return &model.Error{Code: model.CodeUnavailable, Message: fmt.Sprintf("%s: %.300s", d.SettingName, strings.TrimSuffix(cause.Error(), ".")), Err: err}
}
