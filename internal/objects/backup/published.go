package backup

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// placeOfPublished returns the folder and the name of a publication's file. The folder is beside rootFolder, because
// admins remove backups by hand. The names sort from old to new.
func placeOfPublished(key string, p *storage.Publication) (folder, name string) {
	return path.Join("..", "publications", key, p.Name), fmt.Sprintf("%016d-%s%s", p.Stamp, p.Sum, destination.ExportSuffix)
}

// PutPublished stores the compressed file of a publication, and reads it back. One destination is enough, and warn is
// told if the other one fails.
func (a *Archive) PutPublished(ctx context.Context, key string, p *storage.Publication, packed []byte, warn func(string)) error {
	folder, name := placeOfPublished(key, p)
	failed, isStored := a.Configured(), false
	for _, d := range a.Destinations {
		err := a.put(ctx, d, folder, name, int64(len(packed)), bytes.NewReader(packed))
		if err == nil {
			err = verify(ctx, d.in(folder), name, p.Sum, io.Discard)
		}
		if isStored = isStored || err == nil; err != nil {
			a.Logger.Warn("cannot store the file of a publication", "destination", d.in(folder).String(), "err", err)
			failed = d.failure(err)
		}
	}
	if !isStored { // with the code unavailable, a client would send the file again and again
		return model.Errorf(model.CodeFailedPrecondition, "the file cannot be stored, so nothing was published: %s", MessageOf(failed))
	}
	if failed != nil {
		warn("one destination lacks the file: " + MessageOf(failed))
	}
	return nil
}

// HasLostPublished reports whether all destinations answer, and have neither a publication's file nor a later one.
func (a *Archive) HasLostPublished(ctx context.Context, key string, p *storage.Publication) bool {
	folder, name := placeOfPublished(key, p)
	for _, d := range a.Destinations {
		files, err := d.walk(ctx, folder)
		if err != nil {
			return false
		}
		for _, f := range files {
			if f.Name >= name {
				return false
			}
		}
	}
	return true
}

// ReadPublished calls use with the export in a publication's file, once a copy of all of it has passed its checksum.
func (a *Archive) ReadPublished(ctx context.Context, key string, p *storage.Publication, use func(export io.Reader) error) error {
	folder, name := placeOfPublished(key, p)
	failed := a.Configured()
	for _, d := range a.Destinations {
		if err := d.probe(ctx); err != nil {
			failed = d.failure(err)
			continue
		}
		copied, err := a.spool(func(w io.Writer) error { return verify(ctx, d.in(folder), name, p.Sum, w) })
		if err == nil {
			return copied.consume(use)
		}
		copied.close()
		failed = d.failure(err)
	}
	return model.Errorf(model.CodeConflict, "the file of publication %s cannot be read (%s); check that all nodes share that destination, or publish the file again", p.Name, MessageOf(failed))
}

// consume passes the export to use, and closes the file.
func (s spooled) consume(use func(export io.Reader) error) error {
	defer s.close()
	return s.unpack(use)
}

// objects implements objectSource.
func (s spooled) objects(visit func(model.Object) error) error {
	return s.unpack(func(export io.Reader) error { return readExport(export, func(*objects.Header) {}, visit) })
}

func (s spooled) unpack(use func(export io.Reader) error) error {
	export, err := gzip.NewReader(io.NewSectionReader(s.file, 0, s.size))
	if err != nil {
		return err
	}
	return use(export)
}

// NewestPublished returns p with the newest file that a destination has. Perhaps that one was never published.
func (a *Archive) NewestPublished(ctx context.Context, key string, p *storage.Publication) *storage.Publication {
	folder, _ := placeOfPublished(key, p)
	for _, d := range a.Destinations {
		files, _ := d.walk(ctx, folder) // the read that follows reports a failure
		for _, f := range files {
			var v storage.PublishedVersion
			if scans(f.Name, "%16d-%64s"+destination.ExportSuffix, &v.Stamp, &v.Sum) && v.Stamp > p.Stamp {
				p = p.At(v)
			}
		}
	}
	return p
}

// PrunePublished removes the files of a publication that are older than a stamp, except those in the history of p, which may be nil.
func (a *Archive) PrunePublished(ctx context.Context, key, name string, stamp int64, p *storage.Publication) {
	folder, bound := placeOfPublished(key, &storage.Publication{Publication: model.Publication{Name: name}, Stamp: stamp})
	isKept := map[string]bool{}
	for i := 0; p != nil && i < len(p.Versions); i++ {
		_, file := placeOfPublished(key, p.At(p.Versions[i]))
		isKept[file] = true
	}
	for _, d := range a.Destinations {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		files, err := d.walk(ctx, folder)
		for _, f := range files {
			if f.Name < bound && !isKept[f.Name] {
				err = cmp.Or(err, d.in(folder).Remove(ctx, f.Name))
			}
		}
		cancel()
		if err != nil {
			a.Logger.Warn("old files of a publication were not removed", "destination", d.in(folder).String(), "err", err)
		}
	}
}

// countPublished returns model.ObjectBackup.Published.
func (a *Archive) countPublished(ctx context.Context, key, cluster string) (count int, err error) {
	if a.Published != nil {
		_, err = a.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
			_, count, err = a.Published(r, key, cluster)
			return err
		})
	}
	return count, err
}

// PinIfEmptied pins what a backup of a volume would pin now. It precedes the first delivery to that volume, whose
// objects could hide a lost disk. It calls count only if the cluster has backups. One destination is enough.
func (a *Archive) PinIfEmptied(ctx context.Context, s *Subject, cluster string, count func() (int, error)) (failed error) {
	var pinned []Backup
	var now Backup
	isDone := false
	for _, d := range a.Destinations {
		earlier, _, err := d.scan(ctx, s.folderOf(cluster))
		if earlier = slices.DeleteFunc(earlier, Backup.isAside); len(earlier) > 0 {
			if now.Objects, err = count(); err != nil {
				return err
			}
			var here []Backup
			here, err = a.pin(ctx, d, toPin(earlier, now))
			pinned = append(pinned, here...)
		}
		if isDone = isDone || err == nil; err != nil {
			failed = d.failure(err)
		}
	}
	if len(pinned) > 0 {
		last := pinned[len(pinned)-1]
		a.tell(ctx, s.Key, cluster, model.EventWarning, model.ReasonObjectBackupPinned, fmt.Sprintf(
			"the volume%s has only %s, so backup %s (%s) will be kept until an admin removes the pin",
			ofCluster(cluster), model.Counted(now.Objects, "object"), last.ID, model.Counted(last.Objects, "object")))
	}
	if isDone {
		return nil
	}
	return failed
}
