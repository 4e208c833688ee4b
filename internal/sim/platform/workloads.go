package platform

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// crmManager is the field manager of CRMs.
const crmManager = "oprc-crm"

// applyWorkloads applies the Deployments of a ClassRuntime, as a CRM does: first the functions, then the data grid. It
// stops at the first one that Kubernetes rejects.
func (c *Cluster) applyWorkloads(r *classRuntime) error {
	total := len(r.spec.Functions)
	for i, f := range r.spec.Functions {
		if f.ProvisionConfig == nil || f.ProvisionConfig.WasmModuleURL != nil {
			continue // runs inside the data grid
		}
		name := functionService(r.name, i, total)
		if err := c.applyDeployment(name, functionDeployment(r, name, f), crmManager, true); err != nil {
			return err
		}
	}
	if r.spec.Addons != nil && !slices.Contains(r.spec.Addons, "odgm") {
		return nil
	}
	if service := gridName(r.name) + "-svc"; len(service) > maxLabel {
		return invalid("Service %q is invalid: metadata.name: must be no more than %d characters", service, maxLabel)
	}
	return c.applyDeployment(gridName(r.name), c.gridDeployment(r), crmManager, true)
}

func owned(r *classRuntime, labels tree, replicas int, container tree) tree {
	owner := tree{"apiVersion": classRuntimes.version, "kind": classRuntimes.name, "name": r.name, "uid": r.uid, "controller": true}
	return mustTree(tree{
		"metadata": tree{"labels": labels, "ownerReferences": []any{owner}},
		"spec": tree{
			"replicas": replicas, "selector": tree{"matchLabels": labels},
			"template": tree{"metadata": tree{"labels": labels}, "spec": tree{"containers": []any{container}}},
		},
	})
}

func functionDeployment(r *classRuntime, name string, f model.FunctionDeploymentSpec) tree {
	p := f.ProvisionConfig
	port, replicas := 80, 1
	if p.Port != nil {
		port = int(*p.Port)
	}
	if p.MinScale != nil {
		replicas = int(*p.MinScale)
	}
	vars := map[string]string{"ODGM_ENABLED": "true", "ODGM_SERVICE": gridName(r.name) + "-svc:8080"}
	maps.Copy(vars, f.Config)
	requests, limits := tree{}, tree{}
	for _, q := range []struct {
		in    tree
		name  string
		value *model.Quantity
	}{{requests, "cpu", p.CPURequest}, {requests, "memory", p.MemoryRequest}, {limits, "cpu", p.CPULimit}, {limits, "memory", p.MemoryLimit}} {
		if q.value != nil {
			q.in[q.name] = *q.value
		}
	}
	resources := tree{}
	if len(requests) > 0 {
		resources["requests"] = requests
	}
	if len(limits) > 0 {
		resources["limits"] = limits
	}
	return owned(r, tree{"app": name, ownerLabel: r.name}, replicas, tree{
		"name": "function", "image": p.ContainerImage, "ports": []any{tree{"containerPort": port}}, "resources": resources, "env": envOf(vars),
	})
}

func envOf(vars map[string]string) []any {
	list := make([]any, 0, len(vars))
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		list = append(list, tree{"name": name, "value": vars[name]})
	}
	return list
}

func (c *Cluster) gridDeployment(r *classRuntime) tree {
	labels := tree{"app": gridName(r.name), ownerLabel: r.name}
	vars := map[string]string{"ODGM_CLUSTER_ID": r.name, "OPRC_DEPLOYMENT_ID": r.name}
	if r.spec.PackageClassKey != "" {
		labels[classLabel], vars["OPRC_CLS_ID"] = r.spec.PackageClassKey, r.spec.PackageClassKey
	}
	if grid := r.spec.ODGM; grid != nil {
		if grid.NodeID != nil {
			vars["ODGM_NODE_ID"] = strconv.FormatUint(*grid.NodeID, 10)
		}
		vars["ODGM_MEMBERS"] = strings.Join(membersOf(grid), ",")
		if len(grid.Collections) > 0 {
			vars["ODGM_COLLECTION"] = c.collections(r)
			vars["OPRC_ZENOH_MODE"] = *cmp.Or(grid.ZenohMode, new("peer"))
			if grid.Log != nil {
				vars["ODGM_LOG"] = *grid.Log
			}
		}
	}
	return owned(r, labels, 1, tree{
		"name": "odgm", "image": "ghcr.io/pawissanutt/oaas-rs/odgm:latest", "env": envOf(vars),
		"ports": []any{tree{"containerPort": 8080}, tree{"containerPort": 17447, "name": "zenoh"}},
	})
}

func membersOf(grid *gridSpec) []string {
	var ids []uint64
	for _, nodes := range grid.EnvNodeIDs {
		ids = append(ids, nodes...)
	}
	slices.Sort(ids)
	var members []string
	for _, id := range slices.Compact(ids) {
		members = append(members, strconv.FormatUint(id, 10))
	}
	return members
}

// collection describes a collection in a data grid's environment variables.
type collection struct {
	Name           string                  `json:"name"`
	PartitionCount uint32                  `json:"partition_count"`
	ReplicaCount   uint32                  `json:"replica_count"`
	Assignments    []model.ShardAssignment `json:"shard_assignments"`
	ShardType      string                  `json:"shard_type"`
	Options        map[string]string       `json:"options,omitempty"`
	Invocations    struct {
		Routes routes `json:"fn_routes"`
	} `json:"invocations"`
}

// route tells a data grid where to find the function for a binding, which is a method's name. module is the URL of the
// function's WebAssembly module, or "" for a container.
type route struct {
	binding, url, module string
	stateless            bool
}

// routes is encoded as a JSON object whose members keep the order of the slice. Real CRMs write the routes in random
// order, and a different order changes the pod's environment.
type routes []route

// MarshalJSON implements json.Marshaler.
func (r routes) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, route := range r {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, `%q:{"url":%q,"stateless":%t`, route.binding, route.url, route.stateless)
		if route.module != "" {
			fmt.Fprintf(&b, `,"wasm_module_url":%q`, route.module)
		}
		b.WriteByte('}')
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *routes) UnmarshalJSON(data []byte) error {
	var byBinding map[string]struct {
		URL       string
		Stateless bool
		Module    string `json:"wasm_module_url"`
	}
	if err := json.Unmarshal(data, &byBinding); err != nil {
		return err
	}
	for binding, to := range byBinding {
		*r = append(*r, route{binding, to.URL, to.Module, to.Stateless})
	}
	return nil
}

// collections encodes the collections of a class for the environment of its data grid.
func (c *Cluster) collections(r *classRuntime) string {
	grid := r.spec.ODGM
	list := make([]collection, len(grid.Collections))
	for i, name := range grid.Collections {
		one := collection{Name: name, PartitionCount: 1, ReplicaCount: 1, ShardType: "none", Options: grid.Options}
		if grid.PartitionCount != nil {
			one.PartitionCount = *grid.PartitionCount
		}
		if grid.ReplicaCount != nil {
			one.ReplicaCount = *grid.ReplicaCount
		}
		if grid.ShardType != nil {
			one.ShardType = *grid.ShardType
		}
		if fits(grid.Assignments[name], one.PartitionCount, one.ReplicaCount) {
			one.Assignments = grid.Assignments[name]
		}
		one.Invocations.Routes = c.routes(r)
		list[i] = one
	}
	encoded, err := json.Marshal(list)
	if err != nil {
		panic(fmt.Sprintf("platform: encode collections: %v", err)) // only numbers and strings
	}
	return string(encoded)
}

// fits reports whether a CRM accepts a list of shard assignments. The CRM drops an invalid list, and the data grid then
// creates its own assignments.
func fits(list []model.ShardAssignment, partitions, replicas uint32) bool {
	if len(list) != int(partitions) {
		return false
	}
	seen := map[uint64]bool{}
	for _, a := range list {
		if len(a.Replica) != int(replicas) || len(a.Shards) != int(replicas) || !slices.Contains(a.Shards, a.Primary) {
			return false
		}
		for _, shard := range a.Shards {
			if seen[shard] {
				return false
			}
			seen[shard] = true
		}
	}
	return true
}

// routes returns the routes of a class in random order. They are the routes in its spec, plus one for each function,
// whose binding is the part of the function's key after the last dot.
func (c *Cluster) routes(r *classRuntime) routes {
	urls, byBinding, modules := map[string]string{}, map[string]string{}, map[string]string{}
	for i, f := range r.spec.Functions {
		url := serviceURL(functionService(r.name, i, len(r.spec.Functions)), c.name)
		if p := f.ProvisionConfig; p != nil && p.WasmModuleURL != nil {
			url = moduleScheme + f.FunctionKey
			modules[url] = *p.WasmModuleURL
		}
		urls[f.FunctionKey] = url
		byBinding[f.FunctionKey[strings.LastIndexByte(f.FunctionKey, '.')+1:]] = url
	}
	stateful := map[string]bool{}
	if r.spec.ODGM.Invocations != nil {
		for binding, desired := range r.spec.ODGM.Invocations.Routes {
			url := desired.URL
			if url == "" || modules[urls[desired.FunctionKey]] != "" {
				url = urls[desired.FunctionKey]
			} else {
				url = serviceURL(serviceOf(url), c.name)
			}
			byBinding[binding], stateful[binding] = url, !desired.Stateless
		}
	}
	list := make(routes, 0, len(byBinding))
	for binding, url := range byBinding {
		list = append(list, route{binding, url, modules[url], !stateful[binding]})
	}
	slices.SortFunc(list, func(a, b route) int { return cmp.Compare(a.binding, b.binding) })
	c.platform.rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
