package objects

import (
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"sync/atomic"

	"github.com/oprc/oprc-pm/model"
)

// FileSummary is what CheckFile has learned about a file.
type FileSummary struct {
	// Count is the number of objects in the file.
	Count int
	// Collections maps each collection name that the file's objects use, including the empty name, to the name of the
	// target deployment's collection.
	Collections map[string]string
	// Header is nil unless the file is an export.
	Header *Header
}

// CheckFile validates a whole file before it is imported into a deployment. target lists that deployment's collections.
// CheckFile rejects everything that Reader rejects, an object for which the deployment has no collection or partition,
// and two objects with the same collection, partition and id.
func CheckFile(file io.Reader, target []model.ObjectCollection) (FileSummary, error) {
	return CheckFileWith(file, target, func(model.Object) error { return nil })
}

// CheckFileWith is like CheckFile, but also calls check for each object. The object's Collection is already translated
// to the name in target.
func CheckFileWith(file io.Reader, target []model.ObjectCollection, check func(model.Object) error) (FileSummary, error) {
	r, names := NewReader(file), map[string]string{}
	// Duplicates are found by hashes, which take less memory than ids. In a file of a million objects, a false
	// collision happens once in 30 million runs, and the next run uses a different seed.
	seed, seen := maphash.MakeSeed(), map[uint64]place{}
	type address struct {
		collection int
		partition  uint32
		id         string
	}
	for {
		o, err := r.Next()
		if errors.Is(err, io.EOF) {
			return FileSummary{Count: r.count, Collections: names, Header: r.header}, nil
		}
		if err != nil {
			return FileSummary{}, err
		}
		i, err := targetOf(o.Collection, r.header, target)
		if err != nil {
			return FileSummary{}, r.at.errorf("%v", err)
		}
		if c := target[i]; o.Partition >= c.Partitions {
			return FileSummary{}, r.at.errorf("the object %q is in partition %d, but the collection %s has only %s, counted from 0; raise odgm.partition_count, or change the partition in the file",
				o.ID, o.Partition, c.Name, model.Counted(int(c.Partitions), "partition"))
		}
		hash := maphash.Comparable(seed, address{i, o.Partition, o.ID})
		if first, twice := seen[hash]; twice {
			return FileSummary{}, r.at.errorf("the id %q is already on %s, in the same collection and partition; ids ignore case. Give each object an id of its own, or remove one", o.ID, first)
		}
		seen[hash], names[o.Collection] = r.at, target[i].Name
		o.Collection = target[i].Name
		if err := check(o); err != nil {
			return FileSummary{}, r.at.errorf("%v", err)
		}
	}
}

// targetOf returns the index in target of the collection that a line of the file names. If the file is an export and
// target has none of its collection names, the export's n-th collection maps to the n-th of target. Otherwise
// collections are matched by name.
func targetOf(name string, header *Header, target []model.ObjectCollection) (int, error) {
	index := func(name string) int {
		return slices.IndexFunc(target, func(c model.ObjectCollection) bool { return c.Name == name })
	}
	var exported []string
	if header != nil {
		exported = header.Collections
	}
	if name == "" && len(exported) > 0 {
		name = exported[0]
	}
	i, rule := index(name), ""
	switch nth := slices.Index(exported, name); {
	case name == "":
		i = 0
	case i >= 0, nth < 0:
	case slices.ContainsFunc(exported, func(name string) bool { return index(name) >= 0 }):
		rule = "; collections are paired by name, because it has another name of the export's first line"
	default:
		i, rule = nth, fmt.Sprintf("; collections with other names are paired in order, and this is number %d", nth+1)
	}
	if i >= 0 && i < len(target) {
		return i, nil
	}
	var has []string
	for _, c := range target {
		has = append(has, c.Name)
	}
	return 0, fmt.Errorf("the deployment has no collection for %.200q, only %s%s", name, model.NameList(has), rule)
}

// CheckExport reads an export that a node sends, to its end, and fails unless the export is complete. It keeps count up
// to date with the number of objects read so far. It calls marked for each object that an import could not write
// because of its id (see model.Object.IsMarked), and tooLarge for each entry that is too large to import. It parses
// only the lines of such marked objects, and lines of more than MaxEntryBytes.
func CheckExport(export io.Reader, count *atomic.Int64, marked func(id string), tooLarge func(id, key string, size int)) error {
	r := NewReader(export)
	for {
		o, err := r.next(MaxEntryBytes)
		switch {
		case errors.Is(err, io.EOF) && r.header == nil:
			return model.Errorf(model.CodeInvalid, "the first line of the export is missing")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		count.Store(int64(r.count))
		if o.IsMarked() {
			marked(o.ID)
		}
		for key, value := range o.Entries {
			if size := len(key) + len(value.Data); size > MaxEntryBytes {
				tooLarge(o.ID, key, size)
			}
		}
	}
}
