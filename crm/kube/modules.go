package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// A data grid downloads and compiles its modules for each shard, and then opens that shard, whether
// they loaded or not. No call reveals a failure; only the log does.

// VerifyModules checks whether a process of a unit's data grid (see Grid.Process) has loaded its
// modules. It sets State, Message and Shards. retried tells whether the caller replaces a pod that
// failed; if not, the message names the remedy. ErrNotYet means that the process does not answer.
func (n *Namespace) VerifyModules(ctx context.Context, id, process string, retried bool) (model.UnitModules, error) {
	p, err := n.gridProcess(ctx, id, process)
	if err != nil {
		return model.UnitModules{}, err
	}
	held, named := heldShards(p.Spec.grid())
	if !named {
		return Unverified("the data grid's variables name no shards"), nil
	}
	open, err := n.openShards(ctx, id, held)
	switch {
	case errors.Is(err, ErrNotYet):
		return model.UnitModules{}, notYet("its data grid compiles modules, and does not answer yet")
	case err != nil:
		return undecided(err), nil
	case open < len(held):
		message := fmt.Sprintf("its data grid compiles modules: %d of %d shards are open", open, len(held))
		return model.UnitModules{State: model.ModulesCompiling, Shards: uint32(open), Message: message}, nil
	}
	failure, err := n.moduleFailure(ctx, p, len(held))
	switch {
	case err != nil:
		return undecided(err), nil
	case failure == "":
		return model.UnitModules{State: model.ModulesLoaded}, nil
	case retried:
		failure += "; the data grid restarts until it loads"
	case p.Spec.claim() != "":
		failure += "; correct the cause, then run oprc-pm rollout restart"
	default:
		failure += fmt.Sprintf("; correct the cause, then run kubectl -n %s delete pod %s, which loses the objects that only this pod holds", n.name, p.Metadata.Name)
	}
	return model.UnitModules{State: model.ModulesFailed, Message: failure}, nil
}

// Unverified returns the verdict on modules that can't be checked.
func Unverified(why string) model.UnitModules {
	return model.UnitModules{State: model.ModulesUnverified, Message: "its modules are not verified: " + shorten(why)}
}

// undecided returns the verdict after a failed request. It is no error of the call, because a
// cluster must not count as failing while one of its data grids is busy.
func undecided(err error) model.UnitModules {
	if errors.Is(err, ErrForbidden) || errors.Is(err, ErrInvalid) {
		return Unverified(err.Error())
	}
	return model.UnitModules{State: model.ModulesCompiling, Message: uncheckedText + shorten(err.Error())}
}

const uncheckedText = "its modules can't be checked yet: "

// GiveUp turns the verdict after a failed request into a final one. Other verdicts stay as they are.
func GiveUp(m model.UnitModules) model.UnitModules {
	if why, unchecked := strings.CutPrefix(m.Message, uncheckedText); unchecked {
		return Unverified(why)
	}
	return m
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
