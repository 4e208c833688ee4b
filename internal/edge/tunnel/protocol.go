// Package tunnel is the protocol between a site's agent and the nodes.
//
// The agent opens a WebSocket to any node. Inside it, the roles are reversed: the node is the client of an HTTP/2
// connection, and the agent is the server. So a site can only respond to requests. Agents are upgraded rarely, so every
// later release must speak the protocol in this file, and may only add to it.
package tunnel

import "time"

const (
	// Path is the route of the WebSocket. The request has the site's token as a bearer token.
	Path = "/api/v1/tunnel"
	// AgentProtocol is the subprotocol of an agent's WebSocket.
	AgentProtocol = "agent.v1.oprc-pm"
	// ReportProtocol opens no tunnel: the node checks the token, reads Hello.KubernetesError, and closes the WebSocket.
	ReportProtocol = "report.v1.oprc-pm"
	// RelayProtocol is the subprotocol with which one node relays requests for sites to another. It is used by nodes
	// that store their state in a shared etcd, which have no separate port for traffic between nodes.
	RelayProtocol = "relay.v1.oprc-pm"
	// HelloHeader holds the agent's Hello, as JSON.
	HelloHeader = "X-Oprc-Agent"
	// KubectlHeader marks a request that an admin's kubectl sends to a site's Kubernetes. A site must allow such
	// access, and the header's value is the id of the tunnel through which the node has checked that. The agent limits
	// the rate of the response with WebSocket pings, which the node must answer.
	KubectlHeader = "X-Oprc-Kubectl"
)

// The paths that an agent serves to the nodes, inside the tunnel.
const (
	// PingPath answers a GET with 204.
	PingPath = "/ping"
	// TrustPath takes a PUT of a Trust.
	TrustPath = "/trust"
	// ModulesPath, followed by a module's id, accepts a PUT without a body. The agent responds at once with a Module,
	// and fetches the module in the background.
	ModulesPath = "/modules/"
	// KubernetesPath is the prefix of requests that the agent forwards to the Kubernetes API server.
	KubernetesPath = "/kubernetes"
	// CRMStreamPath accepts a POST. After status 200, the request body and the response body form a two-way connection
	// to the CRM.
	CRMStreamPath = "/streams/crm"
	// UpgradeStreamPath is like CRMStreamPath, but opens an HTTP/1.1 connection that serves KubernetesPath.
	// Port-forwards need it, because they upgrade the connection.
	UpgradeStreamPath = "/streams/upgrade"
)

// MaxHelloUnits limits Hello.Units.
const MaxHelloUnits = 32

// Hello introduces an agent to a node. The node trusts it only for facts about the agent's own site.
type Hello struct {
	Cluster string `json:"cluster"`
	Version string `json:"version"`
	// ProcessID is a random id of the agent's process. It is the same in all connections of that process.
	ProcessID    string `json:"process"`
	Namespace    string `json:"namespace"`
	NamespaceUID string `json:"namespace_uid"`
	// Units holds the names of up to MaxHelloUnits ClassRuntime resources in the agent's namespace.
	Units []string `json:"units,omitempty"`
	// KubernetesError says why the agent can't read its Kubernetes, or is empty.
	KubernetesError string `json:"trouble,omitempty"`
}

// Trust is what an agent needs to verify the certificates that nodes will present in the future.
type Trust struct {
	// Authorities holds CA certificates in PEM form.
	Authorities string `json:"authorities"`
	// Time is the node's clock.
	Time time.Time `json:"time"`
}

// Module is the state of one WebAssembly module in an agent's cache.
type Module struct {
	// URL is where data grids get the module. It is empty until the agent has all of it.
	URL string `json:"url,omitempty"`
	// Percent is how much of the module the agent has downloaded.
	Percent int `json:"percent,omitempty"`
	// Failure is why the last attempt to fetch the module failed.
	Failure string `json:"failure,omitempty"`
	// Unusable means that the control plane lacks the module, or has sent content that does not match the module's
	// hash.
	Unusable bool `json:"unusable,omitempty"`
}

// CachePath is the path prefix under which an agent serves its cached modules. The module's id follows it.
const CachePath = "/oprc-pm/modules/"
