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

// SiteAccess holds what a client needs to call sites, which are the clusters that connect through an agent.
type SiteAccess struct {
	// Tunnels carries an HTTP request to the agent of the cluster that the request names as its host.
	Tunnels http.RoundTripper
	// StoredModuleID returns the module's id if url points to a WebAssembly module that this control plane stores, and
	// "" for any other URL.
	StoredModuleID func(url string) string
	// AgentImage returns the setting agents.image. In a cluster without an agent, that image is used for the guards,
	// the sidecars in the data grids' pods.
	AgentImage func() string
}

// site returns the tunnel to the cluster's agent, or nil if the cluster is connected directly.
func (c ClusterConfig) site() *tunnel.Site {
	switch {
	case !model.IsSiteURL(c.BaseURL):
		return nil
	case c.Sites == nil:
		return &tunnel.Site{Cluster: c.Name}
	}
	return &tunnel.Site{Cluster: c.Name, Transport: c.Sites.Tunnels}
}

// SiteVitals implements Kubernetes. It bypasses the cluster's concurrency limit.
func (c *platformClient) SiteVitals(ctx context.Context) (kube.Vitals, error) {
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

// ErrModuleUnusable is wrapped by an error of CacheModules if the download failed because of the module itself, and not
// because of the site.
var ErrModuleUnusable = errors.New("the module is missing or corrupt")

// cacheModule returns the URL from which the site's data grids get a module.
func (c *platformClient) cacheModule(ctx context.Context, url string) (string, error) {
	id := c.sites.StoredModuleID(url)
	if id == "" {
		return url, nil
	}
	var module tunnel.Module
	switch err := c.site.DoJSON(ctx, http.MethodPut, tunnel.ModulesPath+id, nil, &module); {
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
	// Round the progress down to steps of 10%, because each new message causes a write to the store.
	return "", c.notSent(CallStatus, ClassPending, fmt.Sprintf("the agent fetches module %.12s: %d %%", id, min(max(module.Percent/10, 0), 10)*10), nil)
}
