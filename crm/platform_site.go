package crm

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// Sites is the way to the clusters that have an agent.
type Sites struct {
	// Tunnels is tunnel.Site.Through.
	Tunnels http.RoundTripper
	// OwnModule returns the id of a module that the control plane stores, and "" for any other URL.
	OwnModule func(url string) string
	// AgentImage returns the setting agents.image. The guards of a cluster without an agent run that image.
	AgentImage func() string
}

// site returns the way to the cluster's agent, or nil if the cluster is connected directly.
func (c ClusterConfig) site() *tunnel.Site {
	switch {
	case !model.IsSiteURL(c.BaseURL):
		return nil
	case c.Sites == nil:
		return &tunnel.Site{Cluster: c.Name}
	}
	return &tunnel.Site{Cluster: c.Name, Through: c.Sites.Tunnels}
}

// Vitals implements Kubernetes. It takes none of the cluster's slots.
func (c *platformClient) Vitals(ctx context.Context) (kube.Vitals, error) {
	vitals, err := c.namespace.AskVitals(ctx)
	return vitals, c.explain("vitals", err)
}

// CacheModules implements Kubernetes.
func (c *platformClient) CacheModules(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.DeploymentUnit, error) {
	if c.site == nil || c.sites == nil || !unit.HasModules() {
		return unit, nil
	}
	unit.Functions = slices.Clone(unit.Functions)
	err := c.once(ctx, CallStatus, from, func(ctx context.Context) error {
		urls := map[string]string{}
		for i, f := range unit.Functions {
			if f.ProvisionConfig == nil || f.ProvisionConfig.WasmModuleURL == nil {
				continue
			}
			planned := *f.ProvisionConfig.WasmModuleURL
			if urls[planned] == "" {
				var err error
				if urls[planned], err = c.cacheModule(ctx, planned); err != nil {
					return err
				}
			}
			unit.Functions[i] = kube.WithModule(f, urls[planned])
		}
		return nil
	})
	return unit, err
}

// ErrModuleUnusable is the cause of an error of CacheModules if the module is to blame, and not the site.
var ErrModuleUnusable = errors.New("the module is missing or corrupt")

// cacheModule returns the URL from which the site's data grids get a module.
func (c *platformClient) cacheModule(ctx context.Context, url string) (string, error) {
	id := c.sites.OwnModule(url)
	if id == "" {
		return url, nil
	}
	var module tunnel.Module
	switch err := c.site.Ask(ctx, http.MethodPut, tunnel.ModulesPath+id, nil, &module); {
	case err != nil:
		return "", c.transportError(CallStatus, err)
	case module.URL != "":
		return module.URL, nil
	case module.Failure != "":
		var cause error
		if module.Unusable {
			cause = ErrModuleUnusable
		}
		return "", c.notSent(CallStatus, ClassPending, fmt.Sprintf("the agent can't fetch module %.12s yet: %s", id, Printable(module.Failure)), cause)
	}
	// Each new message is a write, so the progress has steps.
	return "", c.notSent(CallStatus, ClassPending, fmt.Sprintf("the agent fetches module %.12s: %d %%", id, min(max(module.Percent/10, 0), 10)*10), nil)
}
