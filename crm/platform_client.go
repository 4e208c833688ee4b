package crm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// platformClient is the client for a platform CRM whose Kubernetes is also accessible. The CRM
// creates and deletes units. For anything that the CRM cannot do or does not report, the client
// uses the CRM's namespace directly.
type platformClient struct {
	closingClient
	caller
	namespace *kube.Namespace
	minScale  uint32
	// access is checked until all permissions have been confirmed. After that, a call that lacks one
	// reports it.
	access accessCheck
}

var _ Watcher = (*platformClient)(nil)

// newPlatformClient adds access to Kubernetes to a client. It sends no request.
func newPlatformClient(client closingClient, cfg ClusterConfig, set *metrics.Set, logger *slog.Logger) (*platformClient, error) {
	namespace, err := cfg.openKubernetes(*cfg.Kubernetes)
	if err != nil {
		return nil, fmt.Errorf("access to Kubernetes: %w", err)
	}
	logger.Debug("using Kubernetes to change and watch units", "cluster", cfg.Name)
	return &platformClient{closingClient: client, caller: newCaller(cfg, set), namespace: namespace, minScale: cfg.MinScale}, nil
}

// Health implements Client. It also reports missing permissions.
func (c *platformClient) Health(ctx context.Context) (model.ClusterHealth, error) {
	health, err := c.closingClient.Health(ctx)
	if err != nil {
		return health, err
	}
	health.InPlace = true
	c.access.result(ctx, func(ctx context.Context) accessResult { return checkRights(ctx, c.cluster, c.namespace) }).addTo(&health)
	return health, nil
}

// Close closes the connections to the CRM and to Kubernetes.
func (c *platformClient) Close() {
	c.access.close()
	c.closingClient.Close()
	c.namespace.Close()
}

func (c *platformClient) countInto(total *atomic.Uint64) {
	c.closingClient.countInto(total)
	c.caller.countInto(total)
}

// Deploy implements Client. If permissions allow, it first prepares the objects that the CRM will
// create for a new unit. A unit with secrets or a volume is deployed only once it is prepared.
func (c *platformClient) Deploy(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error) {
	if err := c.checkClass(unit); err != nil {
		return model.CRMResponse{}, err
	}
	err := c.once(ctx, CallDeploy, from, func(ctx context.Context) error {
		if unit.HasSecrets() {
			if err := c.namespace.PrepareSecrets(ctx, &unit); err != nil {
				return c.explain(CallDeploy, err)
			}
		}
		if unit.Volume != nil {
			return c.explain(CallDeploy, c.prepareVolume(ctx, &unit))
		}
		err := c.namespace.Prepare(ctx, unit.ID, unit.PackageName+"."+unit.ClassKey, nil)
		if errors.Is(err, kube.ErrForbidden) {
			return nil
		}
		return c.explain(CallDeploy, err)
	})
	if err != nil {
		return model.CRMResponse{}, err
	}
	return c.closingClient.Deploy(ctx, from, unit)
}

// Change implements Changer.
func (c *platformClient) Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error {
	functions := withMinScale(unit.Functions, c.minScale)
	return c.once(ctx, CallChange, from, func(ctx context.Context) error {
		var refusal, err error
		if unit.Volume != nil {
			refusal, err = c.fitClaim(ctx, &unit)
		}
		if err == nil {
			err = c.namespace.Change(ctx, unit.ID, functions)
		}
		return c.explain(CallChange, cmp.Or(err, refusal))
	})
}

// SyncUnit implements Watcher. The CRM reports a unit as running as soon as it has created its
// objects, and never checks again. So SyncUnit checks the unit's pods instead.
func (c *platformClient) SyncUnit(ctx context.Context, from Origin, id string, unit model.DeploymentUnit, note Note) (UnitState, error) {
	var state UnitState
	err := c.once(ctx, CallStatus, from, func(ctx context.Context) error {
		seen, err := c.namespace.Look(ctx, id, unit.Functions)
		if err != nil {
			return c.explain(CallStatus, err)
		}
		if !seen.Found {
			return c.fail(CallStatus, ClassNotFound, "it has no resource of that name", nil)
		}
		if state, err = c.tend(ctx, id, unit.Functions, unit.Volume, seen); err == nil && seen.Protected && seen.Grid.Pod != "" && note.Unit != "" && !seen.Note.Equal(note) {
			if err = c.namespace.Write(ctx, note); errors.Is(err, kube.ErrNotYet) {
				err = nil // the next check does it
			}
		}
		return c.explain(CallStatus, err)
	})
	return state, err
}

const (
	textMadeAgain = "parts of it were missing and are being recreated"
	textProtected = "its data grid is being protected from restarts"
)

// AwaitsFunctions is the message of a unit whose data grid was prepared but has not started.
const AwaitsFunctions = "its data grid begins when its functions are ready"

func newState(id, condition, message string) UnitState {
	return UnitState{CRMStatus: model.CRMStatus{ID: id, Status: condition, Message: &message, LastUpdated: time.Now().UTC().Format(time.RFC3339Nano)}}
}

// tend performs any action that an observed unit needs, and returns its state. functions and
// volume may be nil.
func (c *platformClient) tend(ctx context.Context, id string, functions []model.FunctionDeploymentSpec, volume *model.UnitVolume, seen kube.State) (UnitState, error) {
	if seen.SecretsDue {
		if err := c.namespace.SyncSecrets(ctx, id, functions); err != nil && !errors.Is(err, kube.ErrNotYet) {
			return UnitState{}, err
		}
	}
	if err := c.tendVolume(ctx, id, volume, &seen); err != nil {
		s, err := stateFrom(id, err)
		s.HasModules = seen.Modules
		return s, err
	}
	state := func(condition, message string) UnitState {
		s := newState(id, condition, message)
		s.Differs, s.ShardType, s.Remedy = seen.Differs, seen.ShardType, seen.Remedy && message == seen.Message
		s.Grid, s.HasModules, s.Held = seen.Grid.Process(), seen.Modules, seen.Held
		s.OldPods, s.Stuck = seen.OldPods, seen.Message != "" && message == seen.Message
		return s
	}
	switch {
	case seen.Held:
		if err := c.namespace.Begin(ctx, id); err != nil && !errors.Is(err, kube.ErrNotYet) {
			return UnitState{}, err
		}
		return state(conditionDeploying, cmp.Or(seen.Message, AwaitsFunctions)), nil
	case seen.Missing:
		if err := c.namespace.Restore(ctx, id, functions, volume); err != nil && !errors.Is(err, kube.ErrNotYet) {
			return UnitState{}, err
		}
		return state(conditionDeploying, textMadeAgain), nil
	case !seen.Protected:
		// Protect it before it counts as running, because from then on it holds objects.
		if err := c.namespace.Protect(ctx, id); err != nil && !errors.Is(err, kube.ErrNotYet) {
			return UnitState{}, err
		}
		s := state(conditionDeploying, cmp.Or(seen.Message, textProtected))
		s.Serves = seen.Ready
		return s, nil
	case seen.Current && seen.Ready:
		return state(conditionRunning, ""), nil
	case !seen.Ready && seen.Message != "":
		return state(conditionDown, seen.Message), nil
	}
	s := state(conditionDeploying, seen.Message)
	// The desired number of pods changes with the load.
	s.Serves = seen.Ready && seen.Carried && seen.Message == ""
	return s, nil
}

// Delete removes a unit, and succeeds only once its pods are gone. Its data grid keeps serving for
// half a minute, and anything written to it in that time would be lost.
func (c *platformClient) Delete(ctx context.Context, from Origin, id string) error {
	err := c.once(ctx, CallDelete, from, func(ctx context.Context) error {
		gone, err := c.namespace.Retire(ctx, id)
		switch {
		case errors.Is(err, kube.ErrForbidden):
			return nil // same as without access to Kubernetes
		case err != nil:
			return c.explain(CallDelete, err)
		case !gone:
			return c.fail(CallDelete, ClassPending, "its data grid is stopping", nil)
		}
		return nil
	})
	if err == nil {
		err = c.closingClient.Delete(ctx, from, id)
	}
	if err != nil {
		return err
	}
	return c.once(ctx, CallDelete, from, func(ctx context.Context) error {
		gone, err := c.namespace.Finish(ctx, id)
		switch {
		case errors.Is(err, kube.ErrForbidden):
			return nil // we cannot see the pods stop, same as without access
		case err != nil:
			return c.explain(CallDelete, err)
		case !gone:
			return c.fail(CallDelete, ClassPending, "its pods are stopping", nil)
		}
		return nil
	})
}

// Notes implements Watcher.
func (c *platformClient) Notes(ctx context.Context, from Origin, class string) (notes []Note, err error) {
	err = c.once(ctx, CallRecords, from, func(ctx context.Context) error {
		found, err := c.namespace.Notes(ctx, class)
		notes = found
		return c.explain(CallRecords, err)
	})
	return notes, err
}

// DataGrid implements Watcher.
func (c *platformClient) DataGrid(ctx context.Context, from Origin, id string) (grid DataGrid, err error) {
	err = c.once(ctx, CallObjects, from, func(ctx context.Context) error {
		found, err := c.namespace.DataGrid(ctx, id)
		grid = found
		return c.explain(CallObjects, err)
	})
	return grid, err
}

// explain converts a Kubernetes error into a CallError.
func (c *platformClient) explain(call string, err error) error {
	if err == nil {
		return nil
	}
	failed := &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Message: "Kubernetes: connection was lost", Err: err}
	var known *kube.Error
	if !errors.As(err, &known) {
		return failed
	}
	failed.Message = Printable(known.Message)
	if !strings.HasPrefix(failed.Message, "Kubernetes ") {
		failed.Message = "Kubernetes: " + failed.Message
	}
	switch {
	case errors.Is(err, kube.ErrNotFound):
		failed.Class = ClassNotFound
	case errors.Is(err, kube.ErrNotYet):
		failed.Class = ClassPending
	case errors.Is(err, kube.ErrForbidden):
		failed.Class, failed.Status = ClassTerminal, 403
	case errors.Is(err, kube.ErrInvalid), errors.Is(err, kube.ErrNoVolume):
		failed.Class, failed.Status = ClassTerminal, 422
	}
	return failed
}
