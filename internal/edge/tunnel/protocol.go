// Package tunnel is the protocol between a site's agent and the nodes.
//
// The agent opens a WebSocket to any node. Inside it, the roles are reversed: the node is the client of an
// HTTP/2 connection, and the agent is the server. So a site can only answer. Agents are upgraded rarely:
// every later release must speak what this file describes, and may only add to it.
package tunnel

import "time"

const (
	// Path is the route of the WebSocket. The request has the site's token as a bearer token.
	Path = "/api/v1/tunnel"
	// AgentProtocol is the subprotocol of an agent's WebSocket.
	AgentProtocol = "agent.v1.oprc-pm"
	// ReportProtocol opens no tunnel: the node checks the token, reads Hello.Trouble, and closes the WebSocket.
	ReportProtocol = "report.v1.oprc-pm"
	// RelayProtocol is the subprotocol between nodes that have no port for each other.
	RelayProtocol = "relay.v1.oprc-pm"
	// HelloHeader holds the agent's Hello, as JSON.
	HelloHeader = "X-Oprc-Agent"
	// KubectlHeader marks an admin's request, and names the tunnel whose record has allowed it. The agent paces its
	// answer with pings of the WebSocket, which the node must answer.
	KubectlHeader = "X-Oprc-Kubectl"
)

// The requests of a node.
const (
	// PingPath answers a GET with 204.
	PingPath = "/ping"
	// TrustPath takes a PUT of a Trust.
	TrustPath = "/trust"
	// ModulesPath and a module's id take a PUT without a body. The agent then fetches the module in the
	// background, and answers with a Module at once.
	ModulesPath = "/modules/"
	// KubernetesPath is the prefix of requests that go on to the API server.
	KubernetesPath = "/kubernetes"
	// CRMStream takes a POST. After status 200, the two bodies are a connection to the CRM.
	CRMStream = "/streams/crm"
	// UpgradeStream is the same for an HTTP/1.1 connection that serves KubernetesPath. Port-forwards need it.
	UpgradeStream = "/streams/upgrade"
)

// MaxHelloUnits limits Hello.Units.
const MaxHelloUnits = 32

// Hello introduces an agent. The node believes it only as far as the site itself is concerned.
type Hello struct {
	Cluster string `json:"cluster"`
	Version string `json:"version"`
	// Process is random, and the same in all connections of one process.
	Process      string `json:"process"`
	Namespace    string `json:"namespace"`
	NamespaceUID string `json:"namespace_uid"`
	// Units names some ClassRuntimes of the namespace.
	Units []string `json:"units,omitempty"`
	// Trouble is why the agent can't read its Kubernetes.
	Trouble string `json:"trouble,omitempty"`
}

// Trust is what an agent needs to verify the certificates that nodes will show in the future.
type Trust struct {
	// Authorities are certificates in PEM form.
	Authorities string `json:"authorities"`
	// Time is the node's clock.
	Time time.Time `json:"time"`
}

// Module is the state of one module in an agent's cache.
type Module struct {
	// URL is where data grids get the module. It is empty until the agent has all of it.
	URL string `json:"url,omitempty"`
	// Percent is how much has arrived.
	Percent int `json:"percent,omitempty"`
	// Failure is why the last attempt to fetch the module failed.
	Failure string `json:"failure,omitempty"`
	// Unusable means that the control plane lacks the module, or has sent other bytes.
	Unusable bool `json:"unusable,omitempty"`
}

// CachePath comes before the id in a Module's URL.
const CachePath = "/oprc-pm/modules/"
