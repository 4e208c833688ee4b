package crm

import (
	"context"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Volumes is a Client that can put data grids on volumes.
type Volumes interface {
	// RequireClaim returns an error if the claim was deleted.
	RequireClaim(ctx context.Context, from Origin, name string) error
	// VerifyGrid returns Running if the data grid of a unit has opened all shards on its volume.
	// Differs then means that the claim is not as requested.
	VerifyGrid(ctx context.Context, from Origin, id string, volume *model.UnitVolume) (UnitState, error)
	// StandBy is SyncUnit for a unit whose content is no longer desired; volume may be nil. If a
	// successor took over the volume and is gone, the unit's data grid starts again.
	StandBy(ctx context.Context, from Origin, id string, volume *model.UnitVolume) (UnitState, error)
}

// VolumeAdmin is a Client that serves user requests about volumes.
type VolumeAdmin interface {
	// CheckVolume checks whether a unit can get its volume, without changing anything; see NoVolume
	// for the error. It returns the claim if that is bound or has a source.
	CheckVolume(ctx context.Context, from Origin, unit model.DeploymentUnit) (claim model.BoundClaim, err error)
	// Restart replaces the pod of a data grid on a volume.
	Restart(ctx context.Context, from Origin, id string) error
}

var (
	_ Volumes     = (*platformClient)(nil)
	_ VolumeAdmin = (*platformClient)(nil)
)

// HandedOver is the message of a unit whose successor has taken over its volume.
const HandedOver = "its successor has taken over the volume"

// NoVolume returns the reason if err means that a cluster provides no volume, and "" otherwise.
func NoVolume(err error) string {
	if known, is := errors.AsType[*kube.Error](err); is && errors.Is(known, kube.ErrNoVolume) {
		return Printable(known.Message)
	}
	return ""
}

// CheckVolume implements VolumeAdmin.
func (c *platformClient) CheckVolume(ctx context.Context, from Origin, unit model.DeploymentUnit) (claim model.BoundClaim, err error) {
	err = c.once(ctx, CallStatus, from, func(ctx context.Context) (err error) {
		claim, err = c.checkVolume(ctx, &unit)
		return c.explain(CallStatus, err)
	})
	return claim, err
}

func (c *platformClient) checkVolume(ctx context.Context, unit *model.DeploymentUnit) (model.BoundClaim, error) {
	claim, err := c.namespace.CheckVolume(ctx, unit)
	if kube.LacksRight(err) {
		err = &kube.Error{Kind: kube.ErrNoVolume, Message: fmt.Sprintf("the rights for claims are missing; to grant them, run %s", grantCommand(ctx, c.cluster, c.namespace))}
	}
	return claim, err
}

// prepareVolume creates the claim of a new unit, and the Deployment that mounts it.
func (c *platformClient) prepareVolume(ctx context.Context, unit *model.DeploymentUnit) error {
	if _, err := c.checkVolume(ctx, unit); err != nil {
		return err
	}
	// VerifyGrid reports a claim that still differs, and the change that follows reports why.
	if _, err := c.fitClaim(ctx, unit); err != nil {
		return err
	}
	return c.namespace.Prepare(ctx, unit.ID, unit.PackageName+"."+unit.ClassKey, unit.Volume)
}

// fitClaim creates or expands the claim of a unit. refusal is why the claim cannot get the requested
// size or storage class. That must not block the unit: it can use the claim as it is.
func (c *platformClient) fitClaim(ctx context.Context, unit *model.DeploymentUnit) (refusal, err error) {
	if err := c.namespace.EnsureClaim(ctx, unit); err != nil {
		return nil, err
	}
	if err = c.namespace.GrowClaim(ctx, unit.Volume); errors.Is(err, kube.ErrInvalid) {
		return err, nil
	}
	return nil, err
}

// tendVolume moves a data grid onto its volume. An error explains why it is not there yet.
func (c *platformClient) tendVolume(ctx context.Context, id string, volume *model.UnitVolume, seen *kube.State) error {
	switch {
	case volume == nil, seen.Held, seen.Missing:
		return nil
	case seen.Outdated:
		if err := c.namespace.Renew(ctx, id); err != nil {
			return err
		}
		return &kube.Error{Kind: kube.ErrNotYet, Message: "its data grid is switching to another image"}
	case !seen.Grid.Ready:
		return c.namespace.TakeVolume(ctx, id, volume)
	}
	return nil
}

// stateFrom converts an error about a volume into the unit's state. Other errors are returned as
// errors.
func stateFrom(id string, err error) (UnitState, error) {
	switch {
	case err == nil:
		return newState(id, conditionRunning, ""), nil
	case errors.Is(err, kube.ErrNotYet):
		return newState(id, conditionDeploying, err.Error()), nil
	case errors.Is(err, kube.ErrInvalid), errors.Is(err, kube.ErrNoVolume):
		state := newState(id, conditionDown, err.Error())
		state.NoVolume, state.Unchecked = NoVolume(err), errors.Is(err, kube.ErrUnchecked)
		return state, nil
	}
	return UnitState{}, err
}

// RequireClaim implements Volumes.
func (c *platformClient) RequireClaim(ctx context.Context, from Origin, name string) error {
	return c.once(ctx, CallStatus, from, func(ctx context.Context) error {
		return c.explain(CallStatus, c.namespace.RequireClaim(ctx, name))
	})
}

// VerifyGrid implements Volumes.
func (c *platformClient) VerifyGrid(ctx context.Context, from Origin, id string, volume *model.UnitVolume) (state UnitState, err error) {
	err = c.once(ctx, CallObjects, from, func(ctx context.Context) (err error) {
		if state, err = stateFrom(id, c.namespace.VerifyGrid(ctx, id, volume)); state.Status == conditionRunning {
			state.Differs, err = c.namespace.ClaimDiffers(ctx, volume)
		}
		return c.explain(CallObjects, err)
	})
	return state, err
}

// StandBy implements Volumes.
func (c *platformClient) StandBy(ctx context.Context, from Origin, id string, volume *model.UnitVolume) (state UnitState, err error) {
	err = c.once(ctx, CallStatus, from, func(ctx context.Context) error {
		taken, err := c.namespace.VolumeTaken(ctx, id)
		if err != nil {
			return c.explain(CallStatus, err)
		}
		seen, err := c.namespace.Look(ctx, id, nil)
		switch {
		case err != nil:
		case taken && !seen.Grid.Ready:
			state = newState(id, conditionDeploying, HandedOver)
		default:
			seen.Current = true // its content does not matter here
			state, err = c.tend(ctx, id, nil, volume, seen)
		}
		return c.explain(CallStatus, err)
	})
	return state, err
}

// Restart implements VolumeAdmin.
func (c *platformClient) Restart(ctx context.Context, from Origin, id string) error {
	return c.once(ctx, CallChange, from, func(ctx context.Context) error {
		return c.explain(CallChange, c.namespace.Restart(ctx, id))
	})
}
