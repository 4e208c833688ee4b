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

// A data grid downloads and compiles its modules for each shard, and then opens that shard, whether
// they loaded or not. No call reveals a failure; only the log does.

// ModuleQuestion asks about one process of a unit's data grid.
type ModuleQuestion struct {
	// Unit is the unit's id, and Process is a Grid.Process.
	Unit, Process string
	// Bindings are the names of the class's methods. If there are none, every route counts as one.
	Bindings []string
	// Retried means that the caller replaces a pod that failed. IfSpare means that it does so only while
	// the pod holds no object alone.
	Retried, IfSpare bool
}

// ModuleReport is a verdict without its history: State, Message, DeadMethods and Shards.
type ModuleReport struct {
	model.UnitModules
	// Failure is why a request failed, if that is all that keeps State at compiling.
	Failure string
}

// VerifyModules checks whether a process has loaded its modules. ErrNotYet means that it does not answer.
func (n *Namespace) VerifyModules(ctx context.Context, q ModuleQuestion) (r ModuleReport, _ error) {
	p, err := n.gridProcess(ctx, q.Unit, q.Process)
	if err != nil {
		return r, err
	}
	held, named := heldShards(p.Spec.grid())
	if !named {
		return ModuleReport{UnitModules: Unverified("the data grid's variables name no shards")}, nil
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
	case q.Retried && q.IfSpare:
		remedy = "the data grid restarts until it loads, unless it holds objects that no other one has; then " + byHand
	case q.Retried:
		remedy = "the data grid restarts until it loads"
	case p.Spec.claim() != "":
		remedy = "correct the cause, then run oprc-pm rollout restart"
	}
	r.State, r.DeadMethods, r.Message = model.ModulesFailed, dead, fmt.Sprintf("%s; methods that fail: %s; %s", failure.cause, dead, remedy)
	return r, nil
}

// loadingText says since when a data grid loads which modules, once that has taken a minute. The log
// can't tell a silent server from a slow machine. The time doubles, so that the text rarely changes.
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

// Unverified returns the verdict on modules that can't be checked.
func Unverified(why string) model.UnitModules {
	return model.UnitModules{State: model.ModulesUnverified, Message: "its modules are not verified: " + shorten(why)}
}

// undecided returns the verdict after a failed request. It is no error of the call, because a
// cluster must not count as failing while one of its data grids is busy.
func undecided(err error) (r ModuleReport) {
	if errors.Is(err, ErrForbidden) || errors.Is(err, ErrInvalid) {
		return ModuleReport{UnitModules: Unverified(err.Error())}
	}
	r.State, r.Failure = model.ModulesCompiling, shorten(err.Error())
	r.Message = "its modules can't be checked yet: " + r.Failure
	return r
}

// ReplaceGrid deletes the pod of a process of a unit's data grid, so that the next pod loads the
// modules again. The caller must know that no objects are lost.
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

// gridProcess returns the pod of a process of a data grid, or ErrNotYet if that has ended.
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

// heldShards returns the shards that a data grid opens. With several clusters it may hold only some
// partitions. named is false if its variables can't be read.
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
