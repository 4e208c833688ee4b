package model

// RestartState says how far a restart of functions is.
type RestartState string

// The states of a restart.
const (
	// RestartNoPods: all functions are WebAssembly modules, so there is nothing to restart.
	RestartNoPods RestartState = "no_pods"
	// RestartDone: all pods are ready, and none is older than the last restart that the cluster
	// accepted.
	RestartDone RestartState = "done"
	// RestartUnderWay: new pods are not ready yet, or old ones still run.
	RestartUnderWay RestartState = "restarting"
	// RestartFailed: the cluster did not accept the restart, or can't tell how far it is.
	RestartFailed RestartState = "failed"
)

// FunctionRestart is the state of a restart of a deployment's functions.
type FunctionRestart struct {
	// State is that of the cluster that is furthest from done.
	State RestartState `json:"state"`
	// Clusters are sorted by name.
	Clusters []ClusterRestart `json:"clusters"`
}

// ClusterRestart is the state of a restart in one cluster.
type ClusterRestart struct {
	Cluster string       `json:"cluster"`
	State   RestartState `json:"state"`
	// OldPods: a pod from before the last restart may still answer calls.
	OldPods bool `json:"old_pods,omitempty"`
	// Message says why the restart failed, or what it waits for.
	Message string `json:"message,omitempty"`
}
