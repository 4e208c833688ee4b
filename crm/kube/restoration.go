package kube

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"github.com/oprc/oprc-pm/model"
)

const (
	// restoreAnnotation holds the id of the restore that created a claim.
	restoreAnnotation = "oprc-pm/restore"
	// savedAnnotation on a replaced claim holds the id of the backup that has its objects.
	savedAnnotation = "oprc-pm/saved-as"
)

// ErrNotSwitched is the cause of an ErrInvalid after which a restore can only be canceled.
var ErrNotSwitched = errors.New("the restore has not switched")

func notSwitched(message string) error {
	return &Error{Kind: ErrInvalid, Message: message, Err: ErrNotSwitched}
}

// Restoration takes the steps of one restore of objects in a namespace. Each step may be repeated, and returns
// ErrNotYet while it waits for Kubernetes.
type Restoration struct {
	n *Namespace
	RestoreTarget
	// livePod is where CheckRoom has last asked.
	livePod string
}

// RestoreTarget says what a Restoration works on.
type RestoreTarget struct {
	// ID is that of the restore, and Claim gets the backup's objects.
	ID, Claim string
	// Unit needs the id that its cluster has given it, its deployment, its class and its volume.
	Unit model.DeploymentUnit
}

// Restoration returns the steps of a restore. It sends no request.
func (n *Namespace) Restoration(target RestoreTarget) *Restoration {
	return &Restoration{n: n, RestoreTarget: target}
}

// ClaimsForRestore returns the claims that a restore would use for a unit. It changes nothing. The new claim has
// the name that the data grid does not mount, or a pod that waits for a lost claim would take it half filled.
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
	found.Room, _ = n.sharedRoom(ctx, id, "")
	return found, nil
}

// replaced describes a claim that a restore has replaced, or returns nil for any other.
func (p claimPair) replaced(name string) *model.ReplacedClaim {
	c := p.named(name)
	if c == nil || c.Metadata.deleting() || p.aside(c) == "" || p.aside(c) == asideFilling {
		return nil
	}
	return &model.ReplacedClaim{SavedAs: shorten(c.Metadata.Annotations[savedAnnotation])}
}

// Replaced describes a claim that a restore has replaced. It returns nil for any other, and if the claim is gone.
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

// isOwn reports whether this restore has created a claim, which may be nil.
func (r *Restoration) isOwn(c *claim) bool {
	return c != nil && !c.Metadata.deleting() && c.Metadata.Annotations[restoreAnnotation] == r.ID
}

// CreateClaim creates the claim to fill. It first deletes a claim of that name that is set aside, but never one
// with objects that are yet to be saved.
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
	// Kubernetes keeps the claim while an isolated data grid uses it.
	return cmp.Or(r.stopIsolated(ctx), notYet("claim %s is being deleted", r.Claim))
}

// createClaim creates the claim to fill like the live one, which may be nil.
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

// Switch makes the filled claim the live one, and moves the data grid there. If objection is not "", it only ends a
// switch that has begun, and otherwise returns ErrNotSwitched.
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
		// The version keeps this write from coming after the deletion of a claim whose restore was canceled.
		live := map[string]any{asideAnnotation: nil, replacesAnnotation: cmp.Or(old, &claim{}).Metadata.UID}
		if err := r.n.annotate(ctx, r.Claim, fresh.Metadata.ResourceVersion, live); err != nil {
			return err
		}
	}
	// The old claim must stay aside even if the new one is lost.
	if old != nil && old.Metadata.Annotations[asideAnnotation] == "" {
		// A person may have made it live again since it was last saved.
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

// Discard removes the isolated data grid, and the claim that this restore has not switched to.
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
