package model

import "strings"

// OfflineStart says whether the classes of a site would start after a power cut while its uplink is down. The
// leader reads that from the site's pods.
type OfflineStart struct {
	// Obstacles are those outside the units: in the gateway, the router and the agent.
	Obstacles []OfflineObstacle `json:"obstacles,omitempty"`
	// Units counts the units that have obstacles. Their records list them.
	Units uint32 `json:"units,omitempty"`
}

// NeedsUplink reports whether anything is known that would not start. s may be nil.
func (s *OfflineStart) NeedsUplink() bool { return s != nil && (len(s.Obstacles) > 0 || s.Units > 0) }

// NeedsUplinkText explains NeedsUplink to people.
func NeedsUplinkText(cluster string) string {
	return "not all of its classes would start after a power cut without the uplink; see oprc-pm describe cluster " + cluster
}

// OfflineObstacle is a container that needs its site's uplink to start.
type OfflineObstacle struct {
	Reason string `json:"reason"`
	// Workload is the label app of the container's pod, such as gateway. In a unit, it is the name of a
	// Kubernetes Deployment.
	Workload  string `json:"workload"`
	Container string `json:"container"`
	// Needs is the image, or the module's URL.
	Needs string `json:"needs,omitempty"`
	// Release is the Helm release that has installed the pod, if any.
	Release string `json:"release,omitempty"`
}

// The reasons of an OfflineObstacle. An init container may also have ReasonImagePullFailed.
const (
	// These containers have the imagePullPolicy Always: the gateway or the router, a data grid, a function
	// whose image has the tag latest or none, any other function, and any other container.
	ReasonPlatformPullsImage  = "PlatformPullsImage"
	ReasonDataGridPullsImage  = "DataGridPullsImage"
	ReasonFunctionHasLatest   = "FunctionHasLatest"
	ReasonFunctionPullsImage  = "FunctionPullsImage"
	ReasonContainerPullsImage = "ContainerPullsImage"
	// ReasonModuleNotCached: the agent has no whole copy of a module, and is fetching one.
	ReasonModuleNotCached = "ModuleNotCached"
	// ReasonModuleNotFromAgent: a data grid downloads a module from another server than the agent.
	ReasonModuleNotFromAgent = "ModuleNotFromAgent"
	// ReasonAgentWithoutVolume: a new pod of the agent starts with an empty cache.
	ReasonAgentWithoutVolume = "AgentWithoutVolume"
)

// MeansLatest reports whether an image has the tag latest, or neither a tag nor a digest. By default,
// Kubernetes pulls such an image at each start of its container.
func MeansLatest(image string) bool {
	name, _, hasDigest := strings.Cut(image, "@")
	_, tag, hasTag := strings.Cut(name[strings.LastIndexByte(name, '/')+1:], ":")
	return tag == "latest" || !hasTag && !hasDigest
}

// OfflineObstacles returns the unit's containers that need the site's uplink to start.
func (u UnitStatus) OfflineObstacles() []OfflineObstacle {
	if u.NeedsUplink == nil {
		return nil
	}
	return *u.NeedsUplink
}
