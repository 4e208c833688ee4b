package kube

import (
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"text/template"

	"github.com/oprc/oprc-pm/model"
)

//go:embed agent.yaml
var agentTemplate string

// AgentManifests describes the objects that run the agent of a cluster.
type AgentManifests struct {
	model.JoinTicket
	Cluster, CRMURL string
	// NoVolume keeps the agent's module cache in an emptyDir instead of on a PersistentVolumeClaim.
	NoVolume bool
	// NoPriority omits the agent's PriorityClass, so the kubelet may evict the agent like any pod.
	NoPriority bool
	// NoNetworkPolicy omits the NetworkPolicy that protects the CRM, so all pods can call the CRM.
	NoNetworkPolicy bool
	// Kubectl adds the RBAC binding that lets admins run kubectl at the site through the agent. TokenOnly omits all
	// objects except that binding and the Secret with the token.
	Kubectl, TokenOnly bool
}

// AgentName returns the name that all Kubernetes objects of a cluster's agent share.
func AgentName(cluster string) string { return baseName(runtimeName(agentApp + "-" + cluster)) }

// Write writes the objects as a YAML stream.
func (m AgentManifests) Write(w io.Writer) error {
	quote := func(text string) (string, error) {
		quoted, err := json.Marshal(text)
		return string(quoted), err
	}
	name, labels := AgentName(m.Cluster), agentLabels(m.Cluster)
	meta := fmt.Sprintf("{name: %s, namespace: %q, labels: %s, annotations: {%s: %q}}", name, m.Namespace, labels, clusterAnnotation, m.Cluster)
	return template.Must(template.New("").Funcs(template.FuncMap{"json": quote}).Parse(agentTemplate)).Execute(w, struct {
		AgentManifests
		// Name, Labels and Meta are the name, the labels and the whole metadata of the agent's resources.
		Name, Labels, Meta string
		// Rules has the RBAC rules of the agent's Role, and Policy the NetworkPolicy that closes the CRM's port, as YAML.
		Rules, Policy string
		// TokenSum is a short hash of the agent's token.
		TokenSum string
	}{
		AgentManifests: m, Name: name, Labels: labels, Rules: rulesYAML(), TokenSum: fmt.Sprintf("%.4x", sha256.Sum256([]byte(m.Token))),
		Meta: meta, Policy: fmt.Sprintf(crmPolicy, meta, agentPeer(m.Cluster)),
	})
}
