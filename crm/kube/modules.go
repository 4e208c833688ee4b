package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// For each shard, a data grid downloads and compiles its WebAssembly modules, and then opens the shard, whether they
// loaded or not. No call reveals a failure; only the log does.

// ModuleCheck tells VerifyModules which process of a unit's data grid to check.
type ModuleCheck struct {
	// Unit is the unit's id, and Process is a Grid.Process.
	Unit, Process string
	// Bindings are the names of the class's methods. If it is empty, every route of the data grid counts as a method.
	Bindings []string
	// ReplacesFailedPod means that the caller replaces a pod whose modules failed to load. OnlyIfNoDataLoss means that
	// it does so only if the pod holds no object that exists nowhere else. Both only affect the advice in the report's
	// message.
	ReplacesFailedPod, OnlyIfNoDataLoss bool
}

// ModuleReport is the result of one VerifyModules call. Of the embedded fields, only State, Message, DeadMethods and
// Shards are set.
type ModuleReport struct {
	model.UnitModules
	// Failure is the error of a request that kept the check from finishing, or "". If it is set, State is
	// model.ModulesCompiling although the real state is unknown.
	Failure string
}

// VerifyModules checks whether a data grid's process has loaded its WebAssembly modules. ErrNotYet means that the
// process does not answer.
func (n *Namespace) VerifyModules(ctx context.Context, q ModuleCheck) (r ModuleReport, _ error) {
	p, err := n.gridProcess(ctx, q.Unit, q.Process)
	if err != nil {
		return r, err
	}
	held, named := heldShards(p.Spec.grid())
	if !named {
		return ModuleReport{UnitModules: UnverifiedModules("the data grid's variables name no shards")}, nil
	}
	loading := n.waits.lasted("modules " + q.Process)
	open, err := n.openShards(ctx, q.Unit, held)
	switch {
	case errors.Is(err, ErrNotYet):
		return r, notYet("its data grid downloads or compiles modules, and calls fail meanwhile%s", loadingText(p, loading))
	case err != nil:
		return undecided(err), nil
	case open < len(held):
		r.State, r.Shards = model.ModulesCompiling, uint32(open)
		r.Message = fmt.Sprintf("its data grid downloads or compiles modules: %d of %d shards are open%s", open, len(held), loadingText(p, loading))
		return r, nil
	}
	failure, err := n.moduleFailure(ctx, p, len(held), q.Bindings)
	switch {
	case err != nil:
		return undecided(err), nil
	case failure.cause == "":
		r.State = model.ModulesLoaded
		return r, nil
	}
	dead := "all"
	if len(failure.methods) > 0 {
		dead = model.NameList(failure.methods)
	}
	byHand := fmt.Sprintf("correct the cause, save the objects with oprc-pm objects export, run kubectl -n %s delete pod %s, and import them", n.name, p.Metadata.Name)
	remedy := byHand
	switch {
	case q.ReplacesFailedPod && q.OnlyIfNoDataLoss:
		remedy = "the data grid restarts until it loads, unless it holds objects that no other one has; then " + byHand
	case q.ReplacesFailedPod:
		remedy = "the data grid restarts until it loads"
	case p.Spec.claim() != "":
		remedy = "correct the cause, then run oprc-pm rollout restart"
	}
	r.State, r.DeadMethods, r.Message = model.ModulesFailed, dead, fmt.Sprintf("%s; methods that fail: %s; %s", failure.cause, dead, remedy)
	return r, nil
}

// loadingText returns the end of a message that says for how long a data grid has been loading which modules, or "" in
// the first minute. It names no cause, because the data grid's log does not show whether a module's server is
// unresponsive or the machine is slow. The minutes are rounded down to a power of two, so that the text rarely changes.
func loadingText(p *pod, loading time.Duration) string {
	minutes := uint64(loading / time.Minute)
	if minutes == 0 {
		return ""
	}
	var settings []collectionSettings
	text, _ := p.Spec.grid().variable("ODGM_COLLECTION")
	_ = json.Unmarshal([]byte(text), &settings) // only the URLs are lost
	urls := map[string]bool{}
	for _, collection := range settings {
		for _, route := range collection.Invocations.Routes {
			urls[shorten(oneLine(route.Module))] = true
		}
	}
	delete(urls, "")
	return fmt.Sprintf(" after more than %s, from %s", model.Counted(1<<(bits.Len64(minutes)-1), "minute"), model.NameList(slices.Sorted(maps.Keys(urls))))
}

// UnverifiedModules returns the status for modules that can't be checked, with why as the explanation.
func UnverifiedModules(why string) model.UnitModules {
	return model.UnitModules{State: model.ModulesUnverified, Message: "its modules are not verified: " + shorten(why)}
}

// undecided returns the report for a check in which a request failed. VerifyModules does not return the error itself,
// because a cluster must not count as failing just because one of its data grids is busy.
func undecided(err error) (r ModuleReport) {
	if errors.Is(err, ErrForbidden) || errors.Is(err, ErrInvalid) {
		return ModuleReport{UnitModules: UnverifiedModules(err.Error())}
	}
	r.State, r.Failure = model.ModulesCompiling, shorten(err.Error())
	r.Message = "its modules can't be checked yet: " + r.Failure
	return r
}

// ReplaceGrid deletes the pod that runs the given process of a unit's data grid, so that the next pod loads the modules
// again. The caller must make sure that this loses no objects.
func (n *Namespace) ReplaceGrid(ctx context.Context, id, process string) error {
	p, err := n.gridProcess(ctx, id, process)
	if err != nil {
		return err
	}
	if claim := p.Spec.claim(); claim != "" {
		if _, err := n.liveClaim(ctx, claim); err != nil {
			return err
		}
	}
	if err := n.end(ctx, p.Metadata); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// gridProcess returns the pod that runs the given process of a data grid, or ErrNotYet if the process has ended.
func (n *Namespace) gridProcess(ctx context.Context, id, process string) (*pod, error) {
	grids, err := n.gridPods(ctx, baseName(runtimeName(id)))
	if err != nil {
		return nil, err
	}
	grid := gridOf(grids)
	at := slices.IndexFunc(grids, func(p pod) bool { return p.Metadata.Name == grid.Pod })
	if at < 0 || grid.Process() != process {
		return nil, notYet("its data grid is restarting")
	}
	return &grids[at], nil
}

func (n *Namespace) openShards(ctx context.Context, id string, shards []Shard) (int, error) {
	g, err := n.DataGrid(ctx, id)
	if err != nil {
		return 0, err
	}
	defer g.Close()
	return g.countOpen(ctx, shards)
}

// grid returns the container of a data grid.
func (s *podSpec) grid() *container {
	if at := slices.IndexFunc(s.Containers, func(c container) bool { return c.Name == gridContainer }); at >= 0 {
		return &s.Containers[at]
	}
	return &container{}
}

// heldShards returns the shards that a data grid's container opens. In a deployment with several clusters, it may hold
// only some partitions. named is false if the container's environment variables can't be parsed.
func heldShards(c *container) (held []Shard, named bool) {
	var collections []struct {
		Name        string                  `json:"name"`
		Partitions  int                     `json:"partition_count"`
		Replicas    int                     `json:"replica_count"`
		Assignments []model.ShardAssignment `json:"shard_assignments"`
	}
	text, _ := c.variable("ODGM_COLLECTION")
	if err := json.Unmarshal([]byte(text), &collections); err != nil {
		return nil, false
	}
	node, _ := c.variable("ODGM_NODE_ID")
	text, _ = c.variable("ODGM_MEMBERS")
	members := strings.Split(text, ",")
	for _, collection := range collections {
		for partition := range collection.Partitions {
			var owners []string
			if partition < len(collection.Assignments) {
				for _, id := range collection.Assignments[partition].Replica {
					owners = append(owners, strconv.FormatUint(id, 10))
				}
			} else { // without assignments, the members take turns
				for i := range collection.Replicas {
					owners = append(owners, members[(partition+i)%len(members)])
				}
			}
			if slices.Contains(owners, node) {
				held = append(held, Shard{collection.Name, uint32(partition)})
			}
		}
	}
	return held, true
}
