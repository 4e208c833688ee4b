package kube

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/oprc/oprc-pm/model"
)

// The field manager oprc-pm creates and patches the PersistentVolumeClaims ("claims"). The reference to a claim in the
// data grid's Deployment is owned by the field manager oprc-pm-volume (volume.go).

var claims = resource{Version: "v1", Resource: "persistentvolumeclaims"}

const (
	defaultSize model.Quantity = "10Gi"
	// deploymentAnnotation on a claim holds the key of its deployment, for information only.
	deploymentAnnotation = "oprc-pm/deployment"
	// onePod is the access mode with which Kubernetes starts a data grid's pod only after the previous pod on the claim
	// has stopped. We need that, because a data grid that finds its files locked never retries.
	onePod = "ReadWriteOncePod"
)

// claim is a PersistentVolumeClaim.
type claim struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		AccessModes   []string       `json:"accessModes"`
		StorageClass  *string        `json:"storageClassName"`
		VolumeName    string         `json:"volumeName"`
		DataSource    map[string]any `json:"dataSource"`
		DataSourceRef map[string]any `json:"dataSourceRef"`
		Selector      map[string]any `json:"selector"`
		Resources     struct {
			Requests struct {
				Storage model.Quantity `json:"storage"`
			} `json:"requests"`
		} `json:"resources"`
	} `json:"spec"`
	Status struct {
		Capacity struct {
			Storage model.Quantity `json:"storage"`
		} `json:"capacity"`
	} `json:"status"`
}

func (c *claim) bound() bool { return c.Spec.VolumeName != "" }

// hasSource reports whether a claim asks for existing data: a snapshot, another claim or volumes that match a selector.
// Such a claim may stay unbound until a pod first uses it.
func (c *claim) hasSource() bool {
	return c.Spec.DataSource != nil || c.Spec.DataSourceRef != nil || c.Spec.Selector != nil
}

func (c *claim) class() string { return *cmp.Or(c.Spec.StorageClass, new("")) }

// CheckVolume checks whether a unit can get its volume, without changing anything. If the unit's claim exists and is
// bound or asks for existing data (hasSource), it returns the claim's details. Errors: ErrNoVolume, ErrForbidden.
func (n *Namespace) CheckVolume(ctx context.Context, unit *model.DeploymentUnit, found FoundClaim) (none model.BoundClaim, err error) {
	c, err := found.live, found.err
	if err == nil && (c.bound() || c.hasSource()) && !c.Metadata.deleting() {
		return model.BoundClaim{
			Name: c.Metadata.Name, Namespace: n.Name(), CreatedAt: c.Metadata.CreationTimestamp, Size: c.Spec.Resources.Requests.Storage,
			Project: boundedName(c.owner().Project),
		}, nil
	}
	if _, err := n.hasDisks.get(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, n.checkRelease(ctx) }); err != nil {
		return none, err
	}
	if !errors.Is(err, ErrNotFound) {
		return none, err
	}
	// A dry run reveals the default storage class and needs no permission outside the namespace.
	c, err = n.createClaim(ctx, unit, found.owner, metav1.DryRunAll)
	switch {
	case errors.Is(err, ErrInvalid):
		return none, noVolume("%v", err)
	case err == nil && c.Spec.StorageClass == nil:
		return none, noVolume("there is no default storage class; name a class in odgm.volume.storage_class")
	}
	return none, err
}

// checkRelease returns an error if the cluster's release of the platform (the CRM and its data grids) is too old to
// keep objects on disk. It looks for the field zenoh_mode in the schema of the CRM's custom resource, ClassRuntime,
// because that field was added in the release that writes to disk; with an older CRD, Kubernetes drops the field
// silently. Every account may read the schema.
func (n *Namespace) checkRelease(ctx context.Context) error {
	body, err := n.raw.Get().AbsPath("/openapi/v3/apis", classRuntimes.Group, classRuntimes.Version).Timeout(callTimeout).Stream(ctx)
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil // a proxy hides the schema; VerifyGrid checks the data grid itself
	}
	if err != nil {
		return n.failed("get", classRuntimes, err)
	}
	defer body.Close()
	schema, err := io.ReadAll(io.LimitReader(body, 16<<20))
	if err == nil && !bytes.Contains(schema, []byte(`"zenoh_mode"`)) {
		return noVolume("the platform, or its CRD of ClassRuntimes, is older than " + diskRelease)
	}
	return n.failed("get", classRuntimes, err)
}

const diskRelease = "the release of 27 March 2026"

// EnsureClaim creates the claim of a unit if it is missing, and returns the name of the claim that the data grid shall
// mount. It recreates an existing claim only if that is still empty, and this package created it with another size or
// storage class, or for another project.
func (n *Namespace) EnsureClaim(ctx context.Context, unit *model.DeploymentUnit, found FoundClaim) (string, error) {
	c, err := found.live, found.err
	name, want := cmp.Or(c.Metadata.Name, unit.Volume.Claim), cmp.Or(unit.Volume.Request, &model.VolumeSpec{})
	switch {
	case errors.Is(err, ErrNotFound):
		_, err = n.createClaim(ctx, unit, found.owner)
	case err != nil:
	case c.Metadata.deleting():
		err = notYet("claim %s is being deleted", name)
	case len(c.Spec.AccessModes) != 1 || c.Spec.AccessModes[0] != onePod:
		err = invalid("claim %s must have the access mode %s", name, onePod)
	case c.oursAndEmpty() && (c.Metadata.Annotations[requestAnnotation] != requestText(want) || found.isForeign()):
		// deleteClaim passes the resourceVersion as a precondition, so a claim that has been bound in the meantime is
		// not deleted.
		err = cmp.Or(n.deleteClaim(ctx, &c), notYet("claim %s was never bound and is being recreated", name))
	case c.bound() || c.hasSource() || c.oursAndEmpty(): // a write would make any other claim pass for ours
		err = n.mark(ctx, found, map[string]any{})
	}
	return name, err
}

// GrowClaim expands a claim to the requested size, once it is bound. ErrInvalid means that the
// claim cannot meet the request; a data grid can still use it.
func (n *Namespace) GrowClaim(ctx context.Context, v *model.UnitVolume) error {
	if v.Request == nil {
		return nil
	}
	c, err := n.findClaim(ctx, v.Claim)
	switch {
	case err != nil:
		return err
	case c.otherClass(v.Request):
		return invalid("claim %s has storage class %q, and Kubernetes cannot change that; set odgm.volume.storage_class to it", c.Metadata.Name, c.class())
	case !c.bound() || !c.smaller(v.Request):
		return nil
	}
	patch := fmt.Appendf(nil, `{"spec":{"resources":{"requests":{"storage":%q}}}}`, *v.Request.Size)
	_, err = n.of(claims).Patch(ctx, c.Metadata.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: manager})
	if err = n.failed("patch", claims, err); errors.Is(err, ErrInvalid) {
		// The error reads: persistentvolumeclaims "NAME" is forbidden: only dynamically provisioned pvc can be resized
		// …
		why := forbiddenCause(err.Error())
		return invalid("claim %s cannot grow beyond %s: %s", c.Metadata.Name, c.Spec.Resources.Requests.Storage, cmp.Or(why, err.Error()))
	}
	return err
}

// ClaimDiffers reports whether a claim is smaller than requested, or has another storage class.
func (n *Namespace) ClaimDiffers(ctx context.Context, v *model.UnitVolume) (bool, error) {
	if v.Request == nil {
		return false, nil
	}
	c, err := n.findClaim(ctx, v.Claim)
	return err == nil && (c.otherClass(v.Request) || c.smaller(v.Request)), err
}

func (c *claim) otherClass(want *model.VolumeSpec) bool {
	return want != nil && want.StorageClass != nil && *want.StorageClass != c.class()
}

func (c *claim) smaller(want *model.VolumeSpec) bool {
	return want != nil && want.Size != nil && compareSizes(c.Spec.Resources.Requests.Storage, *want.Size) < 0
}

// requestAnnotation on a claim records the size and storage class that were requested when we created it. So it also
// shows whether the storage class was left to the default.
const requestAnnotation = "oprc-pm/request"

func requestText(want *model.VolumeSpec) string {
	return fmt.Sprintf("size %s, storage class %s", *cmp.Or(want.Size, new(defaultSize)), *cmp.Or(want.StorageClass, new("(default)")))
}

// oursAndEmpty reports whether this package created the claim, and it has never had a volume. The
// annotation alone proves nothing, because a copy of the claim has it too.
func (c *claim) oursAndEmpty() bool {
	if c.bound() || c.hasSource() || c.Metadata.Annotations[requestAnnotation] == "" {
		return false
	}
	for _, fields := range c.Metadata.ManagedFields {
		if fields.Manager == manager {
			return true
		}
	}
	return false
}

// compareSizes treats a size that cannot be parsed as equal.
func compareSizes(a, b model.Quantity) int {
	x, errA := model.ParseQuantity(a)
	y, errB := model.ParseQuantity(b)
	if errA != nil || errB != nil {
		return 0
	}
	return cmp.Compare(x, y)
}

// createClaim creates a unit's claim under the name that the unit's plan gives it. A restore creates a second claim
// under another name.
func (n *Namespace) createClaim(ctx context.Context, unit *model.DeploymentUnit, owner ClaimOwner, dryRun ...string) (claim, error) {
	want := cmp.Or(unit.Volume.Request, &model.VolumeSpec{})
	return n.createNamedClaim(ctx, unit, unit.Volume.Claim, want, owner.addTo(map[string]any{requestAnnotation: requestText(want)}), dryRun...)
}

// createNamedClaim creates a claim without an owner reference, so that Kubernetes keeps it when the unit is deleted.
func (n *Namespace) createNamedClaim(ctx context.Context, unit *model.DeploymentUnit, name string, want *model.VolumeSpec, annotations map[string]any,
	dryRun ...string,
) (c claim, err error) {
	annotations[deploymentAnnotation] = unit.DeploymentKey
	spec := map[string]any{
		"accessModes": []any{onePod},
		"resources":   map[string]any{"requests": map[string]any{"storage": string(*cmp.Or(want.Size, new(defaultSize)))}},
	}
	if want.StorageClass != nil {
		spec["storageClassName"] = *want.StorageClass
	}
	c, err = create[claim](ctx, n, claims, map[string]any{
		"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": spec,
		"metadata": map[string]any{
			"name":        name,
			"labels":      map[string]any{classLabel: unit.PackageName + "." + unit.ClassKey, "app.kubernetes.io/managed-by": manager},
			"annotations": annotations,
		},
	}, dryRun...)
	if apierrors.IsAlreadyExists(err) {
		return c, notYet("claim %s is being created", name)
	}
	return c, n.failed("create", claims, err)
}

// liveClaim reads the claim that a data grid serves from, and returns an error if the claim is deleted or being
// deleted. Call it before stopping the data grid. Kubernetes keeps a deleted claim only while a pod uses it, so
// stopping that pod would destroy the objects.
func (n *Namespace) liveClaim(ctx context.Context, name string) (claim, error) {
	c, err := n.findClaim(ctx, name)
	switch {
	case errors.Is(err, ErrNotFound):
		return c, invalid("claim %s was deleted: restore it, or run oprc-pm objects restore (see A site whose disk is gone in docs/objects.md)", name)
	case err == nil && c.Metadata.deleting():
		return c, invalid("claim %s is being deleted and will be lost when its data grid stops: save the objects with oprc-pm objects export", c.Metadata.Name)
	}
	return c, err
}

// RequireClaim returns an error if the claim was deleted.
func (n *Namespace) RequireClaim(ctx context.Context, name string) error {
	_, err := n.liveClaim(ctx, name)
	return err
}
