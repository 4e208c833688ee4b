package kube

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// At a site, a new unit downloads its WebAssembly modules from the cache of the site's agent. The planned units still
// contain the control plane's URLs of the modules.

const (
	// containersManager is the field manager that owns the containers that we add to a data grid's pod: those of the
	// guard (our sidecar that protects the volume), or else awaitContainer.
	containersManager = "oprc-pm-modules"
	awaitContainer    = "await-modules"
)

// cachedModule matches the end of a URL in an agent's cache, and captures the module's id.
var cachedModule = regexp.MustCompile(tunnel.CachePath + `([0-9a-f]{64})`)

// WithModule returns a copy of a function with another URL for its WebAssembly module.
func WithModule(f model.FunctionDeploymentSpec, url string) model.FunctionDeploymentSpec {
	f.ProvisionConfig = new(*f.ProvisionConfig)
	f.ProvisionConfig.WasmModuleURL = &url
	return f
}

// asWritten is like the package-level function asWritten. But if the unit already loads the same module from the
// agent's cache, it keeps the cache's URL.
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

// awaitCache adds an init container to a data grid that has not started. The container waits until the agent serves the
// cached modules. After a power cut, the data grid would otherwise start before DNS or the agent, fail to load its
// modules, and never try again. The container uses the agent's image, which the site already has. If a guard is added
// later, its init container replaces this one.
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

// awaitingPod returns the fields of a pod spec that make the pod wait for the modules at urls. If the data grid has
// resource limits (hasLimits), the init container gets requests and limits too. A namespace may demand them of each
// container, and an init container's small requests don't add to what the pod reserves.
func awaitingPod(agent tunnel.GuardImage, urls []string, hasLimits bool) map[string]any {
	return podWithInit(agent, withResources(ourContainer(awaitContainer, agent.Image, nil, "await", urls), hasLimits))
}

// withResources gives one of our containers requests and limits, if isWanted is true. The memory limit is what a guard
// needs to index the objects of a large site.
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

// ourContainer returns a container that runs a subcommand of oprc-pm agent. If user is nil, it runs as the image's
// user. It requests no resources: requests would give the data grid's pod a larger CPU share than the CRM's pod, and
// the CRM would then get no CPU while the data grid compiles modules.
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
