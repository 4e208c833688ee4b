package plan

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// GridDigestOf returns a digest of the settings of a unit's data grid: everything that CRMs put into its environment
// variables. Different variables mean a new process, so a unit can be changed in place only if the digest stays the
// same.
//
// If data grids copy objects to each other, the information about the other data grids is left out: a data grid keeps
// working without knowing that another one was added or removed.
//
// Besides the grid's own settings, the digest covers the functions that it calls: the position of each in the list, and
// the address and fuel (CPU budget) of its WebAssembly module. The URLs of the functions' services follow from these.
// Their images, variables and resources are not included.
func GridDigestOf(unit model.DeploymentUnit) string {
	type function struct {
		Key, Module string
		Fuel        *uint64 `json:",omitempty"`
	}
	content := struct {
		Class, Template   string
		Grid              *model.UnitODGM
		Rows              map[string][]int `json:",omitempty"`
		Nodes             []uint64
		Functions         []function
		Telemetry         *model.TelemetryConfig
		SyncsPeriodically bool `json:",omitempty"`
	}{Class: unit.PackageName + "." + unit.ClassKey, Template: unit.SelectedTemplate, Telemetry: unit.Telemetry}
	content.SyncsPeriodically = unit.Volume.Sync() == model.SyncPeriodic // the guard reads that only at its start
	if unit.ODGM != nil {
		grid := *unit.ODGM
		if ReplicatesObjects(&unit) {
			content.Rows, content.Nodes = ownRows(&unit), slices.Clone(grid.EnvNodeIDs[unit.TargetCluster])
			grid.CollectionAssignments, grid.ReplicaCount = nil, nil
		} else {
			for _, ids := range grid.EnvNodeIDs {
				content.Nodes = append(content.Nodes, ids...)
			}
		}
		slices.Sort(content.Nodes)
		grid.EnvNodeIDs = nil // the grid is told only which members it has
		content.Grid = &grid
	}
	for _, f := range unit.Functions {
		called := function{Key: f.FunctionKey}
		if p := f.ProvisionConfig; p != nil && p.WasmModuleURL != nil {
			called.Module, called.Fuel = *p.WasmModuleURL, p.WasmFuel
		}
		content.Functions = append(content.Functions, called)
	}
	encoded, err := json.Marshal(content)
	if err != nil {
		panic(fmt.Sprintf("plan: encode data grid of deployment %s: %v", unit.DeploymentKey, err)) // see encode
	}
	return shortHash(sha256.Sum256(encoded))
}

// HasObjects reports whether the data grid of a class's units may hold objects that users would
// miss. Every unit has a data grid that accepts objects, whatever the class declares. So a class
// counts as having no objects only if it declares no state and all its functions are stateless.
func HasObjects(d *model.Deployment, class model.Class) bool {
	stateful := func(b model.FunctionBinding) bool { return !b.Stateless }
	return class.StateSpec != nil || d.ODGM != nil && len(d.ODGM.Collections) > 0 ||
		len(class.FunctionBindings) == 0 || slices.ContainsFunc(class.FunctionBindings, stateful)
}
