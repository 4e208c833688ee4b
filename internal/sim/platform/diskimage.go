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
	// ledger is the file in which the guard lists the publications that the volume has.
	ledger string
	// note is the file in which the guard records the sequence numbers up to which it has sent the volume's changes to
	// the leader.
	note string
	// replaced counts how often the claim's disk was replaced, so that each disk gets a different volume id.
	replaced int
	// id is set if the files come from a DiskImage, and is the id of the volume that they were first on. Platform.Save
	// omits it.
	id string
}

// volumeID returns the id that a guard finds on the volume. It includes the claim's creation time, because a new
// simulated platform generates the same uids as an earlier one.
func (v *claim) volumeID() string {
	return cmp.Or(v.id, fmt.Sprint(v.uid, "-", v.created.UnixMilli()+int64(v.replaced)))
}

// copy returns a copy of the files that can be changed independently. No data grid may have the original open.
func (v volumeFiles) copy() volumeFiles {
	v.folders = maps.Clone(v.folders)
	for name, f := range v.folders {
		v.folders[name] = &folder{collection: f.collection, objects: maps.Clone(f.objects)}
	}
	return v
}

// CopyDisk simulates a reboot of the machine, and returns a copy of all volumes as they were while their data grids
// were stopped.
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

// MountDisk simulates a reboot of the machine with another disk, whose volumes come from image. The claims stay, and
// those that image lacks are empty.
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
