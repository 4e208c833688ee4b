package platform

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"time"
)

// VolumeFault is a fault of the volumes in a cluster; empty means none.
type VolumeFault string

const (
	// OldPlatformRelease simulates the platform of 12 March 2026: its CRD has no zenoh_mode, and its data grids ignore
	// the disk options. With OldDataGrid, only the data grids are that old.
	OldPlatformRelease VolumeFault = "old-release"
	OldDataGrid        VolumeFault = "old-data-grid"
	// NoClaimOrLogAccess simulates an RBAC Role without permissions for claims (PersistentVolumeClaims) and pod logs.
	NoClaimOrLogAccess    VolumeFault = "old-role"
	NoDefaultStorageClass VolumeFault = "no-default-class"
	ClaimsNeverBind       VolumeFault = "never-binds"
	// LostMachine simulates a lost Kubernetes node: the running pods that have a volume become not ready, as when their
	// kubelet stops reporting.
	LostMachine VolumeFault = "lost-machine"
	// NoVolumeExpansion simulates a storage class that cannot expand volumes.
	NoVolumeExpansion VolumeFault = "no-growth"
	// OpenShift simulates that distribution, which refuses pods that set their own fsGroup.
	OpenShift VolumeFault = "openshift"
	// TornJournal simulates damaged journal files, so a data grid fails to reopen each shard that has objects.
	TornJournal VolumeFault = "torn-journal"
	// DiskFull, DiskWasFull and GridHangs only change what the guards (the sidecars in the data grids' pods) report: a
	// full disk, a disk that was full earlier, or a hanging data grid. The simulated data grids keep working.
	DiskFull    VolumeFault = "disk-full"
	DiskWasFull VolumeFault = "disk-was-full"
	GridHangs   VolumeFault = "grid-hangs"
	// GuardsSilent makes the guards close each connection without a report, while their containers keep running.
	GuardsSilent VolumeFault = "guards-silent"
	// RejectRootInitContainers refuses pods whose init container runs as user 0. RejectInitContainers refuses all pods
	// that have an init container.
	RejectRootInitContainers VolumeFault = "no-root"
	RejectInitContainers     VolumeFault = "no-init"
	// RejectCPULimits simulates a quota that refuses pods with a CPU limit.
	RejectCPULimits VolumeFault = "no-cpu-limit"
)

// Validate refuses an unknown fault.
func (f VolumeFault) Validate() error {
	if known := []VolumeFault{OldPlatformRelease, OldDataGrid, NoClaimOrLogAccess, NoDefaultStorageClass, ClaimsNeverBind, LostMachine, NoVolumeExpansion, OpenShift, TornJournal, DiskFull, DiskWasFull, GridHangs, GuardsSilent, RejectRootInitContainers, RejectInitContainers, RejectCPULimits}; f != "" && !slices.Contains(known, f) {
		return fmt.Errorf("volumes must be one of %v", known)
	}
	return nil
}

// storageClass is the only storage class, and the default. Its claims are bound when a pod first uses them.
const storageClass = "standard"

// claim is a PersistentVolumeClaim with the content of its volume.
type claim struct {
	resource
	// deleted is when the claim's deletion was requested. The claim remains while a pod uses it.
	deleted time.Time
	volumeFiles
}

func (v *claim) bound() bool { return text(v.body, "spec", "volumeName") != "" }

func (c *Cluster) createClaim(r Request) (Result, error) {
	var body tree
	if err := json.Unmarshal(r.Body, &body); err != nil {
		return Result{}, badRequest("the body is no PersistentVolumeClaim: %v", err)
	}
	name := text(body, "metadata", "name")
	if c.claims[name] != nil {
		return Result{}, &Refusal{http.StatusConflict, "AlreadyExists", fmt.Sprintf("%s %q already exists", claims.plural, name)}
	}
	if name == "" || text(body, "spec", "resources", "requests", "storage") == "" {
		return Result{}, invalid("PersistentVolumeClaim %q is invalid: name and storage are required", name)
	}
	if c.volumes() != NoDefaultStorageClass {
		setDefault(body, storageClass, "spec", "storageClassName")
	}
	setDefault(body, []any{tree{"manager": r.FieldManager, "operation": "Update"}}, "metadata", "managedFields")
	v := &claim{resource: c.platform.newResource(claims, name, body), volumeFiles: volumeFiles{folders: map[string]*folder{}}}
	// A volume's id is derived from its claim's uid. Mix in the cluster's name, because the volumes of two sites must
	// have different ids.
	v.uid = uid(c.platform.number + uint64(crc32.ChecksumIEEE([]byte(c.name)))<<16)
	if !r.DryRun {
		c.claims[name] = v
	}
	return Result{Body: v.render(c.name), Created: !r.DryRun}, nil
}

// admitGrowth refuses a new size for a claim that cannot grow.
func (c *Cluster) admitGrowth(v *claim, body tree) error {
	size := []string{"spec", "resources", "requests", "storage"}
	switch {
	case text(body, size...) == text(v.body, size...):
	case !v.bound():
		return invalid("PersistentVolumeClaim %q is invalid: spec is immutable after creation except resources.requests for bound claims", v.name)
	case c.volumes() == NoVolumeExpansion:
		return &Refusal{http.StatusForbidden, "Forbidden", fmt.Sprintf("%s %q is forbidden: only dynamically provisioned pvc can be resized "+
			"and the storageclass that provisions the pvc must support resize", claims.plural, v.name)}
	}
	return nil
}

// inUse reports whether a scheduled pod uses the claim.
func (c *Cluster) inUse(v *claim) bool {
	for _, p := range c.pods {
		if p.claim == v && !p.ended && !p.forced {
			return true
		}
	}
	return false
}

// schedule gives a pod its volume, or returns the scheduler's message about why it cannot.
func (c *Cluster) schedule(p *pod) string {
	if p.claim != nil || len(p.set.spec.Volumes) == 0 {
		return ""
	}
	name := p.set.spec.Volumes[0].PersistentVolumeClaim.ClaimName
	v := c.claims[name]
	if v == nil || !v.deleted.IsZero() {
		return fmt.Sprintf("persistentvolumeclaim %q not found", name)
	}
	modes, _ := at(v.body, "spec", "accessModes").([]any)
	switch {
	case slices.Contains(modes, any("ReadWriteOncePod")) && c.inUse(v):
		return "1 node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode"
	case !v.bound() && (c.volumes() == ClaimsNeverBind || text(v.body, "spec", "storageClassName") != storageClass):
		return "pod has unbound immediate PersistentVolumeClaims"
	}
	v.body = clone(v.body).(tree) // it may share parts, see change
	setDefault(v.body, "pvc-"+v.uid, "spec", "volumeName")
	c.touch(&v.resource)
	p.claim = v
	return ""
}

// collect removes a deleted claim that no pod uses, and counts its objects as lost. v may be nil.
func (c *Cluster) collect(v *claim) {
	if v == nil || v.deleted.IsZero() || c.inUse(v) {
		return
	}
	delete(c.claims, v.name)
	c.empty(v)
}

// empty removes the files of a volume that no data grid has open, and counts its objects as lost.
func (c *Cluster) empty(v *claim) {
	for _, f := range v.folders {
		lost := c.platform.lost[f.collection]
		for _, state := range f.objects {
			if !state.deleted {
				lost.Objects++
			}
		}
		c.platform.lost[f.collection] = lost
	}
	v.volumeFiles = volumeFiles{folders: map[string]*folder{}, replaced: v.replaced}
}
