package model

import "slices"

// ModulesState tells whether a data grid has loaded its WebAssembly modules.
type ModulesState string

// The states of modules. All but ModulesCompiling are final for a process of the data grid.
const (
	ModulesCompiling ModulesState = "compiling"
	ModulesLoaded    ModulesState = "loaded"
	ModulesFailed    ModulesState = "failed"
	// ModulesUnverified: nothing can tell. The unit runs.
	ModulesUnverified ModulesState = "unverified"
)

// UnitModules is the verdict on the modules of a unit. An old record lacks it, so the zero
// value must allow nothing that could lose objects.
type UnitModules struct {
	State ModulesState `json:"state,omitempty"`
	// Message explains any state but ModulesLoaded.
	Message string `json:"message,omitempty"`
	// DeadMethods names the methods that fail, or is "all", if State is ModulesFailed. Release 0.8 recorded
	// none.
	DeadMethods string `json:"dead_methods,omitempty"`
	// GridPod identifies the process of the data grid that the verdict is about.
	GridPod string `json:"grid_pod,omitempty"`
	// Shards is the most shards that were seen open during a compilation, since the modules last
	// loaded. So a data grid that keeps starting over makes no progress.
	Shards uint32 `json:"shards,omitempty"`
	// Retries counts the processes that followed a failed one, since the modules last loaded.
	Retries uint32 `json:"retries,omitempty"`
	// NeverRan: the unit was seen before its data grid first started, and has not run since.
	NeverRan bool `json:"never_ran,omitempty"`
	// Inherited: the process may be older than this release of the control plane.
	Inherited bool `json:"inherited,omitempty"`
	// Cached: the data grid gets all modules from its site's agent, and so can start while the site is offline.
	Cached bool `json:"cached,omitempty"`
}

// HasModules reports whether a function of the unit is a WebAssembly module.
func (u DeploymentUnit) HasModules() bool {
	return slices.ContainsFunc(u.Functions, func(f FunctionDeploymentSpec) bool {
		return f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil
	})
}
