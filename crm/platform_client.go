package crm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// platformClient is the client for the OaaS platform's own CRM if this node also has access to that cluster's
// Kubernetes API. The CRM creates and deletes units. For anything that the CRM cannot do or does not report, the client
// uses the CRM's namespace directly.
type platformClient struct {
	closingClient
	caller
	namespace *kube.Namespace
	minScale  uint32
	// site is the tunnel to the cluster's agent. It is nil if the cluster is connected directly.
	site  *tunnel.Site
	sites *SiteAccess
	// access checks our Kubernetes permissions on each health probe until all of them have been confirmed. If a
	// permission is revoked later, the call that needs it reports that.
	access accessCheck
	// open is a context that Close cancels. unwatched means that the last attempt to watch the namespace failed for
	// lack of a Kubernetes permission.
	open      context.Context
	close     context.CancelFunc
	unwatched atomic.Bool
	// offline says whether the site's pods could start while the site is offline, as the last call of Inspect found. It
	// may be nil.
	offline atomic.Pointer[model.OfflineStart]
}

var (
	_ Kubernetes = (*platformClient)(nil)
	_ Pods       = (*platformClient)(nil)
)

// newPlatformClient adds access to Kubernetes to a client. It sends no request.
func newPlatformClient(client closingClient, cfg ClusterConfig, set *metrics.Set, logger *slog.Logger) (*platformClient, error) {
	namespace, err := cfg.openKubernetes(*cfg.Kubernetes)
	if err != nil {
		return nil, fmt.Errorf("access to Kubernetes: %w", err)
	}
	logger.Debug("using Kubernetes to change and watch units", "cluster", cfg.Name)
	c := &platformClient{closingClient: client, caller: newCaller(cfg, set), namespace: namespace, minScale: cfg.MinScale, site: cfg.site(), sites: cfg.Sites}
	c.open, c.close = context.WithCancel(context.Background())
	return c, nil
}

// Health implements Client. It also reports missing permissions.
func (c *platformClient) Health(ctx context.Context) (model.ClusterHealth, error) {
	health, err := c.closingClient.Health(ctx)
	if err != nil {
		return health, err
	}
	health.InPlace, health.Unwatched, health.OfflineStart = true, c.unwatched.Load(), c.offline.Load()
	c.access.result(ctx, func(ctx context.Context) accessResult { return checkRights(ctx, c.cluster, c.namespace) }).addTo(&health)
	return health, nil
}

// Close closes the connections to the CRM and to Kubernetes.
func (c *platformClient) Close() {
	c.close()
	c.access.close()
	c.closingClient.Close()
	c.namespace.Close()
}

func (c *platformClient) countInto(total *atomic.Uint64) {
	c.closingClient.countInto(total)
	c.caller.countInto(total)
}

// Deploy implements Client. If permissions allow, it first prepares the Kubernetes resources that the CRM will create
// for a new unit. A unit with secrets or a volume is deployed only after that preparation has succeeded.
func (c *platformClient) Deploy(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error) {
	if err := c.checkClass(unit); err != nil {
		return model.CRMResponse{}, err
	}
	found, err := c.checkClaim(ctx, from, unit.Volume)
	if err == nil {
		unit, err = c.CacheModules(ctx, from, unit)
	}
	if err != nil {
		return model.CRMResponse{}, err
	}
	err = c.inNamespace(ctx, CallDeploy, from, func(ctx context.Context) error {
		if unit.Volume != nil {
			return c.prepareOnVolume(ctx, &unit, found)
		}
		if err := c.prepareSecrets(ctx, &unit); err != nil {
			return err
		}
		if err := c.namespace.PrepareGrid(ctx, unit.ID, unit.PackageName+"."+unit.ClassKey, "", unit.ODGM, unit.Functions...); unit.ODGM.HasLimits() || !errors.Is(err, kube.ErrForbidden) {
			return err
		}
		return nil
	})
	if err != nil {
		return model.CRMResponse{}, err
	}
	return c.closingClient.Deploy(ctx, from, unit)
}

// prepareSecrets creates the Deployments of a new unit's functions that have secrets.
func (c *platformClient) prepareSecrets(ctx context.Context, unit *model.DeploymentUnit) error {
	if !unit.HasSecrets() {
		return nil
	}
	return c.namespace.PrepareSecrets(ctx, unit)
}

// Change implements Client.
func (c *platformClient) Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error {
	functions := withMinScale(unit.Functions, c.minScale)
	return c.inNamespace(ctx, CallChange, from, func(ctx context.Context) error {
		var refusal, err error
		if unit.Volume != nil {
			_, refusal, err = c.fitClaim(ctx, &unit, c.namespace.FindClaim(ctx, unit.Volume.Claim))
		}
		if err == nil {
			err = c.namespace.Change(ctx, unit.ID, functions)
		}
		return cmp.Or(err, refusal)
	})
}

// Delete removes a unit, and succeeds only once its pods are gone. It waits because a deleted data grid can keep
// serving for half a minute, and anything written to it in that time would be lost.
func (c *platformClient) Delete(ctx context.Context, from Origin, id string) error {
	err := c.untilGone(ctx, from, id, c.namespace.StopGrid, "its data grid is stopping")
	if err == nil {
		err = c.closingClient.Delete(ctx, from, id)
	}
	if err != nil {
		return err
	}
	return c.untilGone(ctx, from, id, c.namespace.FinishDeletion, "its pods are stopping")
}

// untilGone calls stop to take one step of a deletion. While pods are left, it fails with ClassPending and the given
// message.
func (c *platformClient) untilGone(ctx context.Context, from Origin, id string, stop func(context.Context, string) (bool, error), message string) error {
	return c.inNamespace(ctx, CallDelete, from, func(ctx context.Context) error {
		switch gone, err := stop(ctx, id); {
		case errors.Is(err, kube.ErrForbidden):
			return nil // we cannot see the pods stop, same as without access
		case err != nil, gone:
			return err
		}
		return c.fail(CallDelete, ClassPending, message, nil)
	})
}

// UnitNotes implements Kubernetes.
func (c *platformClient) UnitNotes(ctx context.Context, from Origin, class string) ([]Note, error) {
	return askNamespace(ctx, c, CallRecords, from, class, c.namespace.Notes)
}

// RunningFunctions implements Kubernetes.
func (c *platformClient) RunningFunctions(ctx context.Context, from Origin, id string) (string, error) {
	functions, err := askNamespace(ctx, c, CallStatus, from, id, c.namespace.Functions)
	if err != nil {
		return "", err
	}
	return c.DigestFunctions(functions), nil
}

// IsUntouched implements Kubernetes.
func (c *platformClient) IsUntouched(ctx context.Context, from Origin, id string) (bool, error) {
	return askNamespace(ctx, c, CallStatus, from, id, c.namespace.IsUntouched)
}

// DigestFunctions implements Kubernetes.
func (c *platformClient) DigestFunctions(functions []model.FunctionDeploymentSpec) string {
	return kube.FunctionsDigest(withMinScale(functions, c.minScale))
}

// DataGrid implements Kubernetes.
func (c *platformClient) DataGrid(ctx context.Context, from Origin, id string) (DataGrid, error) {
	return askNamespace(ctx, c, CallObjects, from, id, c.namespace.DataGrid)
}

// inNamespace runs do, which makes requests to Kubernetes. Together they count as one call to the cluster for the
// timeout, the concurrency limit and the metrics.
func (c *platformClient) inNamespace(ctx context.Context, call string, from Origin, do func(context.Context) error) error {
	return c.once(ctx, call, from, func(ctx context.Context) error { return c.explain(call, do(ctx)) })
}

// askNamespace is inNamespace for a function with one argument and one result.
func askNamespace[A, T any](ctx context.Context, c *platformClient, call string, from Origin, about A, ask func(context.Context, A) (T, error)) (answer T, err error) {
	err = c.inNamespace(ctx, call, from, func(ctx context.Context) (err error) {
		answer, err = ask(ctx, about)
		return err
	})
	return answer, err
}

// explain converts a Kubernetes error into a CallError.
func (c *platformClient) explain(call string, err error) error {
	if err == nil || errors.As(err, new(*CallError)) {
		return err
	}
	failed := &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Message: "Kubernetes: connection was lost", Err: err}
	if errors.Is(err, syscall.ECONNREFUSED) {
		failed.Reason = ReasonNotListening
	}
	var known *kube.Error
	if !errors.As(err, &known) {
		return failed
	}
	failed.Message = Printable(known.Message)
	if !known.NamesKubernetes {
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
