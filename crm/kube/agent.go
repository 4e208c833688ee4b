package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// This file has the calls that a site's agent makes to the Kubernetes in which it runs.

const (
	// An agent's Deployment has the label nameLabel with the value agentApp, and the annotation clusterAnnotation with
	// its cluster's name.
	nameLabel, agentApp = "app.kubernetes.io/name", "oprc-pm-agent"
	clusterAnnotation   = "oprc-pm/cluster"
)

var namespaces = resource{Version: "v1", Resource: "namespaces"}

// NamespaceSummary is what an agent finds in its namespace: the installed agent, the units and their modules.
type NamespaceSummary struct {
	// UID is the Kubernetes UID of the namespace.
	UID string
	// AgentDeployment is the name of the oldest agent Deployment in the namespace, and AgentCluster is the cluster that
	// this agent connects. Both are empty if there is no such Deployment.
	AgentCluster, AgentDeployment string
	// Image is the image of the agent's Deployment. If there is no such Deployment, as in a simulated cluster, it is
	// the image named in the namespace's tunnel.SimulatedAnnotation.
	Image tunnel.GuardImage
	// FormerGuard is the image for guards (the sidecars in the data grids' pods) that the agent reported at
	// tunnel.GuardPath before it was upgraded. It is set only while that upgrade awaits confirmation.
	FormerGuard *tunnel.GuardImage
	// Runtimes are the names of the ClassRuntimes that have a Deployment. Modules are the ids of the WebAssembly
	// modules that their data grids load from the agent's cache.
	Runtimes, Modules []string
}

// Summarize reads the namespace and its Deployments, and returns what an agent needs to know of them.
func (n *Namespace) Summarize(ctx context.Context) (s NamespaceSummary, _ error) {
	var own struct {
		Metadata metadata `json:"metadata"`
	}
	body, err := n.requests.Get().AbsPath("/api/v1/namespaces", n.name).Do(ctx).Raw()
	if err = cmp.Or(err, json.Unmarshal(body, &own)); err != nil {
		return s, n.failed("get", namespaces, err)
	}
	all, err := selected[deployment](ctx, n, deployments, "")
	if err != nil {
		return s, err
	}
	s.UID, s.Image.Image = own.Metadata.UID, own.Metadata.Annotations[tunnel.SimulatedAnnotation]
	if agent := oldestAgent(all); agent != nil {
		s.AgentCluster, s.AgentDeployment = agent.Metadata.Annotations[clusterAnnotation], agent.Metadata.Name
		s.Image = agent.agentImage()
		if a := agent.attempt(); a.State == model.AgentUpgradeSwitched {
			s.Image.Image, s.FormerGuard = a.Image, &a.Guard
		}
	}
	for i := range all {
		if runtime := all[i].Metadata.Labels[ownerLabel]; runtime != "" && !slices.Contains(s.Runtimes, runtime) {
			s.Runtimes = append(s.Runtimes, runtime)
		}
		settings, _ := all[i].Spec.Template.Spec.grid().variable("ODGM_COLLECTION")
		for _, id := range cachedModule.FindAllStringSubmatch(settings, -1) {
			s.Modules = append(s.Modules, id[1])
		}
	}
	return s, nil
}

func oldestAgent(all []deployment) (oldest *deployment) {
	for i := range all {
		d := &all[i]
		if d.Metadata.Labels[nameLabel] == agentApp && !d.Metadata.deleting() && len(d.Spec.Template.Spec.Containers) > 0 &&
			(oldest == nil || d.Metadata.CreationTimestamp.Before(oldest.Metadata.CreationTimestamp)) {
			oldest = d
		}
	}
	return oldest
}

// agentImage returns the image of an agent's Deployment. During an upgrade that is not confirmed yet, it returns the
// previous image.
func (d *deployment) agentImage() tunnel.GuardImage {
	return tunnel.GuardImage{Image: cmp.Or(d.attempt().Former, d.agentContainer().Image), PullSecrets: d.Spec.Template.Spec.ImagePullSecrets}
}

// RuntimeName returns the name of the ClassRuntime that the CRM creates for the unit with this id.
func RuntimeName(id string) string { return runtimeName(id) }

// Proxy passes requests on to the API server, with the namespace's credentials in place of the caller's. It
// closes its idle connections when ctx ends.
func (n *Namespace) Proxy(ctx context.Context) (http.Handler, error) {
	config := rest.CopyConfig(n.config)
	config.NextProtos = []string{"http/1.1"} // HTTP/2 can't switch to a port-forward
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("use the address of Kubernetes: %w", err)
	}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, fmt.Errorf("use the credentials for Kubernetes: %w", err)
	}
	if config.ExecProvider != nil {
		transport = boundPlugin(config.ExecProvider.Command, transport)
	}
	context.AfterFunc(ctx, func() { utilnet.CloseIdleConnectionsFor(transport) })
	rewrite := func(r *httputil.ProxyRequest) {
		r.SetURL(server)
		for name := range r.Out.Header {
			if name == "Authorization" || strings.HasPrefix(name, "Impersonate-") {
				r.Out.Header.Del(name)
			}
		}
	}
	return &httputil.ReverseProxy{
		Transport: transport, Rewrite: rewrite, ModifyResponse: readingExecAhead(), BufferPool: proxyBuffers{}, ErrorLog: log.New(io.Discard, "", 0),
	}, nil
}

// proxyBuffers gives the reverse proxy a small buffer for each response. The default buffer has 32 KiB, which few
// responses fill, and which a watch holds for minutes.
type proxyBuffers struct{}

func (proxyBuffers) Get() []byte { return make([]byte, 8<<10) }
func (proxyBuffers) Put([]byte)  {}
