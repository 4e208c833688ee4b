package model

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// VolumeSpec describes the volume of a class with state_spec.persistent.
type VolumeSpec struct {
	// Size is the minimum size. The default for a new claim is 10Gi. A claim can grow but never
	// shrinks.
	Size *Quantity `json:"size,omitempty"`
	// StorageClass is the claim's storage class. If unset, the cluster's default is used.
	StorageClass *string `json:"storage_class,omitempty"`
	// Sync is empty for SyncAlways: a stored default would change the ids of units.
	Sync VolumeSync `json:"sync,omitempty"`
}

// VolumeMount is the path at which a data grid mounts its volume.
const VolumeMount = "/data"

// UnitVolume describes where on disk the data grid of a unit keeps its objects.
type UnitVolume struct {
	// Claim is a PersistentVolumeClaim in the CRM's namespace. It outlives unit and deployment. After a
	// restore, the objects may be on its OtherClaim.
	Claim string `json:"claim"`
	// Path has a folder for each partition of each collection.
	Path        string   `json:"path"`
	Collections []string `json:"collections"`
	Partitions  uint32   `json:"partitions"`
	// Request is the deployment's odgm.volume.
	Request *VolumeSpec `json:"request,omitempty"`
}

// Sync returns the mode that the deployment asks for. v may be nil.
func (v *UnitVolume) Sync() VolumeSync {
	if v == nil || v.Request == nil {
		return SyncAlways
	}
	return cmp.Or(v.Request.Sync, SyncAlways)
}

// secondClaim ends the name of the claim that the first restore of objects creates. No planned name ends so.
const secondClaim = "-b"

// BaseClaim returns UnitVolume.Claim for the name of either of a volume's two claims.
func BaseClaim(name string) string { return strings.TrimSuffix(name, secondClaim) }

// OtherClaim returns the name of a volume's other claim. Restores of objects use the two in turn.
func OtherClaim(name string) string {
	if base := BaseClaim(name); base != name {
		return base
	}
	return name + secondClaim
}

// DeleteClaimsCommand returns the arguments of kubectl that delete both claims of a volume.
func DeleteClaimsCommand(name string) string {
	return "delete pvc " + BaseClaim(name) + " " + BaseClaim(name) + secondClaim + " --ignore-not-found"
}

// Covers reports whether a data grid using v finds every object that a data grid using old has
// written. Either may be nil, which means memory.
func (v *UnitVolume) Covers(old *UnitVolume) bool {
	return v != nil && old != nil && v.Claim == old.Claim && v.Path == old.Path && v.Partitions >= old.Partitions &&
		!slices.ContainsFunc(old.Collections, func(name string) bool { return !slices.Contains(v.Collections, name) })
}

// SeveralClusters reports whether the deployment explicitly asks for its objects to be in more than one cluster.
func (d *Deployment) SeveralClusters() bool {
	return len(d.TargetEnvs) > 1 && !d.Everywhere() || d.Placement != nil && d.Placement.Clusters != nil && *d.Placement.Clusters > 1
}

// Persistent returns the Persistent condition, or an empty one.
func (d *Deployment) Persistent() Condition { return d.condition(ConditionPersistent) }

// Collections are the names under which the gateway finds the deployment's objects.
func (d *Deployment) Collections() []string {
	if d.ODGM != nil && len(d.ODGM.Collections) > 0 {
		return d.ODGM.Collections
	}
	return []string{d.PackageName + "." + d.ClassKey}
}

// storageClassName also matches the empty name, which selects volumes without a class.
var storageClassName = regexp.MustCompile(`^([a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?)?$`)

func (c *checker) volume(d *Deployment) {
	if d.ODGM == nil || d.ODGM.Volume == nil {
		return
	}
	c.enter("odgm")
	defer c.leave()
	c.enter("volume")
	defer c.leave()
	if d.SeveralClusters() {
		c.report("needs a deployment in one cluster: with several, a data grid that returns with its old disk overwrites newer values")
	}
	v := d.ODGM.Volume
	if milli, ok := c.quantity("size", v.Size); ok && milli < 1000<<20 {
		c.reportAt("size", "must be 1Mi or more, such as 10Gi, got %s", *v.Size)
	}
	c.oneOf("sync", string(cmp.Or(v.Sync, SyncAlways)), volumeSyncs)
	if v.StorageClass != nil && !storageClassName.MatchString(*v.StorageClass) {
		c.reportAt("storage_class", "must be a name from kubectl get storageclasses, got %s", decode.Quote(*v.StorageClass))
	}
}

// BoundClaim describes a claim that may hold objects. The zero value means that there is none.
type BoundClaim struct {
	Name, Namespace string
	CreatedAt       time.Time
	Size            Quantity
	// Project is the one whose objects it has, or "" if the claim does not say.
	Project string
}

// IsForeignTo reports whether the claim has the objects of another project than that of a new deployment.
func (c BoundClaim) IsForeignTo(d *Deployment) bool {
	return c.Project != "" && c.Project != cmp.Or(d.Project, DefaultProject)
}
