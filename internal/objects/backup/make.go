package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ExportFunc writes a complete export to an output, and returns the number of objects.
type ExportFunc func(ctx context.Context, to objects.Output) (int, error)

// packingLevel is the gzip level of backups. It favors speed, because the leader compresses all objects of all sites
// each day.
const packingLevel = 2

func newPacker(to io.Writer) *gzip.Writer {
	packer, _ := gzip.NewWriterLevel(to, packingLevel) // the level is valid
	return packer
}

// storeTimeout limits a call to the store, or a removal after a failure.
const storeTimeout = 10 * time.Second

// BackUpOnRequest backs up one of s.Clusters now, to all destinations. warning reports objects that could not be read,
// and older backups that were pinned (protected from removal) because the new backup has far fewer objects or comes
// from an old disk.
func (a *Archive) BackUpOnRequest(ctx context.Context, s *Subject, cluster string, export ExportFunc) (_ model.ObjectBackup, warning string, _ error) {
	b, warning, err := a.backUp(ctx, s, model.ObjectBackup{Cluster: cluster, Requested: true}, a.Destinations, export)
	if len(b.destinations) > 0 {
		// This event also tells the leader that the new backup exists.
		a.recordEvent(ctx, s.Key, cluster, model.EventNormal, model.ReasonObjectsBackedUp, fmt.Sprintf("backup %s with %s was made on request", b.ID, model.Counted(b.Objects, "object")))
		if err != nil {
			err = model.Errorf(model.CodeUnavailable, "backup %s is only at %s; %s", b.ID, b.destinations[0].SettingName, ViewerMessage(err))
		}
	}
	return b.ObjectBackup, warning, err
}

// SaveReplaced backs up the objects that a restore has replaced, for the project that owned them. It succeeds if at
// least one destination stores the backup. heir is the id of a backup that should contain the replaced entries. If that
// backup lacks some, other than those that were published to the site and can be delivered again, the new backup is
// marked as a data loss. An empty heir means that a user has chosen to discard the replaced objects.
func (a *Archive) SaveReplaced(ctx context.Context, restore *storage.ObjectRestore, heir string, export ExportFunc) (model.ObjectBackup, error) {
	if err := a.CheckConfigured(); err != nil {
		return model.ObjectBackup{}, err
	}
	s := &Subject{Owner: restore.Owner, Units: []model.UnitStatus{{Cluster: restore.Cluster, UnitStorage: model.UnitStorage{Volume: &restore.Volume}}}}
	s.Key, s.Project, s.CreatedAt = restore.Deployment, restore.Project, &restore.Created
	b, _, err := a.backUp(ctx, s, model.ObjectBackup{Cluster: restore.Cluster, Requested: true, Replaced: true}, a.Destinations, export)
	if len(b.destinations) > 0 {
		err = a.decideReplaced(ctx, s, b, heir)
	}
	return b.ObjectBackup, err
}

// backUp exports the objects once, and stores the export at each destination in to. A failure at one destination does
// not affect the others. like is a template that gives the backup's cluster and kind.
func (a *Archive) backUp(ctx context.Context, s *Subject, like model.ObjectBackup, to []Destination, export ExportFunc) (Backup, string, error) {
	now := time.Now()
	b := Backup{Owner: s.Owner, incarnation: incarnationOf(&s.Deployment), folder: s.folderOf(like.Cluster), ObjectBackup: like}
	b.ID, b.CreatedAt, b.Project = a.ids.next(now), now.UTC().Truncate(time.Second), cmp.Or(s.Project, model.DefaultProject)
	if b.Left {
		b.leftWith = s.servedIn(b.Cluster)
	}
	return a.fill(ctx, s, b, to, export)
}

// fill does the work of backUp for a backup whose id and folder are already set.
func (a *Archive) fill(ctx context.Context, s *Subject, b Backup, to []Destination, export ExportFunc) (_ Backup, warning string, failed error) {
	var fellBack error
	var leftOut *objects.UnreadableObjectsError
	earlier := &base{archive: a, folder: b.folder}
	own, sum, err := a.pack(ctx, &b, export, objects.Output{
		FetchBase: earlier.fetch, Spool: a.Spool, OnFallback: func(why error) { fellBack = why }, OnUnreadable: func(left *objects.UnreadableObjectsError) { leftOut = left },
		OnPosition: func(at objects.Position) { b.position = at },
		OnVolumeID: func(id string) { b.marks = append(b.marks, b.ID+volumeMarkOf(id, s.unitIn(b.Cluster).Volume).suffix()) },
	})
	earlier.newest.close() // a destination on this disk may need its room
	defer func() { earlier.end(own, len(b.destinations) > 0, failed) }()
	if err != nil {
		return b, "", err
	}
	if b.Published, err = a.countPublished(ctx, s.Key, b.Cluster); err != nil {
		return b, "", err
	}
	if b.position.Epoch != "" {
		b.marks = append(b.marks, b.ID+positionSuffix)
	}
	var before []Backup
	if !b.Replaced && !b.Merged && s.unitIn(b.Cluster).Volume != nil {
		before, _ = a.List(ctx, s.Key, b.Cluster) // a destination that fails gets no backup either
	}
	// If the site's volume was replaced since its last backup, check whether data was lost. Do that before storing b,
	// because the check finds the old volume's last backup by taking the newest stored one.
	if err := a.decideFormer(ctx, s, b, before, own.objects); err != nil {
		return b, "", err
	}
	for _, d := range to {
		pinned, err := a.store(ctx, d, b, own.file, sum, s.wentBack(b.Cluster))
		if len(pinned) > 0 {
			warning = pinWarning(b, pinned)
		}
		if err != nil {
			a.Logger.Warn("cannot store a backup of objects", "destination", d.in(b.folder).String(), "err", err)
			failed = d.failure(err)
		} else {
			b.destinations = append(b.destinations, d)
		}
		// Prune even after a failed upload, so that lowering the number of kept backups frees space. A full destination
		// can't be recognized by its error, because each store reports that differently.
		if err := a.prune(ctx, d, s, b); err != nil {
			// Only log the failure, because some destinations allow no deletes, and expire files by their own rules.
			a.Logger.Warn("old backups of objects were not removed", "destination", d.in(b.folder).String(), "err", err)
		}
	}
	if len(b.destinations) > 0 && slices.ContainsFunc(before, func(old Backup) bool { return old.IsOpenLoss() }) {
		a.closeRecoveredLosses(ctx, s, b, own.objects)
	}
	if warning != "" {
		a.recordEvent(ctx, s.Key, b.Cluster, model.EventWarning, model.ReasonObjectBackupPinned, warning)
	}
	if fellBack != nil {
		text := fmt.Sprintf("backup %s%s was read through the data grid, which hides reused ids, and works only while the volume is small: %s; "+
			"if the platform is newer than the agent, upgrade the agent and run oprc-pm rollout restart", b.ID, ofCluster(b.Cluster), ViewerMessage(fellBack))
		a.recordEvent(ctx, s.Key, b.Cluster, model.EventWarning, model.ReasonFilesUnreadable, text)
		warning = cmp.Or(warning, text)
	}
	if leftOut != nil && len(b.destinations) > 0 {
		text := fmt.Sprintf("backup %s%s lacks %s that cannot be read", b.ID, ofCluster(b.Cluster), model.Counted(leftOut.Count, "object"))
		// The event must not contain object ids, because users with the viewer role can read it.
		a.recordEvent(ctx, s.Key, b.Cluster, model.EventWarning, model.ReasonObjectsLeftOut, text+"; oprc-pm objects backups --now gives the ids and the causes")
		warning = strings.TrimPrefix(warning+"; "+text+": "+leftOut.Names, "; ")
	}
	return b, warning, failed
}

// pack compresses an export into a temporary file, because S3 must know the size in advance. It sets the size and the
// object count of b, and returns the file's SHA-256. After an error, the file holds the part of the export that has
// arrived.
func (a *Archive) pack(ctx context.Context, b *Backup, export ExportFunc, to objects.Output) (_ spooled, sum string, _ error) {
	own, sum, err := a.spoolPacked("", func(packed io.Writer) (err error) {
		to.Writer = packed
		b.Objects, err = export(ctx, to)
		return err
	})
	b.Size = own.size
	return own, sum, err
}

// spoolPacked is like spool, but compresses the content with gzip, and puts name in the gzip header. It also returns
// the file's SHA-256.
func (a *Archive) spoolPacked(name string, write func(io.Writer) error) (_ spooled, sum string, _ error) {
	hash := sha256.New()
	own, err := a.spool(func(file io.Writer) error {
		packed := newPacker(io.MultiWriter(file, hash))
		packed.Name = name
		return cmp.Or(write(packed), packed.Close())
	})
	return own, hex.EncodeToString(hash.Sum(nil)), err
}

// note stores a small file next to a backup. The file's name is the backup's id followed by suffix.
func (a *Archive) note(ctx context.Context, d Destination, b Backup, suffix, text string) error {
	return a.put(ctx, d, b.folder, b.ID+suffix, int64(len(text)), strings.NewReader(text))
}

// keep writes marker files with the given suffixes next to a backup. They protect the backup from removal by the
// retention policy, or record its state, such as that it holds lost data.
func (a *Archive) keep(ctx context.Context, b Backup, suffixes ...string) error {
	return a.noteAtAny(ctx, b, "The name of this file says why retention keeps the backup.\n", suffixes...)
}

// noteAtAny writes a file with the given text for each suffix, in order, next to each copy of a backup. It succeeds if
// at least one destination stores all the files.
func (a *Archive) noteAtAny(ctx context.Context, b Backup, text string, suffixes ...string) (failed error) {
	isStored := false
	for _, d := range b.destinations {
		var err error
		for i := 0; err == nil && i < len(suffixes); i++ {
			err = a.note(ctx, d, b, suffixes[i], text)
		}
		if err != nil {
			failed = d.failure(err)
		}
		isStored = isStored || err == nil
	}
	if isStored {
		return nil
	}
	return failed
}

// store uploads a backup, reads it back, and writes its receipt, the checksum file that makes the backup visible. The
// pins and marker files are written before the receipt, so that a crash cannot leave a visible backup without them.
func (a *Archive) store(ctx context.Context, d Destination, b Backup, file io.ReaderAt, sum string, wentBack time.Time) (pinned []Backup, _ error) {
	if err := a.put(ctx, d, b.folder, b.dataName(), b.Size, file); err != nil {
		return nil, err
	}
	note := func(name, text string) error { return a.note(ctx, d, b, strings.TrimPrefix(name, b.ID), text) }
	var earlier []Backup
	err := verify(ctx, d.in(b.folder), b.dataName(), sum, io.Discard)
	if err == nil && !b.Replaced && !b.Merged {
		earlier, _, err = d.scan(ctx, b.folder)
	}
	earlier = slices.DeleteFunc(earlier, Backup.isAside)
	if err == nil {
		pinned, err = a.pin(ctx, d, append(toPin(earlier, b), lastBefore(earlier, wentBack)...))
	}
	if err == nil && b.Published > 0 {
		err = note(b.ID+fmt.Sprintf(publishedSuffix, b.Published), "The name of this file says how many objects were published to the cluster.\n")
	}
	if err == nil && b.position.Epoch != "" {
		text, _ := json.Marshal(b.position) // it always encodes
		err = note(b.ID+positionSuffix, string(text)+"\n")
	}
	if volume := b.volume(); err == nil && volume.id != "" {
		err = note(b.ID+volume.suffix(), "The name of this file says which volume had the objects.\n")
	}
	if err == nil && b.kindName() != "" {
		err = note(b.kindName(), "The name of this file says why the backup was made.\n")
	}
	if err == nil {
		err = note(b.receiptName(), sum+"  "+b.dataName()+"\n")
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		_ = d.in(b.folder).Remove(ctx, b.dataName()) // otherwise a later prune finds it
	}
	return pinned, err
}

// recordEvent records an event about a deployment.
func (a *Archive) recordEvent(ctx context.Context, key, cluster string, kind model.EventType, reason, message string) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	event := model.Event{At: time.Now().UTC(), Type: kind, Kind: model.EventAboutDeployment, Name: key, Cluster: cluster, Reason: reason, Message: message}
	if _, err := a.Store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{event}}}); err != nil {
		a.Logger.Warn("event was not recorded", "deployment", key, "reason", reason, "err", err)
	}
}
