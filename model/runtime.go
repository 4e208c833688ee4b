package model

import "time"

// RuntimeState is the state of a class runtime (specification, section 2). Either a client wrote
// it, or the control plane did for one of its units.
type RuntimeState struct {
	Meta
	RuntimeObserved
	Key          string         `json:"key"`
	ClassKey     string         `json:"class_key"`
	DeploymentID string         `json:"deployment_id"`
	Status       string         `json:"status"`
	Health       string         `json:"health"`
	Metrics      RuntimeMetrics `json:"metrics"`
	LastUpdated  *time.Time     `json:"last_updated,omitempty"`
}

// RuntimeObserved is set only on runtime states that the control plane wrote. It is ignored in
// input.
type RuntimeObserved struct {
	// Cluster that runs the unit.
	Cluster string `json:"cluster,omitempty"`
}

// RuntimeMetrics are the metrics of a RuntimeState: CPU in cores, memory in bytes, latency in
// milliseconds.
type RuntimeMetrics struct {
	CPUUsage       float64 `json:"cpu_usage"`
	MemoryUsage    float64 `json:"memory_usage"`
	RequestCount   uint64  `json:"request_count"`
	ErrorCount     uint64  `json:"error_count"`
	AverageLatency float64 `json:"average_latency"`
}

// Valid reports whether all values are plausible: none is negative, infinite or NaN.
func (m RuntimeMetrics) Valid() bool {
	var c checker
	c.runtimeMetrics(m)
	return c.count() == 0
}

// Health values that the control plane reports for a unit.
const (
	// RuntimeHealthy: it is running, and its cluster reports no problem.
	RuntimeHealthy = "HEALTHY"
	// RuntimeDegraded: it is running, but a function is not ready, or it delivers less than was
	// requested.
	RuntimeDegraded = "DEGRADED"
	// RuntimeUnhealthy: it is down.
	RuntimeUnhealthy = "UNHEALTHY"
	// RuntimeUnknown: it is in transition, or its cluster has been lost for a while.
	RuntimeUnknown = "UNKNOWN"
)
