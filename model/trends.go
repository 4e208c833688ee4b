package model

import "time"

// Trends are the control plane's figures of the last hour, added up over its nodes.
type Trends struct {
	// Minutes has 60 entries, the oldest first. The last one is the current minute.
	Minutes []TrendMinute `json:"minutes"`
	// Missing names the nodes that could not be asked.
	Missing []string `json:"missing,omitempty"`
	// Only names the one node that is counted, if the nodes share an etcd and cannot ask each other.
	Only string `json:"only,omitempty"`
}

// TrendMinute holds the figures of one minute. A figure is nil if no node knows it.
type TrendMinute struct {
	At time.Time `json:"at"`
	// UnitsRunning counts the running units in reachable clusters at the end of the minute.
	UnitsRunning *int `json:"units_running,omitempty"`
	// ChangesPerSecond counts the writes of clients and of the leader's orchestration.
	ChangesPerSecond *float64 `json:"changes_per_second,omitempty"`
	// LatencyMS is the 99th percentile of the requests for documents, without those that wait.
	LatencyMS         *float64 `json:"latency_ms,omitempty"`
	CRMCallsPerSecond *float64 `json:"crm_calls_per_second,omitempty"`
	// Edits counts the requests that changed a package, deployment or cluster.
	Edits int `json:"edits,omitzero"`
	// Partial means that some nodes have no figures of this minute, so the rates may be too low.
	Partial bool `json:"partial,omitzero"`
}
