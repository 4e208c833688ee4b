package platform

import (
	"cmp"
	"fmt"
	"strings"
)

// folder is what one shard has written to a volume.
type folder struct {
	collection string
	objects    map[address]object
	locked     bool
	// spool holds objects that a restore has stored beside the shard, until an init container adds them to the shard.
	// Platform.Save omits it, so a restart of the simulator loses them, as a power cut would before they were synced to
	// disk.
	spool []Record
}

// openDisk reads the shards of a starting data grid from its volume. If another data grid has
// locked a shard's folder, the shard never opens.
func (c *Cluster) openDisk(s *gridCollection) {
	p, path := s.pod, cmp.Or(s.Options["storage_path"], "/data/odgm/default")
	mounts := p.set.spec.Containers[0].VolumeMounts
	if p.old || p.claim == nil || s.Options["storage_backend"] != "fjall" || len(mounts) == 0 || !strings.HasPrefix(path+"/", mounts[0].MountPath+"/") {
		return // its files, if any, are lost with the container
	}
	s.folders = map[uint32]*folder{}
	for partition, ids := range s.shards {
		name := fmt.Sprintf("%s/%d", path, ids[0])
		f := cmp.Or(p.claim.folders[name], &folder{collection: s.Name})
		if c.volumes() == TornJournal && len(f.objects) > 0 {
			delete(s.shards, partition)
			c.log(p, "ERROR Failed to sync shard ShardMetadata { id: %d }: JournalRecovery(ChecksumMismatch)", ids[0])
			continue
		}
		if f.locked {
			delete(s.shards, partition)
			c.log(p, "ERROR Failed to sync shard %s: Locked", name)
			continue
		}
		p.claim.folders[name], s.folders[partition] = f, f
		for at, state := range f.objects {
			state.fromDisk = true
			c.platform.store(s, at, state)
		}
		f.locked, f.objects = true, map[address]object{}
		c.unspool(s, partition)
	}
}

// closeDisk writes the objects of a stopping data grid to its volume, and unlocks the folders of its shards.
func (c *Cluster) closeDisk(s *gridCollection) {
	for at, state := range s.objects {
		if f := s.folders[at.partition]; f != nil {
			f.objects[at] = state
			c.platform.forget(s, at)
		}
	}
	for _, f := range s.folders {
		f.locked = false
	}
}
