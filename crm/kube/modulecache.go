package kube

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// At a site, a new unit gets its modules from the agent's cache. Plans keep the control plane's URLs.

const (
	// containersManager owns our containers in the pod of a data grid: the guard's, or else awaitContainer.
	containersManager = "oprc-pm-modules"
	awaitContainer    = "await-modules"
)

// cachedModule matches the end of a URL in an agent's cache, and captures the module's id.
var cachedModule = regexp.MustCompile(tunnel.CachePath + `([0-9a-f]{64})`)

// WithModule returns a function whose module is at another URL.
func WithModule(f model.FunctionDeploymentSpec, url string) model.FunctionDeploymentSpec {
	f.ProvisionConfig = new(*f.ProvisionConfig)
	f.ProvisionConfig.WasmModuleURL = &url
	return f
}

// asWritten is like the function asWritten, but keeps the unit's URL of a module that it gets from the cache.
func (u *unit) asWritten(functions []model.FunctionDeploymentSpec) []model.FunctionDeploymentSpec {
	written := asWritten(functions)
	for i := range min(len(written), len(u.runtime.Spec.Functions)) {
		has := module(u.runtime.Spec.Functions[i])
		if id := cachedModule.FindStringSubmatch(has); id != nil && strings.Contains(strings.ToLower(module(written[i])), "/"+id[1]) {
			written[i] = WithModule(written[i], has)
		}
	}
	return written
}

// awaitCache gives a prepared data grid an init container that waits for its cached modules. After a power cut,
// the data grid would otherwise start before DNS or the agent, and never try again. The container has the
// agent's image, which the site has already. A guard takes its place.
func (n *Namespace) awaitCache(ctx context.Context, grid string, functions []model.FunctionDeploymentSpec, hasLimits bool) error {
	var urls []string
	for _, f := range functions {
		if cachedModule.MatchString(module(f)) && !slices.Contains(urls, module(f)) {
			urls = append(urls, module(f))
		}
	}
	if len(urls) == 0 {
		return nil
	}
	agents, err := list[deployment](ctx, n, deployments, nameLabel, agentApp)
	if err != nil || oldestAgent(agents) == nil { // an agent outside a pod has no image
		return err
	}
	pod := awaitingPod(oldestAgent(agents).agentImage(), urls, hasLimits)
	return n.make(ctx, containersManager, grid, true, map[string]any{"metadata": map[string]any{"name": grid}, "spec": map[string]any{"template": map[string]any{"spec": pod}}})
}

// awaitingPod returns the fields of a pod's spec that make it wait for modules. hasLimits is true if the data grid has
// some. A namespace may then demand them of each container, and those of an init container reserve nothing more.
func awaitingPod(agent tunnel.GuardImage, urls []string, hasLimits bool) map[string]any {
	return podWithInit(agent, withResources(ourContainer(awaitContainer, agent.Image, nil, "await", urls), hasLimits))
}

// withResources gives one of our containers requests and limits, if they are wanted. A guard needs that much memory for
// the index of a large shop.
func withResources(container map[string]any, isWanted bool) map[string]any {
	if isWanted {
		container["resources"] = map[string]any{
			"requests": map[string]any{"cpu": gridCPURequest, "memory": gridMemoryRequest},
			"limits":   map[string]any{"cpu": "500m", "memory": "256Mi"},
		}
	}
	return container
}

func podWithInit(agent tunnel.GuardImage, container map[string]any) map[string]any {
	pod := map[string]any{"initContainers": []any{container}}
	if len(agent.PullSecrets) > 0 {
		pod["imagePullSecrets"] = agent.PullSecrets
	}
	return pod
}

// ourContainer returns a container that runs a subcommand of agent. user is nil for that of the image. It requests no
// resources: that would rank the pod above the CRM's, which then gets no processor while the data grid compiles.
func ourContainer(name, image string, user *int64, command string, args []string) map[string]any {
	security := map[string]any{
		"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
		"capabilities": map[string]any{"drop": []any{"ALL"}}, "seccompProfile": map[string]any{"type": "RuntimeDefault"},
	}
	if user != nil {
		security["runAsUser"] = *user
	} else {
		security["runAsNonRoot"] = true
	}
	return map[string]any{
		"name": name, "image": image, "imagePullPolicy": "IfNotPresent", "command": []any{"oprc-pm", "agent", command}, "args": args, "securityContext": security,
	}
}
