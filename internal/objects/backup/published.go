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

// placeOfPublished returns the folder and the file name of a publication (a file of objects that is delivered to a
// deployment's sites). The folder is outside rootFolder, so that admins who remove backups by hand don't remove
// publications too. The names sort from old to new.
func placeOfPublished(key string, p *storage.Publication) (folder, name string) {
	return path.Join("..", "publications", key, p.Name), fmt.Sprintf("%016d-%s%s", p.Stamp, p.Sum, destination.ExportSuffix)
}

// PutPublicationFile stores the compressed file of a publication, and reads it back. It succeeds if at least one
// destination stores the file, and then calls warn if another destination has failed.
func (a *Archive) PutPublicationFile(ctx context.Context, key string, p *storage.Publication, packed []byte, warn func(string)) error {
	folder, name := placeOfPublished(key, p)
	failed, isStored := a.CheckConfigured(), false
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
		return model.Errorf(model.CodeFailedPrecondition, "the file cannot be stored, so nothing was published: %s", ViewerMessage(failed))
	}
	if failed != nil {
		warn("one destination lacks the file: " + ViewerMessage(failed))
	}
	return nil
}

// IsPublicationFileLost reports whether all destinations respond, and none of them has the publication's file or a
// later version.
func (a *Archive) IsPublicationFileLost(ctx context.Context, key string, p *storage.Publication) bool {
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

// ReadPublicationFile downloads a publication's file, verifies its checksum, and then calls use with the uncompressed
// export.
func (a *Archive) ReadPublicationFile(ctx context.Context, key string, p *storage.Publication, use func(export io.Reader) error) error {
	folder, name := placeOfPublished(key, p)
	failed := a.CheckConfigured()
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
	return model.Errorf(model.CodeConflict, "the file of publication %s cannot be read (%s); check that all nodes share that destination, or publish the file again", p.Name, ViewerMessage(failed))
}

// consume passes the uncompressed export in the temporary file s to use, and closes the file.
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

// NewestPublicationFile returns p at the version of the newest file that any destination has. That file may come from
// an upload that was stored, but never became the publication's current version.
func (a *Archive) NewestPublicationFile(ctx context.Context, key string, p *storage.Publication) *storage.Publication {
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

// PrunePublicationFiles removes the files of a publication whose version stamp is lower than stamp, except the versions
// in p's history. p may be nil.
func (a *Archive) PrunePublicationFiles(ctx context.Context, key, name string, stamp int64, p *storage.Publication) {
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

// countPublished returns the number of objects that publications deliver to a cluster, for
// model.ObjectBackup.Published.
func (a *Archive) countPublished(ctx context.Context, key, cluster string) (count int, err error) {
	if a.PublicationsFor != nil {
		_, err = a.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
			_, count, err = a.PublicationsFor(r, key, cluster)
			return err
		})
	}
	return count, err
}

// PinIfEmptied pins a cluster's earlier backups, which protects them from removal, if its volume has lost most of their
// objects. Creating a new backup would do the same. Call it before the first delivery of a publication to a volume,
// because the delivered objects could hide that the disk was lost. count returns the volume's number of objects, and is
// called only if the cluster has backups. Success at one destination is enough.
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
		a.recordEvent(ctx, s.Key, cluster, model.EventWarning, model.ReasonObjectBackupPinned, fmt.Sprintf(
			"the volume%s has only %s, so backup %s (%s) will be kept until an admin removes the pin",
			ofCluster(cluster), model.Counted(now.Objects, "object"), last.ID, model.Counted(last.Objects, "object")))
	}
	if isDone {
		return nil
	}
	return failed
}
