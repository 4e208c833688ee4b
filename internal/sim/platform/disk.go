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
	// spool holds the objects of a restore that wait for an init container to add them to the shard. Platform.Save
	// omits it, so restarting the simulator is like a power cut before the spool was synced.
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

// closeDisk leaves the objects of a stopping data grid on its volume.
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
