package platform

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// DiskImage has the files of all volumes of a cluster, by the names of their claims.
type DiskImage map[string]volumeFiles

// volumeFiles is the content of a volume.
type volumeFiles struct {
	folders map[string]*folder
	// ledger is the guard's file about publications.
	ledger string
	// note is its file about changes.
	note string
	// replaced tells the disks apart that the claim has had.
	replaced int
	// id is set if the files come from an image, and is that of their first volume. It is not saved.
	id string
}

// volumeID returns the id that a guard finds on the volume. A new platform repeats the uids of an earlier one.
func (v *claim) volumeID() string {
	return cmp.Or(v.id, fmt.Sprint(v.uid, "-", v.created.UnixMilli()+int64(v.replaced)))
}

// copy returns files that share nothing with the original. No data grid may have that open.
func (v volumeFiles) copy() volumeFiles {
	v.folders = maps.Clone(v.folders)
	for name, f := range v.folders {
		v.folders[name] = &folder{collection: f.collection, objects: maps.Clone(f.objects)}
	}
	return v
}

// CopyDisk starts the machine again, and returns an image of its disk as it was in between.
func (c *Cluster) CopyDisk() DiskImage {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	c.restartOnVolumes()
	image := DiskImage{}
	for name, v := range c.claims {
		files := v.copy()
		files.id = v.volumeID()
		image[name] = files
	}
	return image
}

// MountDisk starts the machine again with another disk for its volumes. The claims stay, and those that the image lacks
// are empty.
func (c *Cluster) MountDisk(image DiskImage) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	c.restartOnVolumes()
	for name, v := range c.claims {
		c.empty(v)
		replaced := v.replaced + 1
		if files, has := image[name]; has {
			v.volumeFiles = files.copy()
		}
		v.replaced = replaced
		c.touch(&v.resource)
	}
}

func (c *Cluster) restartOnVolumes() {
	for _, name := range slices.Sorted(maps.Keys(c.pods)) {
		if p := c.pods[name]; p.claim != nil && !p.ended {
			c.restartContainer(p, "Unknown")
		}
	}
}
