package objectbackups

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/node/backups"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Export writes a whole export to w, and returns the number of its objects.
type Export func(ctx context.Context, w io.Writer) (int, error)

// storeTimeout limits a call to the store, or a removal after a failure.
const storeTimeout = 10 * time.Second

// Request backs up one of the subject's Clusters now, to all destinations. The warning tells of pinned backups.
func (a *Archive) Request(ctx context.Context, s *Subject, cluster string, export Export) (_ model.ObjectBackup, warning string, _ error) {
	b, warning, err := a.backUp(ctx, s, model.ObjectBackup{Cluster: cluster, Requested: true}, a.Destinations, export)
	if len(b.destinations) > 0 {
		// The leader learns of the backup by this event.
		a.tell(ctx, s.Key, cluster, model.EventNormal, model.ReasonObjectsBackedUp, fmt.Sprintf("backup %s with %s was made on request", b.ID, model.Counted(b.Objects, "object")))
		if err != nil {
			err = model.Errorf(model.CodeUnavailable, "backup %s is only at %s; %s", b.ID, b.destinations[0].Setting, MessageOf(err))
		}
	}
	return b.ObjectBackup, warning, err
}

// SaveReplaced backs up the objects that a restore has replaced, for the project that had them. One destination is enough.
func (a *Archive) SaveReplaced(ctx context.Context, restore *storage.ObjectRestore, export Export) (model.ObjectBackup, error) {
	if err := a.Configured(); err != nil {
		return model.ObjectBackup{}, err
	}
	s := &Subject{Owner: restore.Owner}
	s.Key, s.Project, s.CreatedAt = restore.Deployment, restore.Project, &restore.Created
	b, _, err := a.backUp(ctx, s, model.ObjectBackup{Cluster: restore.Cluster, Requested: true, Replaced: true}, a.Destinations, export)
	if len(b.destinations) > 0 {
		err = nil
	}
	return b.ObjectBackup, err
}

// backUp exports once, and stores the export at each destination. A failure at one does not affect the others. like
// has the cluster and the kind of the backup.
func (a *Archive) backUp(ctx context.Context, s *Subject, like model.ObjectBackup, to []Destination, export Export) (b Backup, warning string, failed error) {
	now := time.Now()
	b = Backup{Owner: s.Owner, life: lifeOf(&s.Deployment), folder: s.folderOf(like.Cluster), ObjectBackup: like}
	b.ID, b.CreatedAt, b.Project = newID(now), now.UTC().Truncate(time.Second), cmp.Or(s.Project, model.DefaultProject)
	if b.Left {
		b.leftWith = s.servedIn(b.Cluster)
	}
	file, sum, err := a.spool(ctx, &b, export)
	if err != nil {
		return b, "", err
	}
	defer func() { _ = file.Close() }() // its content is no longer needed
	for _, d := range to {
		pinned, err := a.store(ctx, d, b, file, sum)
		if len(pinned) > 0 {
			warning = pinWarning(b, pinned)
		}
		if err != nil {
			a.Logger.Warn("cannot store a backup of objects", "destination", d.in(b.folder).String(), "err", err)
			failed = d.failure(err)
			if !errors.Is(err, errNoRoom) {
				continue // a full disk is pruned, so that a lower keep makes room
			}
		} else {
			b.destinations = append(b.destinations, d)
		}
		if err := a.prune(ctx, d, s, b); err != nil {
			// Some stores allow no deletes, and expire files by their own rules.
			a.Logger.Warn("old backups of objects were not removed", "destination", d.in(b.folder).String(), "err", err)
		}
	}
	if warning != "" {
		a.tell(ctx, s.Key, b.Cluster, model.EventWarning, model.ReasonObjectBackupPinned, warning)
	}
	return b, warning, failed
}

// spool compresses an export into a file without a name, because S3 must know the size in advance. It fills in the
// size and the count of b, and returns the file's SHA-256.
func (a *Archive) spool(ctx context.Context, b *Backup, export Export) (_ *os.File, sum string, _ error) {
	dir, err := a.TempDir()
	if err != nil {
		return nil, "", err
	}
	file, err := backups.NamelessFile(dir)
	if err != nil {
		return nil, "", err
	}
	hash := sha256.New()
	buffered := bufio.NewWriterSize(io.MultiWriter(a.withinRoom(dir, file), hash), 64<<10)
	packed, _ := gzip.NewWriterLevel(buffered, gzip.BestSpeed) // the level is valid
	if b.Objects, err = export(ctx, packed); err == nil {
		err = cmp.Or(packed.Close(), buffered.Flush())
	}
	if err == nil {
		b.Size, err = file.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		return nil, "", errors.Join(err, file.Close())
	}
	return file, hex.EncodeToString(hash.Sum(nil)), nil
}

// store uploads a backup, reads it back, and writes its receipt. The pins and marks precede the receipt, so that no
// crash leaves a backup without them.
func (a *Archive) store(ctx context.Context, d Destination, b Backup, file io.ReaderAt, sum string) (pinned []Backup, _ error) {
	if err := a.put(ctx, d, b.folder, b.dataName(), b.Size, io.NewSectionReader(file, 0, b.Size)); err != nil {
		return nil, err
	}
	note := func(name, text string) error {
		return a.put(ctx, d, b.folder, name, int64(len(text)), strings.NewReader(text))
	}
	var earlier []Backup
	err := verify(ctx, d.in(b.folder), b.dataName(), sum)
	if err == nil && !b.Replaced {
		earlier, _, err = d.scan(ctx, b.folder)
	}
	for _, old := range toPin(slices.DeleteFunc(earlier, func(old Backup) bool { return old.Damaged || old.Replaced }), b.Objects) {
		if err = note(old.ID+pinSuffix, "Retention keeps this backup until you remove this file.\n"); err != nil {
			break
		}
		pinned = append(pinned, old)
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

// tell records an event about a deployment.
func (a *Archive) tell(ctx context.Context, key, cluster string, kind model.EventType, reason, message string) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	event := model.Event{At: time.Now().UTC(), Type: kind, Kind: model.EventAboutDeployment, Name: key, Cluster: cluster, Reason: reason, Message: message}
	if _, err := a.Store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{event}}}); err != nil {
		a.Logger.Warn("event was not recorded", "deployment", key, "reason", reason, "err", err)
	}
}
