package kube

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"github.com/oprc/oprc-pm/model"
)

const (
	// restoreAnnotation on a claim (PersistentVolumeClaim) holds the id of the restore that created the claim.
	restoreAnnotation = "oprc-pm/restore"
	// savedAnnotation is set on an old claim that a restore has replaced with a new one. It holds the id of the backup
	// in which the old claim's objects were saved.
	savedAnnotation = "oprc-pm/saved-as"
)

// ErrNotSwitched means that a restore has not made its new claim the live one (the claim that the unit serves from),
// and can now only be canceled. Such an error also matches ErrInvalid.
var ErrNotSwitched = errors.New("the restore has not switched")

func notSwitched(message string) error {
	return &Error{Kind: ErrInvalid, Message: message, Err: ErrNotSwitched}
}

// Restoration performs the Kubernetes steps of restoring one backup: it creates a second claim, fills it through a
// temporary "isolated" data grid that gets no calls from applications, and switches the unit to that claim. Each step
// may be repeated, and returns ErrNotYet while it waits for Kubernetes.
type Restoration struct {
	n *Namespace
	RestoreTarget
	// livePod is the pod in which CheckDiskSpace last measured the free disk space, by asking the pod's guard sidecar.
	livePod string
}

// RestoreTarget says what a Restoration works on.
type RestoreTarget struct {
	// ID is the id of the restore. Claim is the name of the claim that receives the backup's objects.
	ID, Claim string
	// Unit is the unit to restore. Its ID must be the id that the CRM knows it by, and its deployment key, class and
	// volume must be set.
	Unit model.DeploymentUnit
}

// Restoration returns a Restoration for the target. It sends no request.
func (n *Namespace) Restoration(target RestoreTarget) *Restoration {
	return &Restoration{n: n, RestoreTarget: target}
}

// ClaimsForRestore returns the claims that a restore would use for a unit. It changes nothing. A volume has two
// possible claim names, and the new claim gets the one that the data grid does not mount. Otherwise, if the mounted
// claim was lost, the pod that waits for it would start on the new claim while that is only half filled.
func (n *Namespace) ClaimsForRestore(ctx context.Context, id string) (none model.RestoreClaims, _ error) {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return none, err
	}
	if u.grid() == nil || u.grid().Spec.Template.Spec.claim() == "" {
		return none, notYet("the unit has no data grid on a volume now")
	}
	mounted := u.grid().Spec.Template.Spec.claim()
	pair, err := n.claimsOf(ctx, mounted)
	if err != nil {
		return none, err
	}
	found := model.RestoreClaims{Claim: model.OtherClaim(mounted)}
	if c := pair.named(mounted); c != nil && !c.Metadata.deleting() {
		found.Replaces = boundedName(mounted)
	}
	if spare := pair.named(found.Claim); spare != nil && pair.aside(spare) == "" {
		_, err := pair.live()
		return none, cmp.Or(err, notYet("its data grid is moving to claim %s", found.Claim))
	}
	found.Deletes = pair.replaced(found.Claim)
	found.Room, _ = n.sharedDiskSpace(ctx, id, "")
	return found, nil
}

// replaced returns the details of the named claim if a restore has replaced it, and otherwise nil.
func (p claimPair) replaced(name string) *model.ReplacedClaim {
	c := p.named(name)
	if c == nil || c.Metadata.deleting() || p.aside(c) == "" || p.aside(c) == asideFilling {
		return nil
	}
	return &model.ReplacedClaim{SavedAs: shorten(c.Metadata.Annotations[savedAnnotation])}
}

// Replaced returns the details of the named claim if a restore has replaced it. It returns nil for any other claim, and
// if the claim is gone.
func (r *Restoration) Replaced(ctx context.Context, name string) (*model.ReplacedClaim, error) {
	pair, err := r.n.claimsOf(ctx, name)
	return pair.replaced(name), err
}

// MarkSaved records on a replaced claim which backup has its objects.
func (r *Restoration) MarkSaved(ctx context.Context, name, backup string) error {
	return r.n.annotate(ctx, name, "", map[string]any{savedAnnotation: backup})
}

// Namespace returns the name of the namespace, for messages.
func (r *Restoration) Namespace() string { return r.n.Name() }

// isOwn reports whether this restore has created the claim c. c may be nil.
func (r *Restoration) isOwn(c *claim) bool {
	return c != nil && !c.Metadata.deleting() && c.Metadata.Annotations[restoreAnnotation] == r.ID
}

// CreateClaim creates the claim that receives the backup's objects. If a claim of that name is left from an earlier
// restore, it deletes that claim first. But if a unit has served from that claim, it waits until the claim's objects
// are saved in a backup.
func (r *Restoration) CreateClaim(ctx context.Context) error {
	pair, err := r.n.claimsOf(ctx, r.Claim)
	if err != nil {
		return err
	}
	c, replaced := pair.named(r.Claim), pair.replaced(r.Claim)
	switch {
	case c == nil:
		return r.createClaim(ctx, pair.named(model.OtherClaim(r.Claim)))
	case c.Metadata.deleting():
	case pair.aside(c) == "":
		return notSwitched("claim " + r.Claim + " is in use")
	case r.isOwn(c) && replaced == nil:
		return nil
	case replaced != nil && replaced.SavedAs == "":
		return notYet("the objects on claim %s are yet to be saved", r.Claim)
	default:
		if err := r.n.deleteClaim(ctx, c); err != nil {
			return err
		}
	}
	// Kubernetes keeps a deleted claim while a pod uses it, so stop the isolated data grid.
	return cmp.Or(r.stopIsolated(ctx), notYet("claim %s is being deleted", r.Claim))
}

// createClaim creates the claim that receives the backup's objects, with the size and storage class of the live claim.
// If live is nil, it uses those that the unit requests.
func (r *Restoration) createClaim(ctx context.Context, live *claim) error {
	u, err := r.n.changeable(ctx, r.Unit.ID)
	if err != nil {
		return err
	}
	grid := cmp.Or(u.grid(), &deployment{})
	if grid.Spec.Template.Spec.claim() == r.Claim {
		return notSwitched("the data grid mounts claim " + r.Claim)
	}
	want := *cmp.Or(r.Unit.Volume.Request, &model.VolumeSpec{})
	annotations := noteOf(grid.Metadata).Owner.addTo(map[string]any{requestAnnotation: requestText(&want)})
	if live != nil {
		want = model.VolumeSpec{Size: &live.Spec.Resources.Requests.Storage, StorageClass: live.Spec.StorageClass}
		if layout := live.Metadata.Annotations[layoutAnnotation]; layout != "" {
			annotations[layoutAnnotation] = layout
		}
	}
	maps.Copy(annotations, map[string]any{asideAnnotation: asideFilling, restoreAnnotation: r.ID})
	_, err = r.n.createNamedClaim(ctx, &r.Unit, r.Claim, &want, annotations)
	return err
}

// Switch makes the filled claim the live one, and moves the data grid to it. objection is the caller's reason not to
// switch, or "". With an objection, Switch only completes a switch that has already begun, and otherwise returns
// ErrNotSwitched.
func (r *Restoration) Switch(ctx context.Context, objection string) error {
	pair, err := r.n.claimsOf(ctx, r.Claim)
	if err != nil {
		return err
	}
	fresh, old := pair.named(r.Claim), pair.named(model.OtherClaim(r.Claim))
	switch {
	case !r.isOwn(fresh), pair.replaced(r.Claim) != nil:
		return notSwitched(cmp.Or(objection, "claim "+r.Claim+" was deleted"))
	case pair.aside(fresh) == "":
	case objection != "":
		return notSwitched(objection)
	default:
		// The write names the claim's resourceVersion, so that it fails if the restore was canceled and the claim
		// deleted meanwhile.
		live := map[string]any{asideAnnotation: nil, replacesAnnotation: cmp.Or(old, &claim{}).Metadata.UID}
		if err := r.n.annotate(ctx, r.Claim, fresh.Metadata.ResourceVersion, live); err != nil {
			return err
		}
	}
	// Annotate the old claim as replaced too, so that it does not become live again if the new claim is lost.
	if old != nil && old.Metadata.Annotations[asideAnnotation] == "" {
		// Clear savedAnnotation on the old claim. A person may have put the claim back into use since that backup, so
		// the backup may lack some of its objects.
		aside := map[string]any{asideAnnotation: asideReplaced, savedAnnotation: nil}
		if err := r.n.annotate(ctx, old.Metadata.Name, "", aside); err != nil {
			return err
		}
	}
	u, err := r.n.unit(ctx, r.Unit.ID)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil
	case err != nil, u.runtime.Metadata.deleting():
		return err
	}
	return r.n.moveGrid(ctx, u, r.Claim)
}

// HasSwitched reports whether the claim that this restore has filled is the live one.
func (r *Restoration) HasSwitched(ctx context.Context) (bool, error) {
	pair, err := r.n.claimsOf(ctx, r.Claim)
	c := pair.named(r.Claim)
	return r.isOwn(c) && pair.aside(c) == "", err
}

// Discard removes the isolated data grid. It also deletes the claim that this restore was filling, unless the restore
// has switched to it.
func (r *Restoration) Discard(ctx context.Context) error {
	if err := r.stopIsolated(ctx); err != nil {
		return err
	}
	pair, err := r.n.claimsOf(ctx, r.Claim)
	if c := pair.named(r.Claim); err == nil && r.isOwn(c) && pair.aside(c) == asideFilling {
		return r.n.deleteClaim(ctx, c)
	}
	return err
}
