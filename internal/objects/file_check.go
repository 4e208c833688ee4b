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

// Checked is what CheckFile has learned about a file.
type Checked struct {
	// Count is the number of its objects.
	Count int
	// Collections gives the target's name for the Collection of each object, also for the empty one.
	Collections map[string]string
	// Header is nil unless the file is an export.
	Header *Header
}

// CheckFile reads a whole file before an import into a deployment with the collections target. It
// refuses what Reader refuses, an object for which the target has no collection or partition, and
// two objects that would go to one address.
func CheckFile(file io.Reader, target []model.ObjectCollection) (Checked, error) {
	return CheckEach(file, target, func(model.Object) error { return nil })
}

// CheckEach is CheckFile with a further check, which gets each object with the target's name of its collection.
func CheckEach(file io.Reader, target []model.ObjectCollection, check func(model.Object) error) (Checked, error) {
	r, names := NewReader(file), map[string]string{}
	// Hashes take less memory than ids. Two of a million collide once in 30 million checks, and the
	// next check has another seed.
	seed, seen := maphash.MakeSeed(), map[uint64]place{}
	type address struct {
		collection int
		partition  uint32
		id         string
	}
	for {
		o, err := r.Next()
		if errors.Is(err, io.EOF) {
			return Checked{Count: r.count, Collections: names, Header: r.header}, nil
		}
		if err != nil {
			return Checked{}, err
		}
		i, err := targetOf(o.Collection, r.header, target)
		if err != nil {
			return Checked{}, r.at.errorf("%v", err)
		}
		if c := target[i]; o.Partition >= c.Partitions {
			return Checked{}, r.at.errorf("the object %q is in partition %d, but the collection %s has only %s, counted from 0; raise odgm.partition_count, or change the partition in the file",
				o.ID, o.Partition, c.Name, model.Counted(int(c.Partitions), "partition"))
		}
		hash := maphash.Comparable(seed, address{i, o.Partition, o.ID})
		if first, twice := seen[hash]; twice {
			return Checked{}, r.at.errorf("the id %q is already on %s, in the same collection and partition; ids ignore case. Give each object an id of its own, or remove one", o.ID, first)
		}
		seen[hash], names[o.Collection] = r.at, target[i].Name
		o.Collection = target[i].Name
		if err := check(o); err != nil {
			return Checked{}, r.at.errorf("%v", err)
		}
	}
}

// targetOf returns the index in target of the collection that a line names. The collections of an
// export are paired in order if the target has none of their names, and by name otherwise.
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

// CheckExport reads an export as a node sends it, to its end, and fails unless it is whole. It keeps
// count at the number of objects so far. It parses only marked lines and those of more than MaxEntryBytes. It
// calls marked for each object, and tooLarge for each entry, that an import could not write.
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
