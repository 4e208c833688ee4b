package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Topology returns a graph of what is deployed where. It shows the stored state or, with
// ?source=zenoh, a cluster's data plane as its CRM sees it.
func Topology(rq web.Request) error {
	source, err := rq.QueryName("source")
	if err != nil {
		return err
	}
	cluster, err := rq.QueryName("cluster")
	if err != nil {
		return err
	}
	if source == "zenoh" {
		return answerDataPlane(rq, cluster)
	}
	var graph *topology
	clusters := rq.Node.Clusters.Clusters()
	err = rq.Read(func(r storage.Reader) error {
		graph = newTopology(clusters)
		return storage.ListDeployments(r, storage.DeploymentQuery{}, "", func(_ string, doc []byte) (bool, error) {
			d, err := model.ParseDeployment(doc)
			graph.add(d)
			return true, err
		})
	})
	if err != nil {
		return err
	}
	now := time.Now()
	return rq.AnswerValue(graph.snapshot(&model.TopologyTime{Seconds: now.Unix(), Nanos: int32(now.Nanosecond())}))
}

func answerDataPlane(rq web.Request, cluster string) error {
	if rq.Node.IsTenant(web.CallerOf(rq.Ctx)) {
		return model.Errorf(model.CodeForbidden, "you need the right to read all projects to see a cluster's data plane")
	}
	if rq.Node.Records == nil {
		return noCRM()
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return rq.AnswerResult(rq.Node.Records.Topology(ctx, cluster))
}

// States of graph nodes, the worst last.
const (
	nodeHealthy   = "healthy"
	nodeUnknown   = "unknown"
	nodeDegraded  = "degraded"
	nodeUnhealthy = "unhealthy"
)

var nodeStates = []string{nodeHealthy, nodeUnknown, nodeDegraded, nodeUnhealthy}

// topology is a graph under construction. It contains each node and edge once.
type topology struct {
	// health holds the health of each cluster, as a node state.
	health map[string]string
	nodes  map[string]*model.TopologyNode
	edges  map[edge]bool
}

type edge struct{ from, to string }

func newTopology(clusters []model.ClusterInfo) *topology {
	t := &topology{health: map[string]string{}, nodes: map[string]*model.TopologyNode{}, edges: map[edge]bool{}}
	for _, c := range clusters {
		t.health[c.Name] = clusterState(c.Health.Status)
	}
	return t
}

func clusterState(status string) string {
	switch status {
	case model.ClusterHealthy:
		return nodeHealthy
	case model.ClusterDegraded:
		return nodeDegraded
	case model.ClusterUnhealthy:
		return nodeUnhealthy
	}
	return nodeUnknown
}

func deploymentState(d model.Deployment) string {
	switch d.Condition {
	case model.DeploymentRunning:
		return nodeHealthy
	case model.DeploymentDown, model.DeploymentDeleted:
		return nodeUnhealthy
	}
	return nodeDegraded
}

// add puts a deployment into the graph: its package, class, functions and
// environments.
func (t *topology) add(d model.Deployment) {
	state := deploymentState(d)
	pkg := t.node("package::"+d.PackageName, "package", state, nil)
	class := t.classNode(d, state)
	t.join(pkg, class)
	for _, f := range d.Functions {
		function := t.node("function::"+d.ClassKey+"::"+f.FunctionKey, "function", state, map[string]string{"class": d.ClassKey})
		t.join(class, function)
	}
	for _, env := range environmentNames(d) {
		health, known := t.health[env]
		if !known {
			health = nodeUnknown
		}
		t.join(class, t.node("env::"+env, "environment", health, map[string]string{"name": env}))
	}
}

// classNode returns the node of a deployment's class. Existing clients identify it by the class
// name alone, so a class with the same name in another package gets a longer id.
func (t *topology) classNode(d model.Deployment, state string) *model.TopologyNode {
	id := "class::" + d.ClassKey
	if other, taken := t.nodes[id]; taken && other.Metadata["package"] != d.PackageName {
		id = "class::" + d.PackageName + "." + d.ClassKey
	}
	metadata := map[string]string{"package": d.PackageName}
	if d.ODGM != nil && d.ODGM.PartitionCount != nil {
		metadata["partitions"] = strconv.FormatUint(uint64(*d.ODGM.PartitionCount), 10)
	}
	node := t.node(id, "class", state, metadata)
	node.DeployedClasses = []string{d.ClassKey}
	return node
}

// environmentNames returns a deployment's targets or, if it has none, the environments that the planner has selected.
func environmentNames(d model.Deployment) []string {
	if len(d.TargetEnvs) > 0 || d.Status == nil {
		return d.TargetEnvs
	}
	return d.Status.SelectedEnvs
}

// node returns a node, and creates it if it is new. The node shows the worst state that it was
// given.
func (t *topology) node(id, kind, state string, metadata map[string]string) *model.TopologyNode {
	node, known := t.nodes[id]
	if !known {
		node = &model.TopologyNode{ID: id, NodeType: kind, Status: state, Metadata: metadata, DeployedClasses: []string{}}
		t.nodes[id] = node
	}
	if slices.Index(nodeStates, state) > slices.Index(nodeStates, node.Status) {
		node.Status = state
	}
	return node
}

func (t *topology) join(from, to *model.TopologyNode) { t.edges[edge{from.ID, to.ID}] = true }

// snapshot returns the graph, packages first, then classes, functions and
// environments.
func (t *topology) snapshot(at *model.TopologyTime) model.TopologySnapshot {
	s := model.TopologySnapshot{Nodes: []model.TopologyNode{}, Edges: []model.TopologyEdge{}, Timestamp: at}
	kinds := []string{"package", "class", "function", "environment"}
	for _, node := range t.nodes {
		s.Nodes = append(s.Nodes, *node)
	}
	slices.SortFunc(s.Nodes, func(a, b model.TopologyNode) int {
		return cmp.Or(cmp.Compare(slices.Index(kinds, a.NodeType), slices.Index(kinds, b.NodeType)), cmp.Compare(a.ID, b.ID))
	})
	rank := map[string]int{}
	for i, node := range s.Nodes {
		rank[node.ID] = i
	}
	edges := slices.SortedFunc(maps.Keys(t.edges), func(a, b edge) int {
		return cmp.Or(cmp.Compare(rank[a.from], rank[b.from]), cmp.Compare(rank[a.to], rank[b.to]))
	})
	for _, e := range edges {
		s.Edges = append(s.Edges, model.TopologyEdge{FromID: e.from, ToID: e.to, Metadata: map[string]string{}})
	}
	return s
}
