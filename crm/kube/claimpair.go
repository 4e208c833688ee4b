package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/oprc/oprc-pm/model"
)

// A unit's id depends on the name of its claim (PersistentVolumeClaim), so plans, unit records and Note annotations
// always use the claim's original name. A restore of a backup creates a second claim, so that name then stands for a
// pair of claims, see model.OtherClaim. The "live" claim has the objects that are served. The other claim is "set
// aside": a restore is filling it, or has replaced it.

const (
	// asideAnnotation marks a claim that no data grid may serve from. Its value is asideFilling while a restore fills
	// the claim, and asideReplaced once a restore has replaced it.
	asideAnnotation             = "oprc-pm/aside"
	asideFilling, asideReplaced = "filling", "replaced"
	// replacesAnnotation, on a claim that a restore has filled, holds the UID of the old claim that it replaces. So a
	// single write makes the new claim live and sets the old one aside, and no crash can leave both or neither live.
	replacesAnnotation = "oprc-pm/replaces"
)

// claimPair holds the existing claims of a volume, of which there are at most two.
type claimPair struct {
	base  string
	found []claim
}

// claimsOf reads the two claims of a volume. name may be that of either.
func (n *Namespace) claimsOf(ctx context.Context, name string) (claimPair, error) {
	pair := claimPair{base: model.BaseClaim(name)}
	for _, name := range []string{pair.base, model.OtherClaim(pair.base)} {
		switch c, err := get[claim](ctx, n, claims, name); {
		case err == nil:
			pair.found = append(pair.found, c)
		case !errors.Is(err, ErrNotFound):
			return pair, err
		}
	}
	return pair, nil
}

// named returns the claim of the pair with the given name, or nil.
func (p claimPair) named(name string) *claim {
	if at := slices.IndexFunc(p.found, func(c claim) bool { return c.Metadata.Name == name }); at >= 0 {
		return &p.found[at]
	}
	return nil
}

// aside returns why a claim is set aside, or "" if it is live.
func (p claimPair) aside(c *claim) string {
	other, own := p.named(model.OtherClaim(c.Metadata.Name)), c.Metadata.Annotations[asideAnnotation]
	if own == "" && other != nil && other.replaces(c) {
		return asideReplaced
	}
	return own
}

func (c *claim) replaces(old *claim) bool {
	uid := c.Metadata.Annotations[replacesAnnotation]
	return uid != "" && uid == old.Metadata.UID && c.Metadata.Annotations[asideAnnotation] == ""
}

// live returns the claim that is not set aside. Errors: ErrNotFound if the volume has no claim, and ErrInvalid if it
// has claims but not exactly one is live.
func (p claimPair) live() (claim, error) {
	var live []claim
	var aside []string
	for i := range p.found {
		if c := &p.found[i]; p.aside(c) == "" {
			live = append(live, *c)
		} else if !c.Metadata.deleting() {
			aside = append(aside, c.Metadata.Name)
		}
	}
	switch {
	case len(live) == 1:
		return live[0], nil
	case len(live) > 1:
		return claim{}, noLiveClaim("claims %s and %s both exist: give the one without the current objects the annotation %s=%s",
			p.base, model.OtherClaim(p.base), asideAnnotation, asideReplaced)
	case len(aside) > 0:
		return claim{}, noLiveClaim("its claim was deleted, and a restore has set aside %s; see A site whose disk is gone in docs/objects.md", model.NameList(aside))
	}
	return claim{}, &Error{Kind: ErrNotFound, Message: "claim " + p.base + " does not exist"}
}

var errNoLiveClaim = errors.New("not exactly one claim is live")

func noLiveClaim(format string, args ...any) error {
	return &Error{Kind: ErrInvalid, Message: fmt.Sprintf(format, args...), Err: errNoLiveClaim}
}

// hasNoLiveClaim reports whether err means that a volume has no claim, or not exactly one live claim.
func hasNoLiveClaim(err error) bool {
	return errors.Is(err, ErrNotFound) || errors.Is(err, errNoLiveClaim)
}

// findClaim reads the claims of a volume, and returns the live one. It returns the error of a failed request, or an
// error of claimPair.live.
func (n *Namespace) findClaim(ctx context.Context, name string) (claim, error) {
	pair, err := n.claimsOf(ctx, name)
	if err != nil {
		return claim{}, err
	}
	return pair.live()
}

// FoundClaim is the result of FindClaim: the claim from which a volume's objects are served, or the error if there is
// none. The steps of one attempt to deploy a unit share it, and each step handles the error in its own way. Do not keep
// it for a later attempt: a restore may make the other claim the live one.
type FoundClaim struct {
	live claim
	err  error
	// owner is the deployment that wants the claim, as set by WithOwner.
	owner ClaimOwner
}

// FindClaim reads the claims of a volume, for CheckLayout, CheckVolume and EnsureClaim.
func (n *Namespace) FindClaim(ctx context.Context, name string) FoundClaim {
	live, err := n.findClaim(ctx, name)
	return FoundClaim{live: live, err: err}
}

// annotate changes annotations of a claim; a nil value removes one. If version is not empty, the patch applies only to
// that resourceVersion.
func (n *Namespace) annotate(ctx context.Context, name, version string, annotations map[string]any) error {
	meta := map[string]any{"annotations": annotations}
	if version != "" {
		meta["resourceVersion"] = version
	}
	patch, _ := json.Marshal(map[string]any{"metadata": meta}) // strings always encode
	_, err := n.of(claims).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: manager})
	return n.failed("patch", claims, err)
}

// deleteClaim deletes a claim, but only if it has not changed since it was read.
func (n *Namespace) deleteClaim(ctx context.Context, c *claim) error {
	only := &metav1.Preconditions{ResourceVersion: &c.Metadata.ResourceVersion}
	return n.failed("delete", claims, n.of(claims).Delete(ctx, c.Metadata.Name, metav1.DeleteOptions{Preconditions: only}))
}

// isOn reports whether a pod mounts one of the claims of a volume.
func (s *podSpec) isOn(volume string) bool {
	return model.BaseClaim(s.claim()) == model.BaseClaim(volume)
}

// moveGrid makes a unit's data grid mount the given claim, unless it already does. Kubernetes then replaces the pod.
func (n *Namespace) moveGrid(ctx context.Context, u *unit, claim string) error {
	grid := u.grid()
	if grid == nil {
		return nil
	}
	if grid.Spec.Template.Spec.claim() != claim {
		security, err := n.volumeSecurity(ctx)
		if err != nil {
			return err
		}
		container := map[string]any{"name": gridContainer}
		pod := map[string]any{"terminationGracePeriodSeconds": int64(shortGrace), "containers": []any{container}}
		spec := map[string]any{"template": map[string]any{"spec": pod}}
		mount(spec, pod, container, security, claim)
		if err := n.apply(ctx, volumeManager, grid, true, spec); err != nil {
			return err
		}
	}
	if !grid.Spec.Paused || grid.waits() || grid.Spec.Replicas == 0 {
		return nil
	}
	own, err := n.gridPods(ctx, u.base)
	if err != nil || slices.ContainsFunc(own, func(p pod) bool { return p.Spec.claim() == claim }) {
		return err
	}
	grid.Metadata.ResourceVersion = "" // its status may change all the time
	if err := n.keepImage(ctx, grid, own); err != nil {
		return err
	}
	return n.replaceGridPod(ctx, grid)
}

// keepOnClaim checks that the pods of a data grid mount the live claim. If one does not, it moves the data grid to that
// claim and returns ErrNotYet.
func (n *Namespace) keepOnClaim(ctx context.Context, id string, own []pod, live string) error {
	if !slices.ContainsFunc(own, func(p pod) bool { return !p.Metadata.deleting() && p.Spec.claim() != live }) {
		return nil
	}
	u, err := n.changeable(ctx, id)
	if err == nil {
		err = n.moveGrid(ctx, u, live)
	}
	if err != nil {
		return err
	}
	return notYet("its data grid is moving to claim %s", live)
}
