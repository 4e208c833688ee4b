package publications

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// file holds the objects of a publication (a named file of objects that is delivered to sites). They are sorted by
// collection, partition and id, which is the order in which a site reads them.
type file struct {
	collections []string
	lines       []line
	// isExport means that the user's file is an export of the same deployment.
	isExport bool
}

// line is one object of a file. As in an export, text omits the collection's name if the object is in the first
// collection.
type line struct {
	collection, id string
	partition      uint32
	text           []byte
}

func byAddress(a, b line) int {
	return cmp.Or(strings.Compare(a.collection, b.collection), cmp.Compare(a.partition, b.partition), strings.Compare(a.id, b.id))
}

func (f *file) lineOf(o model.Object) line {
	l := line{collection: o.Collection, partition: o.Partition, id: o.ID}
	if o.Collection == f.collections[0] {
		o.Collection = ""
	}
	l.text = append(o.AppendJSON(nil), '\n')
	return l
}

// find returns the index in f.lines of the object with the same collection, partition and id as o. isCommon reports
// whether the file has such an object.
func (f *file) find(o model.Object) (at int, isCommon bool) {
	return slices.BinarySearchFunc(f.lines, line{collection: o.Collection, partition: o.Partition, id: o.ID}, byAddress)
}

func (f *file) objectAt(at int) (o model.Object) {
	_ = o.UnmarshalJSON(f.lines[at].text) // we have encoded it
	o.Collection = f.lines[at].collection
	return o
}

// clear adds null entries to the object in f.lines[at]. It adds one for each name in entries that the object lacks, if
// isChosen accepts the value that entries has for that name.
func (f *file) clear(at int, entries map[string]model.ObjectValue, isChosen func(model.ObjectValue) bool) {
	o, isChanged := f.objectAt(at), false
	for name, value := range entries {
		if _, has := o.Entries[name]; has || !isChosen(value) {
			continue
		}
		if o.Entries == nil {
			o.Entries = map[string]model.ObjectValue{}
		}
		o.Entries[name], isChanged = model.ObjectValue{Data: []byte(null)}, true
	}
	if isChanged {
		f.lines[at] = f.lineOf(o)
	}
}

// readFile parses and validates a user's whole file. It takes the collections and partitions from the deployment's
// document, because all sites may be offline.
func readFile(text io.Reader, d *model.Deployment) (*file, error) {
	f, partitions := &file{collections: d.Collections()}, uint32(1)
	if d.ODGM != nil && d.ODGM.PartitionCount != nil {
		partitions = *d.ODGM.PartitionCount
	}
	var target []model.ObjectCollection
	for _, name := range f.collections {
		target = append(target, model.ObjectCollection{Name: name, Partitions: partitions})
	}
	checked, err := objects.CheckFileWith(text, target, func(o model.Object) error {
		switch {
		case o.Triggers != nil:
			return fmt.Errorf("the object %q has triggers, and a publication writes only entries; remove them", o.ID)
		case o.IsMarked():
			return fmt.Errorf(`the object %.200q has "exact_id" or "hidden", and only a restore can write such objects`, o.ID)
		case o.Size() > objects.MaxEntryBytes:
			return fmt.Errorf("the object %q has %d bytes, and a published one may have %d", o.ID, o.Size(), objects.MaxEntryBytes)
		case len(f.lines) == model.MaxPublicationObjects:
			return fmt.Errorf("the file has more than %d objects; split it into several publications", model.MaxPublicationObjects)
		}
		f.lines = append(f.lines, f.lineOf(o))
		return nil
	})
	if err == nil && len(f.lines) == 0 {
		err = model.Errorf(model.CodeInvalid, "the file has no objects")
	}
	f.isExport = checked.Header != nil && checked.Header.Deployment == d.Key
	slices.SortFunc(f.lines, byAddress)
	return f, err
}

// pack returns the file as a compressed export.
func (f *file) pack(key string) ([]byte, error) {
	var packed bytes.Buffer
	packing := gzip.NewWriter(&packed)
	export := objects.NewWriter(packing, key, f.collections)
	for _, l := range f.lines {
		_ = export.WriteLine(func(w io.Writer) error { // Finish returns the error
			_, err := w.Write(l.text)
			return err
		})
	}
	err := errors.Join(export.Finish(), packing.Close())
	return packed.Bytes(), err
}

// idsAt returns the ids of the objects at the given indexes, which a site has reported as skipped. f may be nil.
func (f *file) idsAt(places []int) (ids []string) {
	for _, place := range places[:min(len(places), maxSkippedIndexes)] {
		if f != nil && place >= 0 && place < len(f.lines) {
			ids = append(ids, f.lines[place].id)
		}
	}
	return ids
}
