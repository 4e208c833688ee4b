package plan

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// GridOf digests what the data grid of a unit is made with: all that CRMs put into
// its environment. Another environment is another process, so a unit cannot be changed in
// place to one with another digest.
//
// Where data grids copy objects to each other, what one is told of the others does not
// count: it goes on without knowing that another one came or went.
//
// Besides the grid itself, that is the functions it calls, each by its position and
// the address and fuel of its module; the URLs of their services follow from these. Their images,
// variables and resources are not part of it.
func GridOf(unit model.DeploymentUnit) string {
	type function struct {
		Key, Module string
		Fuel        *uint64 `json:",omitempty"`
	}
	content := struct {
		Class, Template string
		Grid            *model.UnitODGM
		Rows            map[string][]int `json:",omitempty"`
		Nodes           []uint64
		Functions       []function
		Telemetry       *model.TelemetryConfig
	}{Class: unit.PackageName + "." + unit.ClassKey, Template: unit.SelectedTemplate, Telemetry: unit.Telemetry}
	if unit.ODGM != nil {
		grid := *unit.ODGM
		if Copies(&unit) {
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

// holdsObjects tells whether the data grid of a class's units may hold objects that somebody
// would miss. Every unit has one that takes them, whatever the class says. So only a class all
// of whose functions do without, and that describes no state, counts as one without objects.
func holdsObjects(d *model.Deployment, class model.Class) bool {
	stateful := func(b model.FunctionBinding) bool { return !b.Stateless }
	return class.StateSpec != nil || d.ODGM != nil && len(d.ODGM.Collections) > 0 ||
		len(class.FunctionBindings) == 0 || slices.ContainsFunc(class.FunctionBindings, stateful)
}
