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

// The name of a claim is part of the ids of units, so plans, records and notes know only that name. After a restore
// it stands for two claims, see model.OtherClaim. The live one has the objects that are served, and the other is
// set aside.

const (
	// asideAnnotation is on a claim that no data grid may serve from, with one of the two values.
	asideAnnotation             = "oprc-pm/aside"
	asideFilling, asideReplaced = "filling", "replaced"
	// replacesAnnotation holds the UID of the claim that a restore has replaced with this one. So a single write
	// makes one claim live and sets the other aside, and no crash can leave both or neither live.
	replacesAnnotation = "oprc-pm/replaces"
)

// claimPair holds those of a volume's two claims that exist.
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

// named returns one of the claims, or nil.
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

// live returns the live claim. Errors: ErrNotFound if the volume has no claim, and ErrInvalid if it has some but
// not exactly one is live.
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

// hasNoLiveClaim reports whether an error is one of claimPair.live.
func hasNoLiveClaim(err error) bool {
	return errors.Is(err, ErrNotFound) || errors.Is(err, errNoLiveClaim)
}

// findClaim reads the live claim of a volume. Its errors are those of claimPair.live and of the requests.
func (n *Namespace) findClaim(ctx context.Context, name string) (claim, error) {
	pair, err := n.claimsOf(ctx, name)
	if err != nil {
		return claim{}, err
	}
	return pair.live()
}

// FoundClaim is the live claim of a volume, or the reason why there is none. The steps of one call share it,
// and each decides what that reason means. Do not keep it for a later call: a restore may switch the claims.
type FoundClaim struct {
	live claim
	err  error
	// owner is set by For.
	owner ClaimOwner
}

// FindClaim reads the claims of a volume, for CheckLayout, CheckVolume and EnsureClaim.
func (n *Namespace) FindClaim(ctx context.Context, name string) FoundClaim {
	live, err := n.findClaim(ctx, name)
	return FoundClaim{live: live, err: err}
}

// annotate changes annotations of a claim; nil removes one. With a version, it changes only that version.
func (n *Namespace) annotate(ctx context.Context, name, version string, annotations map[string]any) error {
	meta := map[string]any{"annotations": annotations}
	if version != "" {
		meta["resourceVersion"] = version
	}
	patch, _ := json.Marshal(map[string]any{"metadata": meta}) // strings always encode
	_, err := n.of(claims).Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: manager})
	return n.failed("patch", claims, err)
}

// deleteClaim deletes only the version of a claim that was read.
func (n *Namespace) deleteClaim(ctx context.Context, c *claim) error {
	only := &metav1.Preconditions{ResourceVersion: &c.Metadata.ResourceVersion}
	return n.failed("delete", claims, n.of(claims).Delete(ctx, c.Metadata.Name, metav1.DeleteOptions{Preconditions: only}))
}

// isOn reports whether a pod mounts one of the claims of a volume.
func (s *podSpec) isOn(volume string) bool {
	return model.BaseClaim(s.claim()) == model.BaseClaim(volume)
}

// moveGrid puts a unit's data grid on a claim, unless it is there. Kubernetes then replaces the pod.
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

// keepOnClaim moves a data grid that has a pod on another claim than the live one, and then returns ErrNotYet.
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
