package backup

import (
	"context"
	"hash/maphash"
	"io"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A publication is a file of objects that is delivered to sites. An entry of an object counts as published if the
// current file of one of the site's publications has the same object id and entry key. All other entries are the site's
// "own" entries. Only own entries can be lost, because published entries can be delivered again.

// objectSource iterates over objects, and calls visit for each. Every object has its Collection set.
type objectSource func(visit func(model.Object) error) error

func (a *Archive) objectsOf(ctx context.Context, b Backup) objectSource {
	return func(visit func(model.Object) error) error {
		return a.eachObject(ctx, b, func(*objects.Header) {}, visit)
	}
}

// entrySet is a set of object entries. It maps a hash of each entry's address (collection, partition, object id and
// key) to a hash of its value. A million entries take about 40 MB.
type entrySet map[uint64]uint64

var entrySeed = maphash.MakeSeed()

func placeOf(o model.Object, key string) uint64 {
	return maphash.Comparable(entrySeed, struct {
		changefeed.Address
		key string
	}{changefeed.AddressOf(o), key})
}

func hashOf(v model.ObjectValue) uint64 {
	return maphash.Bytes(entrySeed, v.Data) ^ maphash.Comparable(entrySeed, v.CRDTMap)
}

func (set entrySet) add(o model.Object) error {
	for key, value := range o.Entries {
		set[placeOf(o, key)] = hashOf(value)
	}
	return nil
}

// dropEqual removes from the set each entry that o has with the same value.
func (set entrySet) dropEqual(o model.Object) error {
	for key, value := range o.Entries {
		if place := placeOf(o, key); set[place] == hashOf(value) {
			delete(set, place)
		}
	}
	return nil
}

// dropKeys removes from the set each entry that o has, whatever its value.
func (set entrySet) dropKeys(o model.Object) error {
	for key := range o.Entries {
		delete(set, placeOf(o, key))
	}
	return nil
}

// keysIn returns the sorted keys of those entries of an object that are in the set.
func (set entrySet) keysIn(o model.Object) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.Entries)), func(key string) bool {
		_, has := set[placeOf(o, key)]
		return !has
	})
}

// ownEntries returns the entries of a backup that do not come from a publication. It leaves out the shards that the
// site's unit no longer has, because a shard is removed only when a user allows it with --lose-objects.
func (a *Archive) ownEntries(ctx context.Context, s *Subject, b Backup) (entrySet, error) {
	own, volume := entrySet{}, s.unitIn(b.Cluster).Volume
	err := a.objectsOf(ctx, b)(func(o model.Object) error {
		if volume != nil && (o.Partition >= volume.Partitions || !slices.Contains(volume.Collections, o.Collection)) {
			return nil
		}
		return own.add(o)
	})
	if err != nil {
		return nil, err
	}
	published, err := a.publicationsAt(ctx, s.Key, b.Cluster)
	for i := 0; i < len(published) && len(own) > 0; i++ {
		unread := a.ReadPublicationFile(ctx, s.Key, &published[i], func(export io.Reader) error {
			return readExport(export, func(*objects.Header) {}, own.dropKeys)
		})
		if unread != nil {
			a.Logger.Warn("the entries of a publication count as a site's own", "deployment", s.Key, "err", unread)
		}
	}
	return own, err
}

// publicationsAt returns the publications that a cluster shall have.
func (a *Archive) publicationsAt(ctx context.Context, key, cluster string) (wanted []storage.Publication, _ error) {
	if a.PublicationsFor == nil {
		return nil, nil
	}
	_, err := a.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		names, _, err := a.PublicationsFor(r, key, cluster)
		if err != nil {
			return err
		}
		record, err := storage.ReadPublications(r, key)
		wanted = slices.DeleteFunc(record.All, func(p storage.Publication) bool { return !slices.Contains(names, p.Name) })
		return err
	})
	return wanted, err
}

// lacking returns the entries of backup b that the objects in later lack or have with different values. It ignores
// entries that come from a publication.
func (a *Archive) lacking(ctx context.Context, s *Subject, b Backup, later objectSource) (entrySet, error) {
	own, err := a.ownEntries(ctx, s, b)
	if len(own) == 0 || err != nil {
		return nil, err
	}
	return own, later(own.dropEqual)
}
