package plan

import (
	"fmt"
	"maps"

	"github.com/oprc/oprc-pm/model"
)

// buildUnits builds a unit for each selected cluster. The units of clusters that are no longer registered are returned
// separately, in vacant. least is the number of replicas that the requested throughput needs.
func (w *work) buildUnits(class model.Class, resolved []model.FunctionDeploymentSpec) (units, vacant []model.DeploymentUnit, least uint32, notes []string) {
	least = replicas(w.d.NFRRequirements, len(w.places), w.policy.ReplicaThroughput)
	functions, notes := unitFunctions(resolved, w.d.Replicas, least)
	grid, note := w.dataGrid(class, functions)
	if note != "" {
		notes = append(notes, note)
	}
	common := model.DeploymentUnit{
		DeploymentKey:    w.d.Key,
		PackageName:      w.d.PackageName,
		ClassKey:         w.d.ClassKey,
		Generation:       w.d.Generation,
		Functions:        withFullNames(functions, w.d.Project),
		FunctionBindings: notNil(class.FunctionBindings),
		NFRRequirements:  w.d.NFRRequirements,
		Telemetry:        fillTelemetry(w.d.Telemetry),
	}
	if w.onVolume {
		common.Volume = volumeOf(w.d, &grid)
		putOnVolume(&grid, common.Volume, w.places[0].nodeIDs[0])
	}
	w.limitOverlap(&grid, class, functions)
	shared := hashCommon(common, grid, w.allNodeIDs())
	units = make([]model.DeploymentUnit, 0, len(w.places))
	for _, p := range w.places {
		own, name := grid, w.clusters[p.cluster].Name
		own.NodeID = p.nodeIDs[0]
		unit := common
		unit.ODGM = &own
		unit.TargetEnv, unit.TargetCluster = name, name
		unit.SelectedTemplate, _ = settingFor(w, p, w.d.EnvTemplates)
		differs, noted := w.override(p, &unit, resolved, least)
		notes = append(notes, noted...)
		unit.ID = unitID(shared, unit, p.nodeIDs, differs)
		if w.isVacant(&p) {
			vacant = append(vacant, unit)
		} else {
			units = append(units, unit)
		}
	}
	return units, vacant, least, notes
}

// dataGrid returns the data grid settings for every unit. All clusters get the same settings, because the deployment's
// data grids must agree on which nodes exist.
func (w *work) dataGrid(class model.Class, functions []model.FunctionDeploymentSpec) (grid model.UnitODGM, note string) {
	grid = requestedGrid(w.d, class)
	if w.in.ShardType != "" {
		w.newDefaults(&grid)
	}
	if w.d.Everywhere() {
		isolate(&grid)
	}
	if grid.ReplicaCount == nil {
		grid.ReplicaCount = new(uint32(len(w.places)))
	}
	grid.EnvNodeIDs = make(map[string][]uint64, len(w.places))
	for _, p := range w.places {
		grid.EnvNodeIDs[w.clusters[p.cluster].Name] = p.nodeIDs
	}
	partitions := valueOr(grid.PartitionCount, 1)
	grid.CollectionAssignments = assignShards(grid.Collections, partitions, *grid.ReplicaCount, w.allNodeIDs())
	if grid.CollectionAssignments == nil {
		note = fmt.Sprintf("odgm: %d collections of %d partitions are too many to assign their shards to nodes; the data grid does",
			len(grid.Collections), partitions)
	}
	grid.Invocations = routes(class, functions)
	return grid, note
}

// quietLog is the default log level of data grids. At a more verbose level, the platform's data grids permanently stop
// accepting writes under load, because their tracing code fails in the middle of a write.
const quietLog = "warn"

// newDefaults applies the default shard type and log level. It is called only if Input.ShardType is set, which is the
// case for deployments that were created after these defaults were introduced. Older deployments keep their old
// defaults, or all their data grids would have to be recreated.
func (w *work) newDefaults(grid *model.UnitODGM) {
	if grid.ShardType == nil {
		grid.ShardType = new(w.in.ShardType) // a pointer into the input would keep all of it alive
	}
	if w.d.ODGM == nil || w.d.ODGM.Log == nil {
		grid.Log = new(quietLog)
	}
}

// requestedGrid returns the data grid that the deployment and its class ask for, with defaults.
func requestedGrid(d *model.Deployment, class model.Class) model.UnitODGM {
	grid := model.UnitODGM{}
	if odgm := d.ODGM; odgm != nil {
		grid = model.UnitODGM{
			PartitionCount: odgm.PartitionCount, ReplicaCount: odgm.ReplicaCount,
			ShardType: odgm.ShardType, Log: odgm.Log, Options: odgm.Options, ZenohMode: odgm.ZenohMode,
			CPULimit: odgm.CPULimit, MemoryLimit: odgm.MemoryLimit,
		}
	}
	if len(class.Options) > 0 {
		options := maps.Clone(class.Options)
		maps.Copy(options, grid.Options)
		grid.Options = options
	}
	grid.Collections = d.Collections()
	if grid.Log == nil {
		grid.Log = new("info")
	}
	return grid
}

// fillTelemetry explicitly marks configured telemetry as enabled.
func fillTelemetry(t *model.TelemetryConfig) *model.TelemetryConfig {
	if t == nil || t.Enabled != nil {
		return t
	}
	enabled, filled := true, *t
	filled.Enabled = &enabled
	return &filled
}

func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// ModuleURLs returns the URLs of the WebAssembly modules that functions run.
func ModuleURLs(functions []model.FunctionDeploymentSpec) (urls []string) {
	for _, f := range functions {
		if f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil {
			urls = append(urls, *f.ProvisionConfig.WasmModuleURL)
		}
	}
	return urls
}
