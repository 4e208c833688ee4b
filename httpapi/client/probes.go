package client

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
)

// Readiness reports whether a node should get requests.
type Readiness struct {
	Ready bool `json:"ready"`
	// Reason explains why the node is not ready.
	Reason string `json:"reason"`
	Node   string `json:"node"`
	// Role is leader, follower or candidate.
	Role         string `json:"role"`
	AppliedIndex uint64 `json:"applied_index"`
}

// NodeStatus is a node's own report of its health.
type NodeStatus struct {
	// Status is healthy or unhealthy.
	Status    string        `json:"status"`
	Service   string        `json:"service"`
	Version   string        `json:"version"`
	Timestamp time.Time     `json:"timestamp"`
	Node      string        `json:"node"`
	Storage   StorageStatus `json:"storage"`
	// AcceptsWrites is false if a write to this node would fail, and WhyNoWrites then has the cause.
	AcceptsWrites bool   `json:"accepts_writes"`
	WhyNoWrites   string `json:"why_no_writes"`
}

// StorageStatus is the health of a node's storage.
type StorageStatus struct {
	// Status is ok or error.
	Status  string `json:"status"`
	Message string `json:"message"`
	// Details is JSON. Only a node that stores its state in etcd sets it.
	Details json.RawMessage `json:"details"`
}

// probe calls a node once. It decodes the response even if the status is not a success.
func probe[T any](ctx context.Context, c *Client, path string) (T, error) {
	var value T
	k := read(nil)
	k.Path = core.JoinPath(path)
	k.NoRetry, k.AboutServer = true, true
	response, err := c.core.Do(ctx, k.Request)
	if answered, ok := errors.AsType[*core.Error](err); ok && answered.Status == 503 && json.Unmarshal(answered.Body, &value) == nil {
		return value, nil
	}
	if err != nil {
		return value, publicError(ctx, err)
	}
	return value, response.Decode(&value)
}

// Ready reports whether this node should get requests.
func (s Nodes) Ready(ctx context.Context) (Readiness, error) {
	return probe[Readiness](ctx, s.c, "readyz")
}

// Status returns this node's health.
func (s Nodes) Status(ctx context.Context) (NodeStatus, error) {
	return probe[NodeStatus](ctx, s.c, "health")
}

// Live calls this node's liveness probe. It returns an error if the process does not respond.
func (s Nodes) Live(ctx context.Context) error {
	_, err := probe[struct{}](ctx, s.c, "livez")
	return err
}

// Metrics reads the metrics of this node, as Prometheus does.
func (s Nodes) Metrics(ctx context.Context) (string, error) {
	k := read(nil)
	k.Path = core.JoinPath("metrics")
	return s.c.text(ctx, k, nil)
}

// OpenAPI returns this node's API description.
func (s Nodes) OpenAPI(ctx context.Context) (string, error) {
	k := read(nil)
	k.Path = core.JoinPath("openapi.yaml")
	return s.c.text(ctx, k, nil)
}

// Schema returns the JSON Schema of the files that Apply takes.
func (s Nodes) Schema(ctx context.Context) (string, error) {
	k := read(nil)
	k.Path = core.JoinPath("schema.json")
	return s.c.text(ctx, k, nil)
}
