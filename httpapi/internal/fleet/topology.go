package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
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
			var d graphDeployment
			err := storage.DecodeFields(doc, &d)
			graph.add(&d)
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

// topology is a graph under construction. It contains each node once, and an edge as often as it was added.
type topology struct {
	// health holds the health of each cluster, as a node state.
	health map[string]string
	nodes  map[string]*graphNode
}

// graphNode is a node with its edges.
type graphNode struct {
	model.TopologyNode
	// rank is the position of its type in nodeTypes, and once the nodes are sorted, its own position.
	rank int
	to   []*graphNode
}

// nodeTypes are the types of nodes, in the order of the answer.
var nodeTypes = []string{"package", "class", "function", "environment"}

// graphDeployment has the fields of a stored deployment that the graph shows.
type graphDeployment struct {
	PackageName string                    `json:"package_name"`
	ClassKey    string                    `json:"class_key"`
	Condition   model.DeploymentCondition `json:"condition"`
	TargetEnvs  []string                  `json:"target_envs"`
	Functions   []struct {
		Key string `json:"function_key"`
	} `json:"functions"`
	ODGM struct {
		PartitionCount *uint32 `json:"partition_count"`
	} `json:"odgm"`
	Status struct {
		SelectedEnvs []string `json:"selected_envs"`
	} `json:"status"`
}

func newTopology(clusters []model.ClusterInfo) *topology {
	t := &topology{health: map[string]string{}, nodes: map[string]*graphNode{}}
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

func deploymentState(d *graphDeployment) string {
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
func (t *topology) add(d *graphDeployment) {
	state := deploymentState(d)
	pkg := t.node("package::"+d.PackageName, "package", state, nil)
	class := t.classNode(d, state)
	pkg.to = append(pkg.to, class)
	for _, f := range d.Functions {
		function := t.node("function::"+d.ClassKey+"::"+f.Key, "function", state, map[string]string{"class": d.ClassKey})
		class.to = append(class.to, function)
	}
	for _, env := range environmentNames(d) {
		health, known := t.health[env]
		if !known {
			health = nodeUnknown
		}
		class.to = append(class.to, t.node("env::"+env, "environment", health, map[string]string{"name": env}))
	}
}

// classNode returns the node of a deployment's class. Existing clients identify it by the class
// name alone, so a class with the same name in another package gets a longer id.
func (t *topology) classNode(d *graphDeployment, state string) *graphNode {
	id := "class::" + d.ClassKey
	if other, taken := t.nodes[id]; taken && other.Metadata["package"] != d.PackageName {
		id = "class::" + d.PackageName + "." + d.ClassKey
	}
	metadata := map[string]string{"package": d.PackageName}
	if d.ODGM.PartitionCount != nil {
		metadata["partitions"] = strconv.FormatUint(uint64(*d.ODGM.PartitionCount), 10)
	}
	node := t.node(id, "class", state, metadata)
	node.DeployedClasses = []string{d.ClassKey}
	return node
}

// environmentNames returns a deployment's targets or, if it has none, the environments that the planner has selected.
func environmentNames(d *graphDeployment) []string {
	if len(d.TargetEnvs) > 0 {
		return d.TargetEnvs
	}
	return d.Status.SelectedEnvs
}

// node returns a node, and creates it if it is new. The node shows the worst state that it was
// given.
func (t *topology) node(id, kind, state string, metadata map[string]string) *graphNode {
	node, known := t.nodes[id]
	if !known {
		node = &graphNode{rank: slices.Index(nodeTypes, kind)}
		node.TopologyNode = model.TopologyNode{ID: id, NodeType: kind, Status: state, Metadata: metadata, DeployedClasses: []string{}}
		t.nodes[id] = node
	}
	if slices.Index(nodeStates, state) > slices.Index(nodeStates, node.Status) {
		node.Status = state
	}
	return node
}

// snapshot returns the graph, packages first, then classes, functions and
// environments.
func (t *topology) snapshot(at *model.TopologyTime) model.TopologySnapshot {
	nodes := slices.SortedFunc(maps.Values(t.nodes), func(a, b *graphNode) int { return cmp.Or(a.rank-b.rank, strings.Compare(a.ID, b.ID)) })
	s := model.TopologySnapshot{Nodes: make([]model.TopologyNode, len(nodes)), Edges: make([]model.TopologyEdge, 0, len(nodes)), Timestamp: at}
	for i, node := range nodes {
		s.Nodes[i], node.rank = node.TopologyNode, i
	}
	none := map[string]string{}
	for _, from := range nodes {
		slices.SortFunc(from.to, func(a, b *graphNode) int { return a.rank - b.rank })
		for _, to := range slices.Compact(from.to) {
			s.Edges = append(s.Edges, model.TopologyEdge{FromID: from.ID, ToID: to.ID, Metadata: none})
		}
	}
	return s
}
