package kube

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/oprc/oprc-pm/model"
)

var claims = resource{Version: "v1", Resource: "persistentvolumeclaims"}

const (
	defaultSize model.Quantity = "10Gi"
	// deploymentAnnotation on a claim has the key of its deployment, for people.
	deploymentAnnotation = "oprc-pm/deployment"
	// onePod is the access mode with which Kubernetes starts a data grid only after the one before
	// it has ended. A data grid that finds its files locked never tries again.
	onePod = "ReadWriteOncePod"
)

// claim is a PersistentVolumeClaim.
type claim struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		AccessModes  []string `json:"accessModes"`
		StorageClass *string  `json:"storageClassName"`
		VolumeName   string   `json:"volumeName"`
		Resources    struct {
			Requests struct {
				Storage model.Quantity `json:"storage"`
			} `json:"requests"`
		} `json:"resources"`
	} `json:"spec"`
}

func (c *claim) bound() bool { return c.Spec.VolumeName != "" }

func (c *claim) class() string { return *cmp.Or(c.Spec.StorageClass, new("")) }

// CheckVolume finds out whether a unit can get its volume, and changes nothing. since is when
// its claim was made, if that is bound already. Errors: ErrNoVolume, ErrForbidden.
func (n *Namespace) CheckVolume(ctx context.Context, unit *model.DeploymentUnit) (since time.Time, err error) {
	c, err := get[claim](ctx, n, claims, unit.Volume.Claim)
	if err == nil && c.bound() && !c.Metadata.deleting() {
		return c.Metadata.CreationTimestamp, nil
	}
	if err := n.checkRelease(ctx); err != nil {
		return since, err
	}
	if !errors.Is(err, ErrNotFound) {
		return since, err
	}
	// A dry run shows the default storage class, without a right outside the namespace.
	c, err = n.createClaim(ctx, unit, metav1.DryRunAll)
	switch {
	case errors.Is(err, ErrInvalid):
		return since, noVolume("%v", err)
	case err == nil && c.Spec.StorageClass == nil:
		return since, noVolume("there is no default storage class; name a class in odgm.volume.storage_class")
	}
	return since, err
}

// checkRelease refuses a cluster whose ClassRuntimes lack zenoh_mode. The field came with the
// release that writes to disk, and Kubernetes drops it silently. Every account may read the schema.
func (n *Namespace) checkRelease(ctx context.Context) error {
	body, err := n.raw.Get().AbsPath("/openapi/v3/apis", classRuntimes.Group, classRuntimes.Version).Timeout(callTimeout).Stream(ctx)
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil // a proxy hides it; VerifyGrid asks the data grid itself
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

// EnsureClaim makes the claim of a unit, or lets it grow. It never deletes a bound claim.
func (n *Namespace) EnsureClaim(ctx context.Context, unit *model.DeploymentUnit) error {
	name, want := unit.Volume.Claim, cmp.Or(unit.Volume.Request, &model.VolumeSpec{})
	c, err := get[claim](ctx, n, claims, name)
	if errors.Is(err, ErrNotFound) {
		_, err = n.createClaim(ctx, unit)
		return err
	}
	if err != nil {
		return err
	}
	otherClass := want.StorageClass != nil && *want.StorageClass != c.class()
	size := c.Spec.Resources.Requests.Storage
	growth := compareSizes(*cmp.Or(want.Size, &size), size)
	switch {
	case c.Metadata.deleting():
		return notYet("claim %s is being deleted", name)
	case len(c.Spec.AccessModes) != 1 || c.Spec.AccessModes[0] != onePod:
		return invalid("claim %s must have the access mode %s", name, onePod)
	case !c.bound() && (otherClass || growth != 0 || c.madeForAnother(want)):
		// The version in the precondition spares a claim that was bound since.
		only := &metav1.Preconditions{ResourceVersion: &c.Metadata.ResourceVersion}
		if err := n.of(claims).Delete(ctx, name, metav1.DeleteOptions{Preconditions: only}); err != nil {
			return n.failed("delete", claims, err)
		}
		return notYet("claim %s was never bound and is made anew", name)
	case otherClass:
		return invalid("claim %s has storage class %q, and Kubernetes cannot change that", name, c.class())
	case growth > 0:
		patch := fmt.Appendf(nil, `{"spec":{"resources":{"requests":{"storage":%q}}}}`, *want.Size)
		_, err = n.of(claims).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: manager})
	}
	return n.failed("patch", claims, err)
}

// requestAnnotation on a claim says which of its values are defaults.
const requestAnnotation = "oprc-pm/request"

func requestText(want *model.VolumeSpec) string {
	return fmt.Sprintf("size %s, storage class %s", *cmp.Or(want.Size, new(defaultSize)), *cmp.Or(want.StorageClass, new("(default)")))
}

// madeForAnother tells that the claim was made here for another request. A claim that somebody
// made by hand, from a snapshot for instance, has no annotation.
func (c *claim) madeForAnother(want *model.VolumeSpec) bool {
	made, ours := c.Metadata.Annotations[requestAnnotation]
	return ours && made != requestText(want)
}

// compareSizes takes a size that cannot be read for equal.
func compareSizes(a, b model.Quantity) int {
	x, errA := model.ParseQuantity(a)
	y, errB := model.ParseQuantity(b)
	if errA != nil || errB != nil {
		return 0
	}
	return cmp.Compare(x, y)
}

// createClaim makes a claim without an owner, so that Kubernetes keeps it when the unit is deleted.
func (n *Namespace) createClaim(ctx context.Context, unit *model.DeploymentUnit, dryRun ...string) (c claim, err error) {
	want := cmp.Or(unit.Volume.Request, &model.VolumeSpec{})
	spec := map[string]any{
		"accessModes": []any{onePod},
		"resources":   map[string]any{"requests": map[string]any{"storage": string(*cmp.Or(want.Size, new(defaultSize)))}},
	}
	if want.StorageClass != nil {
		spec["storageClassName"] = *want.StorageClass
	}
	made, err := n.of(claims).Create(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": spec,
		"metadata": map[string]any{
			"name":        unit.Volume.Claim,
			"labels":      map[string]any{classLabel: unit.PackageName + "." + unit.ClassKey, "app.kubernetes.io/managed-by": manager},
			"annotations": map[string]any{deploymentAnnotation: unit.DeploymentKey, requestAnnotation: requestText(want)},
		},
	}}, metav1.CreateOptions{FieldManager: manager, DryRun: dryRun})
	if apierrors.IsAlreadyExists(err) {
		return c, notYet("claim %s is just being made", unit.Volume.Claim)
	}
	if err != nil {
		return c, n.failed("create", claims, err)
	}
	err = decode(made.Object, &c)
	return c, err
}

// liveClaim reads a claim before a data grid on it is ended. Kubernetes keeps a deleted claim only
// while a pod uses it, so the end of that pod would destroy the objects.
func (n *Namespace) liveClaim(ctx context.Context, name string) (claim, error) {
	c, err := get[claim](ctx, n, claims, name)
	switch {
	case errors.Is(err, ErrNotFound):
		return c, invalid("claim %s was deleted: restore it, or delete and apply the deployment for an empty one", name)
	case err == nil && c.Metadata.deleting():
		return c, invalid("claim %s is being deleted, and goes when its data grid ends: save the objects with oprc-pm objects copy", name)
	}
	return c, err
}

// RequireClaim refuses a claim that was deleted.
func (n *Namespace) RequireClaim(ctx context.Context, name string) error {
	_, err := n.liveClaim(ctx, name)
	return err
}
