package crm

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/oprc/oprc-pm/model"
)

// brokenClient is the client for a cluster whose settings are unusable.
type brokenClient struct {
	cluster string
	err     error
}

func (b *brokenClient) fail(call string) error {
	// The error may join several validation errors with line breaks, and the message must be one line.
	reason := "the cluster's settings cannot be used: " + strings.ReplaceAll(b.err.Error(), "\n", "; ")
	return &CallError{Cluster: b.cluster, Call: call, Class: ClassTerminal, Message: reason, NotSent: true}
}

// Health implements Client.
func (b *brokenClient) Health(context.Context) (model.ClusterHealth, error) {
	return model.ClusterHealth{}, b.fail(CallHealth)
}

// Deploy implements Client.
func (b *brokenClient) Deploy(context.Context, Origin, model.DeploymentUnit) (model.CRMResponse, error) {
	return model.CRMResponse{}, b.fail(CallDeploy)
}

// Change implements Client.
func (b *brokenClient) Change(context.Context, Origin, model.DeploymentUnit) error {
	return b.fail(CallChange)
}

// Status implements Client.
func (b *brokenClient) Status(context.Context, Origin, string) (model.CRMStatus, error) {
	return model.CRMStatus{}, b.fail(CallStatus)
}

// Record implements Client.
func (b *brokenClient) Record(context.Context, Origin, string) (model.DeploymentRecord, error) {
	return model.DeploymentRecord{}, b.fail(CallRecord)
}

// Records implements Client.
func (b *brokenClient) Records(context.Context, Origin, RecordFilter) ([]model.DeploymentRecord, error) {
	return nil, b.fail(CallRecords)
}

// Delete implements Client.
func (b *brokenClient) Delete(context.Context, Origin, string) error { return b.fail(CallDelete) }

// Topology implements Client.
func (b *brokenClient) Topology(context.Context) (model.TopologySnapshot, error) {
	return model.TopologySnapshot{}, b.fail(CallTopology)
}

// Close does nothing, because there is nothing to release.
func (b *brokenClient) Close() {}

func (*brokenClient) countInto(*atomic.Uint64) {}
