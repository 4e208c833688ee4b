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

// The file of conflicts has up to mostExamples, and mostExampleBytes of each value.
const mostExamples, mostExampleBytes = 100, 200

// Survey compares the losses of a site with a backup that has just been made there.
type Survey struct {
	*Subject
	// Present is that backup. Losses are the open ones that it has not closed, the newest first.
	Present Backup
	Losses  []Backup
	archive *Archive
}

// Survey backs up a cluster, which closes the losses that are mended. It removes no older backup.
func (a *Archive) Survey(ctx context.Context, key, cluster string, export func(*Subject) Export) (*Survey, error) {
	s, err := a.subject(ctx, key)
	if err != nil || s.Key == "" {
		return nil, cmp.Or(err, error(model.Errorf(model.CodeNotFound, "the deployment was deleted")))
	}
	b, _, err := a.backUp(ctx, s.keepingAll(), model.ObjectBackup{Cluster: cluster, Requested: true}, a.Destinations, export(&s))
	if len(b.destinations) == 0 {
		return nil, err
	}
	a.tell(ctx, key, cluster, model.EventNormal, model.ReasonObjectsBackedUp, fmt.Sprintf("backup %s with %s was made for a mend", b.ID, model.Counted(b.Objects, "object")))
	losses, err := a.OpenLosses(ctx, key, s.Owner, cluster)
	return &Survey{Subject: &s, Present: b, Losses: losses, archive: a}, err
}

// OpenLosses returns those that a project has in a cluster, the newest first. One destination is enough.
func (a *Archive) OpenLosses(ctx context.Context, key, owner, cluster string) ([]Backup, error) {
	all, err := a.List(ctx, key, cluster)
	if len(all) == 0 {
		return nil, err
	}
	return slices.DeleteFunc(all, func(b Backup) bool { return !b.IsOpenLoss() || b.Owner != owner }), nil
}

// HasOwnEntries reports whether the site has entries that no publication has brought.
func (s *Survey) HasOwnEntries(ctx context.Context) (bool, error) {
	own, err := s.archive.ownEntries(ctx, s.Subject, s.Present)
	return len(own) > 0, err
}

// EachMissing passes the objects of a loss to visit, each with only those own entries that the site lacks.
func (s *Survey) EachMissing(ctx context.Context, loss Backup, visit func(model.Object) error) error {
	missing, err := s.archive.ownEntries(ctx, s.Subject, loss)
	if err == nil {
		err = s.archive.objectsOf(ctx, s.Present)(missing.dropKeys)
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

// conflictsFile is the content of the file with conflictsSuffix.
type conflictsFile struct {
	Count    int              `json:"count"`
	Examples []model.Conflict `json:"examples"`
}

// NoteConflicts stores beside a loss which of its own entries the site lacks, or has with other values. It returns
// their number.
func (s *Survey) NoteConflicts(ctx context.Context, loss Backup) (int, error) {
	present := s.archive.objectsOf(ctx, s.Present)
	lacking, err := s.archive.lacking(ctx, s.Subject, loss, present)
	if err != nil {
		return 0, err
	}
	file, indexOf := conflictsFile{Count: len(lacking)}, map[uint64]int{}
	err = s.archive.objectsOf(ctx, loss)(func(o model.Object) error {
		keys := lacking.keysIn(o)
		for _, key := range keys[:min(len(keys), mostExamples-len(file.Examples))] {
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

// sample returns a value for people to compare.
func sample(v model.ObjectValue) string {
	switch {
	case v.CRDTMap || !utf8.Valid(v.Data):
		return fmt.Sprintf("(%d bytes)", len(v.Data))
	case len(v.Data) > mostExampleBytes:
		return strings.ToValidUTF8(string(v.Data[:mostExampleBytes]), "") + "…"
	}
	return string(v.Data)
}

// ReadConflicts fills in the conflicts of an open loss, if a mend has noted some and a destination has that file.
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
