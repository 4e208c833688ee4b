package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model"
)

// A .conflicts file is stored next to a backup whose entries could not all be recovered after a data loss. It lists at
// most maxExamples of those entries, and at most maxExampleBytes of each value.
const maxExamples, maxExampleBytes = 100, 200

// LossComparison compares a site's data losses (pinned backups with entries that the site has lost) with a fresh backup
// of the site, to find out what must be recovered.
type LossComparison struct {
	*Subject
	// Current is the fresh backup of the site. Losses lists the data losses that are still open after that backup,
	// newest first.
	Current Backup
	Losses  []Backup
	archive *Archive
}

// BackUpForRecovery backs up a cluster, and returns the comparison of that backup with the cluster's open data losses.
// Creating the backup closes the losses whose entries are back at the site. No older backup is pruned.
func (a *Archive) BackUpForRecovery(ctx context.Context, key, cluster string, export func(*Subject) ExportFunc) (*LossComparison, error) {
	s, err := a.subject(ctx, key)
	if err != nil || s.Key == "" {
		return nil, cmp.Or(err, error(model.Errorf(model.CodeNotFound, "the deployment was deleted")))
	}
	b, _, err := a.backUp(ctx, s.keepingAll(), model.ObjectBackup{Cluster: cluster, Requested: true}, a.Destinations, export(&s))
	if len(b.destinations) == 0 {
		return nil, err
	}
	a.recordEvent(ctx, key, cluster, model.EventNormal, model.ReasonObjectsBackedUp, fmt.Sprintf("backup %s with %s was made for a recovery", b.ID, model.Counted(b.Objects, "object")))
	losses, err := a.OpenLosses(ctx, key, s.Owner, cluster)
	return &LossComparison{Subject: &s, Current: b, Losses: losses, archive: a}, err
}

// OpenLosses returns the backups that are marked as open data losses for a deployment, project and cluster, newest
// first. It ignores a failing destination if another one lists backups.
func (a *Archive) OpenLosses(ctx context.Context, key, owner, cluster string) ([]Backup, error) {
	all, err := a.List(ctx, key, cluster)
	if len(all) == 0 {
		return nil, err
	}
	return slices.DeleteFunc(all, func(b Backup) bool { return !b.IsOpenLoss() || b.Owner != owner }), nil
}

// HasUnpublishedEntries reports whether the site has entries that do not come from a publication (a file of objects
// that is delivered to sites).
func (s *LossComparison) HasUnpublishedEntries(ctx context.Context) (bool, error) {
	own, err := s.archive.ownEntries(ctx, s.Subject, s.Current)
	return len(own) > 0, err
}

// EachMissing calls visit for each object of the backup loss that has entries which the site lacks. The object contains
// only those entries. Entries that come from a publication are ignored.
func (s *LossComparison) EachMissing(ctx context.Context, loss Backup, visit func(model.Object) error) error {
	missing, err := s.archive.ownEntries(ctx, s.Subject, loss)
	if err == nil {
		err = s.archive.objectsOf(ctx, s.Current)(missing.dropKeys)
	}
	if err != nil || len(missing) == 0 {
		return err
	}
	return s.archive.objectsOf(ctx, loss)(func(o model.Object) error {
		entries := map[string]model.ObjectValue{}
		for _, key := range missing.keysIn(o) {
			entries[key] = o.Entries[key]
		}
		if len(entries) == 0 {
			return nil
		}
		o.Entries = entries
		return visit(o)
	})
}

// NewestAfter returns the newest intact backup that a loss's site has had since, or the zero value. all is in the order
// of List.
func NewestAfter(all []Backup, loss Backup) Backup {
	for _, b := range all {
		if b.folder == loss.folder && b.ID > loss.ID && !b.isAside() && !b.Damaged {
			return b
		}
	}
	return Backup{}
}

// LackingObjects counts the objects of a loss with entries that the backup newest lacks or has with other values, and
// names the first of them. newest may be the zero value. Nothing is stored.
func (a *Archive) LackingObjects(ctx context.Context, key string, loss, newest Backup) (count int, ids []string, _ error) {
	s, err := a.subject(ctx, key)
	if err != nil {
		return 0, nil, err
	}
	present := objectSource(func(func(model.Object) error) error { return nil })
	if newest.ID != "" {
		present = a.objectsOf(ctx, newest)
	}
	lacking, err := a.lacking(ctx, &s, loss, present)
	if err != nil {
		return 0, nil, err
	}
	err = a.objectsOf(ctx, loss)(func(o model.Object) error {
		if len(lacking.keysIn(o)) == 0 {
			return nil
		}
		count++
		if len(ids) < maxExamples {
			ids = append(ids, o.ID)
		}
		return nil
	})
	return count, ids, err
}

// conflictsFile is the content of the file with conflictsSuffix.
type conflictsFile struct {
	Count    int              `json:"count"`
	Examples []model.Conflict `json:"examples"`
}

// SaveConflicts counts the entries of the backup loss, other than published ones, that the site lacks or has with
// different values. It stores the count and some examples in a .conflicts file next to the backup, and returns the
// count.
func (s *LossComparison) SaveConflicts(ctx context.Context, loss Backup) (int, error) {
	present := s.archive.objectsOf(ctx, s.Current)
	lacking, err := s.archive.lacking(ctx, s.Subject, loss, present)
	if err != nil {
		return 0, err
	}
	file, indexOf := conflictsFile{Count: len(lacking)}, map[uint64]int{}
	err = s.archive.objectsOf(ctx, loss)(func(o model.Object) error {
		keys := lacking.keysIn(o)
		for _, key := range keys[:min(len(keys), maxExamples-len(file.Examples))] {
			indexOf[placeOf(o, key)] = len(file.Examples)
			file.Examples = append(file.Examples, model.Conflict{Collection: o.Collection, Partition: o.Partition, ID: o.ID, Key: key, Lost: sample(o.Entries[key])})
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	err = present(func(o model.Object) error {
		for key, value := range o.Entries {
			if at, isExample := indexOf[placeOf(o, key)]; isExample {
				file.Examples[at].Present = new(sample(value))
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	text, _ := json.Marshal(file) // it always encodes
	return file.Count, s.archive.noteAtAny(ctx, loss, string(text)+"\n", conflictsSuffix)
}

// sample formats a value for display: shortened text, or only the size of binary data.
func sample(v model.ObjectValue) string {
	switch {
	case v.CRDTMap || !utf8.Valid(v.Data):
		return fmt.Sprintf("(%d bytes)", len(v.Data))
	case len(v.Data) > maxExampleBytes:
		return strings.ToValidUTF8(string(v.Data[:maxExampleBytes]), "") + "…"
	}
	return string(v.Data)
}

// ReadConflicts fills in b.Loss.Conflicts and b.Loss.Examples, if b is an open data loss for which a recovery has
// stored a .conflicts file.
func (a *Archive) ReadConflicts(ctx context.Context, b *Backup) {
	if !b.IsOpenLoss() || !b.has(conflictsSuffix) {
		return
	}
	for _, d := range b.destinations {
		var file conflictsFile
		if read(ctx, d.in(b.folder), b.ID+conflictsSuffix, func(r io.Reader) error { return json.NewDecoder(r).Decode(&file) }) == nil {
			b.Loss.Conflicts, b.Loss.Examples = file.Count, file.Examples
			return
		}
	}
}
