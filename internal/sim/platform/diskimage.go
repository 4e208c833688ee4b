package platform

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// DiskImage holds the files of all volumes of a cluster, keyed by the names of their claims (PersistentVolumeClaims).
type DiskImage map[string]volumeFiles

// volumeFiles is the content of a volume.
type volumeFiles struct {
	folders map[string]*folder
	// ledger is the content of a file that the guard (a sidecar in the data grid's pod) keeps. It lists the
	// publications, which are named files of objects, that were delivered to the volume.
	ledger string
	// note is the content of another file of the guard. The guard sends changed objects to the control plane's leader,
	// and records there the sequence numbers up to which it has sent them.
	note string
	// replaced counts how often the claim's disk was replaced, so that each disk gets a different volume id.
	replaced int
	// id is set only if the files were copied from another volume, through a DiskImage. It is the id of the original
	// volume. Platform.Save omits it.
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
