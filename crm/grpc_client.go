package crm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/model"
)

// GRPCClient is the Client for the OaaS platform's own CRMs, which speak gRPC. The first call opens the connection.
// After a long idle time the connection closes, and gRPC's goroutines exit. Close the client when it is no longer
// needed.
type GRPCClient struct {
	caller
	cfg  ClusterConfig
	pool *grpcPool
	now  func() time.Time
}

var _ Client = (*GRPCClient)(nil)

// NewGRPCClient creates the client of one cluster. It does no I/O. logger may be nil.
func NewGRPCClient(cfg ClusterConfig, set *metrics.Set, logger *slog.Logger) (*GRPCClient, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("configure cluster %q: %w", cfg.Name, err)
	}
	base, err := parseBaseURL(cfg.BaseURL)
	if err != nil {
		return nil, err
	}
	logger = cmp.Or(logger, slog.New(slog.DiscardHandler))
	pool := &grpcPool{cfg: cfg, target: hostPort(base)}
	if base.Scheme == "https" {
		pool.trust = newTrust(cfg, base.Hostname(), logger.With("cluster", cfg.Name))
	}
	return &GRPCClient{
		caller: newCaller(cfg, set), cfg: cfg, pool: pool, now: time.Now,
	}, nil
}

// Close releases the connection. Calls in flight continue. Later calls fail with ClassRetryable, so that they can be
// retried with a client that replaces this one.
func (c *GRPCClient) Close() { c.pool.close() }

// A method is one call of a gRPC service method, ready to run on a connection.
type method func(ctx context.Context, conn grpc.ClientConnInterface, options ...grpc.CallOption) error

// unary binds a service method to its request and to the destination of its response.
func unary[Client, Request, Answer any](
	service func(grpc.ClientConnInterface) Client,
	call func(Client, context.Context, *Request, ...grpc.CallOption) (*Answer, error),
	request *Request, into **Answer,
) method {
	return func(ctx context.Context, conn grpc.ClientConnInterface, options ...grpc.CallOption) (err error) {
		*into, err = call(service(conn), ctx, request, options...)
		return err
	}
}

// checked wraps a method whose response may contain a rejection although the RPC succeeded. The second argument returns
// that rejection as an error.
func checked(do method, judge func() error) method {
	return func(ctx context.Context, conn grpc.ClientConnInterface, options ...grpc.CallOption) error {
		if err := do(ctx, conn, options...); err != nil {
			return err
		}
		return judge()
	}
}

// exchange performs one attempt of a call.
func (c *GRPCClient) exchange(ctx context.Context, call string, from Origin, do method) error {
	authorization, err := c.credentials.authorization()
	if err != nil {
		return c.notSent(call, ClassTerminal, credentialsReason(err), err)
	}
	conn, release, err := c.pool.acquire()
	switch {
	case errors.Is(err, errClientClosed):
		return c.notSent(call, ClassRetryable, errClientClosed.Error(), nil)
	case err != nil:
		return c.notSent(call, ClassTerminal, tlsReason(err), err)
	}
	defer release()

	pairs := make([]string, 0, 12)
	for _, h := range from.headers() {
		pairs = append(pairs, h.name, h.value)
	}
	if authorization != "" {
		pairs = append(pairs, headerAuthorization, authorization)
	}
	var answer grpcAnswer
	err = do(metadata.AppendToOutgoingContext(ctx, pairs...), conn.conn,
		grpc.Header(&answer.header), grpc.Trailer(&answer.trailer), grpc.Peer(&answer.peer))
	if _, ok := errors.AsType[*CallError](err); err == nil || ok {
		return err
	}
	return c.callError(ctx, call, err, &answer, conn)
}

// read performs a call that may be retried.
func (c *GRPCClient) read(ctx context.Context, call string, from Origin, do method) error {
	return c.caller.read(ctx, call, from, func(ctx context.Context) error { return c.exchange(ctx, call, from, do) })
}

// send performs a call without retries.
func (c *GRPCClient) send(ctx context.Context, call string, from Origin, do method) error {
	return c.caller.once(ctx, call, from, func(ctx context.Context) error { return c.exchange(ctx, call, from, do) })
}

// Health implements Client. If the CRM cannot report its cluster's health, Health falls back to the
// plain health check.
func (c *GRPCClient) Health(ctx context.Context) (model.ClusterHealth, error) {
	var answer *crmpb.CrmEnvHealth
	err := c.read(ctx, CallHealth, Origin{}, unary(crmpb.NewCrmInfoServiceClient, crmpb.CrmInfoServiceClient.GetEnvHealth, &crmpb.CrmEnvRequest{}, &answer))
	if err == nil {
		return healthFromProto(answer, c.cluster, c.now()), nil
	}
	if failed, ok := errors.AsType[*CallError](err); !ok || failed.Status == 0 {
		return model.ClusterHealth{}, err // no response, so the fallback would get none either
	}
	var serving *crmpb.HealthCheckResponse
	checkErr := c.send(ctx, CallHealth, Origin{}, unary(crmpb.NewHealthServiceClient, crmpb.HealthServiceClient.Check, &crmpb.HealthCheckRequest{}, &serving))
	if checkErr != nil {
		return model.ClusterHealth{}, err // the first error is more informative
	}
	return servingFromProto(serving, c.cluster, c.now()), nil
}

// Deploy implements Client.
func (c *GRPCClient) Deploy(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error) {
	from.Deployment = cmp.Or(from.Deployment, unit.DeploymentKey)
	if err := c.checkClass(unit); err != nil {
		return model.CRMResponse{}, err
	}
	unit.Functions = withMinScale(unit.Functions, c.cfg.MinScale)
	request := &crmpb.DeployRequest{DeploymentUnit: unitToProto(unit, c.now())}
	var answer *crmpb.DeployResponse
	err := c.send(ctx, CallDeploy, from, checked(
		unary(crmpb.NewDeploymentServiceClient, crmpb.DeploymentServiceClient.Deploy, request, &answer),
		func() error {
			if err := c.statusCodeError(CallDeploy, answer.GetStatus(), answer.Message); err != nil {
				return err
			}
			if id := answer.GetDeploymentId(); id != "" && !usableID(id) {
				return c.fail(CallDeploy, ClassRetryable, reasonGaveBadID, nil)
			}
			return nil
		}))
	if err != nil {
		return model.CRMResponse{}, err
	}
	return model.CRMResponse{ID: answer.GetDeploymentId(), Status: "accepted", Message: printablePointer(answer.Message)}, nil
}

// maxClassName limits the length of PACKAGE.CLASS to that of a Kubernetes label value, because the CRM labels the data
// grid with that name. A class with a longer name would run without a data grid.
const maxClassName = 63

// checkClass refuses units that the platform would run without a data grid.
func (c *caller) checkClass(unit model.DeploymentUnit) error {
	class := unit.PackageName + "." + unit.ClassKey
	if len(class) <= maxClassName {
		return nil
	}
	return c.fail(CallDeploy, ClassTerminal, fmt.Sprintf(
		"%.80s has %d characters, but the platform creates no data grid for a name longer than %d", class, len(class), maxClassName), nil)
}

// Change implements Client. The platform's CRM has no call that changes a unit, so Change always returns the error that
// says that access to Kubernetes is needed.
func (c *GRPCClient) Change(context.Context, Origin, model.DeploymentUnit) error {
	return NoAccessError(c.cluster, CallChange)
}

// Status implements Client. If the response does not show whether the unit is running, Status also
// fetches its record.
func (c *GRPCClient) Status(ctx context.Context, from Origin, id string) (model.CRMStatus, error) {
	answer, err := c.deploymentStatus(ctx, CallStatus, from, id)
	if err != nil {
		return model.CRMStatus{}, err
	}
	status, known := statusFromProto(answer, id, c.now())
	if known {
		return status, nil
	}
	record, err := c.anyRecord(ctx, from, id)
	if err != nil {
		return model.CRMStatus{}, err
	}
	return statusFromRecord(status, record), nil
}

// deploymentStatus fetches the CRM's view of a unit.
func (c *GRPCClient) deploymentStatus(ctx context.Context, call string, from Origin, id string) (*crmpb.GetDeploymentStatusResponse, error) {
	if !usableID(id) {
		return nil, c.notSent(call, ClassTerminal, reasonBadID, nil)
	}
	var answer *crmpb.GetDeploymentStatusResponse
	request := &crmpb.GetDeploymentStatusRequest{DeploymentId: id}
	err := c.send(ctx, call, from, checked(
		unary(crmpb.NewDeploymentServiceClient, crmpb.DeploymentServiceClient.GetDeploymentStatus, request, &answer),
		func() error {
			if answer.GetStatus() != crmpb.StatusCode_NOT_FOUND {
				return nil // the other codes describe the unit's state
			}
			return c.statusCodeError(call, answer.GetStatus(), answer.Message)
		}))
	return answer, err
}

// Delete implements Client.
func (c *GRPCClient) Delete(ctx context.Context, from Origin, id string) error {
	if !usableID(id) {
		return c.notSent(CallDelete, ClassTerminal, reasonBadID, nil)
	}
	var answer *crmpb.DeleteDeploymentResponse
	request := &crmpb.DeleteDeploymentRequest{DeploymentId: id}
	err := c.send(ctx, CallDelete, from, checked(
		unary(crmpb.NewDeploymentServiceClient, crmpb.DeploymentServiceClient.DeleteDeployment, request, &answer),
		func() error { return c.statusCodeError(CallDelete, answer.GetStatus(), answer.Message) }))
	if ClassOf(err) == ClassNotFound {
		return nil
	}
	return err
}

// Topology implements Client.
func (c *GRPCClient) Topology(ctx context.Context) (model.TopologySnapshot, error) {
	var answer *crmpb.TopologySnapshot
	err := c.read(ctx, CallTopology, Origin{}, unary(crmpb.NewTopologyServiceClient, crmpb.TopologyServiceClient.GetTopology, &crmpb.TopologyRequest{}, &answer))
	if err != nil {
		return model.TopologySnapshot{}, err
	}
	return topologyFromProto(answer), nil
}
