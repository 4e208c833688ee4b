package crm

import (
	"context"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// NoVolumeReason returns the reason if err means that a cluster provides no volume, and "" otherwise.
func NoVolumeReason(err error) string {
	if known, is := errors.AsType[*kube.Error](err); is && errors.Is(known, kube.ErrNoVolume) {
		return Printable(known.Message)
	}
	return ""
}

// CheckVolume implements Pods.
func (c *platformClient) CheckVolume(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.BoundClaim, error) {
	return askNamespace(ctx, c, CallStatus, from, &unit, func(ctx context.Context, unit *model.DeploymentUnit) (model.BoundClaim, error) {
		return c.checkVolume(ctx, unit, c.namespace.FindClaim(ctx, unit.Volume.Claim))
	})
}

func (c *platformClient) checkVolume(ctx context.Context, unit *model.DeploymentUnit, found kube.FoundClaim) (model.BoundClaim, error) {
	claim, err := c.namespace.CheckVolume(ctx, unit, found)
	if kube.IsMissingPermission(err) {
		err = &kube.Error{Kind: kube.ErrNoVolume, Message: fmt.Sprintf("the rights for claims are missing; to grant them, run %s", grantCommand(ctx, c.cluster, c.namespace))}
	}
	if known, is := errors.AsType[*kube.Error](err); is && errors.Is(known, kube.ErrNoVolume) {
		err = &kube.Error{Kind: kube.ErrNoVolume, Message: known.Message + "; to choose memory, set state_spec.persistent: false", Err: known.Err}
	}
	return claim, err
}

// checkClaim reads the PersistentVolumeClaim for v, the volume of a new unit; v may be nil. It checks the claim's owner
// and, with Origin.CheckClaimLayout, whether the new data grid would find the objects already stored there. It is the
// first step of a deploy call, so a unit that fails these checks downloads no module and creates nothing in Kubernetes.
func (c *platformClient) checkClaim(ctx context.Context, from Origin, v *model.UnitVolume) (found kube.FoundClaim, _ error) {
	if v == nil {
		return found, nil
	}
	err := c.inNamespace(ctx, CallDeploy, from, func(ctx context.Context) error {
		found = c.namespace.FindClaim(ctx, v.Claim).WithOwner(from.Owner)
		if err := c.namespace.CheckOwner(found); err != nil || !from.CheckClaimLayout {
			return err
		}
		return found.CheckLayout(*v)
	})
	return found, err
}

// prepareOnVolume creates the PersistentVolumeClaim of a new unit, and the Kubernetes Deployments that use the unit's
// secrets or mount the claim.
func (c *platformClient) prepareOnVolume(ctx context.Context, unit *model.DeploymentUnit, found kube.FoundClaim) error {
	if err := c.prepareSecrets(ctx, unit); err != nil {
		return err
	}
	if _, err := c.checkVolume(ctx, unit, found); err != nil {
		return err
	}
	// If the claim cannot be resized, ignore that here. A later status call (the step unitphase.VerifyGrid) detects
	// that the claim differs from the request. That leads to a call of Change, which reports the reason.
	claim, _, err := c.fitClaim(ctx, unit, found)
	if err != nil {
		return err
	}
	return c.namespace.PrepareGrid(ctx, unit.ID, unit.PackageName+"."+unit.ClassKey, claim, unit.ODGM, unit.Functions...)
}

// fitClaim creates or expands the claim that a unit currently uses, and returns its name. refusal is why the claim
// cannot get the requested size or storage class. A refusal must not block the unit, which can use the claim as it is.
func (c *platformClient) fitClaim(ctx context.Context, unit *model.DeploymentUnit, found kube.FoundClaim) (name string, refusal, err error) {
	if name, err = c.namespace.EnsureClaim(ctx, unit, found); err != nil {
		return "", nil, err
	}
	if err = c.namespace.GrowClaim(ctx, unit.Volume); errors.Is(err, kube.ErrInvalid) {
		return name, err, nil
	}
	return name, nil, err
}

// ClaimsForRestore implements Pods.
func (c *platformClient) ClaimsForRestore(ctx context.Context, id string) (model.RestoreClaims, error) {
	return askNamespace(ctx, c, CallStatus, Origin{}, id, c.namespace.ClaimsForRestore)
}

// Restoration implements Pods.
func (c *platformClient) Restoration(target kube.RestoreTarget) *kube.Restoration {
	return c.namespace.Restoration(target)
}

// RequireClaim implements Kubernetes.
func (c *platformClient) RequireClaim(ctx context.Context, from Origin, name string) error {
	return c.inNamespace(ctx, CallStatus, from, func(ctx context.Context) error { return c.namespace.RequireClaim(ctx, name) })
}

// MarkClaim implements Kubernetes.
func (c *platformClient) MarkClaim(ctx context.Context, from Origin, v model.UnitVolume) error {
	return c.inNamespace(ctx, CallDelete, from, func(ctx context.Context) error { return c.namespace.MarkClaim(ctx, v, from.Owner) })
}
