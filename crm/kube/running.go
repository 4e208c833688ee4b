package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// RunningGrid finds the data grid that serves a unit. Callers must not cache the result between users' requests,
// because a pod that was replaced keeps answering for half a minute. A *model.Error means that no data grid is running.
func (n *Namespace) RunningGrid(ctx context.Context, id string) (model.RunningGrid, error) {
	// Bypass the client's rate limiter, so that users' requests don't use up the rate that is needed to deploy and
	// observe units. Our HTTP API limits users' requests itself.
	answer := n.raw.Get().AbsPath("/api/v1/namespaces", n.name, "pods").
		Param("labelSelector", "app="+gridName(baseName(runtimeName(id)))).Param("fieldSelector", livePods).Throttle(nil).Do(ctx)
	if err := answer.Error(); err != nil {
		return model.RunningGrid{}, n.failed("list", pods, err)
	}
	body, _ := answer.Raw()
	var found struct {
		Items []pod `json:"items"`
	}
	if err := json.Unmarshal(body, &found); err != nil {
		return model.RunningGrid{}, unreadable(err)
	}
	return runningGrid(found.Items)
}

// runningGrid is RunningGrid for the pods of a data grid.
func runningGrid(all []pod) (model.RunningGrid, error) {
	serving := gridOf(all)
	if !serving.Ready {
		return model.RunningGrid{}, model.GridNotReady("the data grid has no pod that is ready")
	}
	p := &all[slices.IndexFunc(all, func(p pod) bool { return boundedName(p.Metadata.Name) == serving.Pod })]
	collections, err := p.Spec.collections()
	return model.RunningGrid{
		Pod: serving.Pod, Process: fmt.Sprintf("%s/%s/%d", serving.Pod, p.Metadata.UID, serving.Restarts), Port: p.Spec.gridPort(), Collections: collections,
		HasGuard:    serving.Guard.Runs && !slices.ContainsFunc(collections, func(c model.GridCollection) bool { return len(c.Folders) < len(c.Held) }),
		GuardIsDown: serving.Guard.Exists && !serving.Guard.Runs,
	}, err
}

// collectionSettings is one item of the JSON list in a data grid's environment variable ODGM_COLLECTION.
type collectionSettings struct {
	Name        string                  `json:"name"`
	Partitions  uint32                  `json:"partition_count"`
	ShardType   string                  `json:"shard_type"`
	Assignments []model.ShardAssignment `json:"shard_assignments"`
	Options     struct {
		Path string `json:"storage_path"`
	} `json:"options"`
	Invocations struct {
		Routes map[string]struct {
			URL       string `json:"url"`
			Stateless bool   `json:"stateless"`
			Module    string `json:"wasm_module_url"`
		} `json:"fn_routes"`
	} `json:"invocations"`
}

// folders returns the folder on disk of each partition, for model.GridCollection.Folders. A data grid names each folder
// after the id of its shard.
func (s *collectionSettings) folders() (folders map[uint32]string) {
	if s.Options.Path == "" || !strings.EqualFold(s.ShardType, "none") {
		return nil
	}
	folders = map[uint32]string{}
	for partition, a := range s.Assignments {
		if len(a.Shards) == 1 {
			folders[uint32(partition)] = path.Join(s.Options.Path, strconv.FormatUint(a.Shards[0], 10))
		}
	}
	return folders
}

// collections reads the collections of a data grid from its environment.
func (s *podSpec) collections() ([]model.GridCollection, error) {
	var settings []collectionSettings
	var node string
	for i := range s.Containers {
		if text, there := s.Containers[i].variable("ODGM_COLLECTION"); there {
			if err := json.Unmarshal([]byte(text), &settings); err != nil {
				return nil, invalid("the variable ODGM_COLLECTION of the data grid cannot be read: %v", err)
			}
			node, _ = s.Containers[i].variable("ODGM_NODE_ID")
		}
	}
	if len(settings) == 0 {
		return nil, model.Errorf(model.CodeConflict, "the data grid has no collection")
	}
	self, nameless := strconv.ParseUint(node, 10, 64)
	collections := make([]model.GridCollection, len(settings))
	for i, one := range settings {
		c := model.GridCollection{Name: one.Name, ShardType: strings.ToLower(one.ShardType), Partitions: min(max(1, one.Partitions), model.MaxPartition+1), Methods: map[string]model.GridMethod{}}
		for p := range c.Partitions {
			// Without an assignment, the data grid chooses its shards itself. We can't know its choice, so we assume
			// that it holds the partition.
			if nameless != nil || int(p) >= len(one.Assignments) || slices.Contains(one.Assignments[p].Replica, self) {
				c.Held = append(c.Held, p)
			}
		}
		for name, route := range one.Invocations.Routes {
			c.Methods[name] = model.GridMethod{Stateless: route.Stateless, Module: strings.HasPrefix(route.URL, "wasm://")}
		}
		c.Folders = one.folders()
		collections[i] = c
	}
	return collections, nil
}
