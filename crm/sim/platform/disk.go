package platform

import (
	"cmp"
	"fmt"
	"strings"
)

// folder is what one shard has written to a volume.
type folder struct {
	collection string
	objects    map[string]object
	locked     bool
}

// openDisk reads the shards of a starting data grid from its volume. If another data grid has
// locked a shard's folder, the shard never opens.
func (c *Cluster) openDisk(s *share) {
	p, path := s.pod, cmp.Or(s.Options["storage_path"], "/data/odgm/default")
	mounts := p.set.spec.Containers[0].VolumeMounts
	if p.old || p.claim == nil || s.Options["storage_backend"] != "fjall" || len(mounts) == 0 || !strings.HasPrefix(path+"/", mounts[0].MountPath+"/") {
		return // its files, if any, are lost with the container
	}
	s.folders = map[uint32]*folder{}
	for partition, ids := range s.shards {
		name := fmt.Sprintf("%s/%d", path, ids[0])
		f := cmp.Or(p.claim.folders[name], &folder{collection: s.Name})
		if f.locked {
			delete(s.shards, partition)
			c.log(p, "ERROR Failed to sync shard %s: Locked", name)
			continue
		}
		p.claim.folders[name], s.folders[partition] = f, f
		for id, state := range f.objects {
			state.fromDisk = true
			c.platform.store(s, id, state)
		}
		f.locked, f.objects = true, map[string]object{}
	}
}

// closeDisk leaves the objects of a stopping data grid on its volume.
func (c *Cluster) closeDisk(s *share) {
	for id, state := range s.objects {
		if f := s.folders[s.partition(id)]; f != nil {
			if !state.deleted {
				f.objects[id] = state
			}
			c.platform.forget(s, id)
		}
	}
	for _, f := range s.folders {
		f.locked = false
	}
}

// ReportsPipeline reports whether a data grid's pod has the capability event_pipeline_v2.
func (c *Cluster) ReportsPipeline(pod string) bool {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	p := c.pods[pod]
	return p != nil && !p.old && p.set.spec.env("ODGM_EVENT_PIPELINE_ENABLED") == "true"
}
