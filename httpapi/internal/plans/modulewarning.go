package plans

import (
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/model"
)

// moduleWarning says why the data grid of one of the units could not download a module, or returns "".
func moduleWarning(node *web.Node, units []model.DeploymentUnit) string {
	for i := range units {
		for _, f := range units[i].Functions {
			if f.ProvisionConfig == nil || f.ProvisionConfig.WasmModuleURL == nil {
				continue
			}
			address := *f.ProvisionConfig.WasmModuleURL
			if taggedDigest.MatchString(address) {
				return fmt.Sprintf("data grids can't pull the module of %s, because its URL has both a tag and a digest: leave out the tag", f.FunctionKey)
			}
			c, known := node.Clusters.Cluster(units[i].TargetCluster)
			if _, own := modules.IDUnderBaseURL(node.Config.Scripts.ArtifactBaseURL, address); own && model.IsSiteURL(c.BaseURL) {
				continue // the agent fetches it
			}
			if why := whyUnreachable(address, c.BaseURL); known && why != "" {
				return fmt.Sprintf("cluster %s can't download the module of %s, %s: "+
					"set scripts.artifact_base_url to an address that the cluster reaches, and apply the module again", c.Name, f.FunctionKey, why)
			}
		}
	}
	return ""
}

// taggedDigest matches a reference such as oci://registry/repo:tag@sha256:….
var taggedDigest = regexp.MustCompile(`^oci://[^/]+/[^@]*:[^@/]+@`)

// whyUnreachable says why the data grids of a CRM cannot reach a module's URL, or returns "" if they may. There are two
// usual causes: a node without scripts.artifact_base_url hands out loopback URLs, and the Helm chart sets that URL to a
// Service name, which other clusters cannot resolve.
func whyUnreachable(module, crmURL string) string {
	if loopbackHost(crmURL) != "" {
		return ""
	}
	if host := loopbackHost(module); host != "" {
		return "because " + host + " is the data grid's own pod there"
	}
	if host := serviceHost(module); strings.Contains(host, ".svc") && serviceHost(crmURL) == "" {
		return "unless it is in the same Kubernetes as the Service " + host
	}
	return ""
}

// serviceHost returns the host of a URL if it may name a Service, as NAME, NAME.NAMESPACE or
// NAME.NAMESPACE.svc with any domain. Otherwise it returns "".
func serviceHost(address string) string {
	u, err := url.Parse(address)
	if err != nil || strings.Contains(u.Hostname(), ":") {
		return ""
	}
	if labels := strings.Split(u.Hostname(), "."); len(labels) <= 2 || labels[2] == "svc" {
		return u.Hostname()
	}
	return ""
}

// loopbackHost returns the host and port of a URL that leads to the caller's own machine, and
// otherwise "".
func loopbackHost(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "file" {
		return ""
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero address
	if strings.EqualFold(u.Hostname(), "localhost") || ip.IsLoopback() || ip.IsUnspecified() {
		return u.Host
	}
	return ""
}

// compilePause returns a warning if the plan replaces a running data grid with a new one that uses the same volume and
// has WebAssembly modules. Otherwise it returns "". The old data grid must stop before the new one can begin to compile
// the modules, so calls fail meanwhile.
func compilePause(made plan.Plan, have []model.UnitStatus) string {
	if made.Volume() == nil || !made.Units[0].HasModules() {
		return ""
	}
	grid := plan.GridDigestOf(made.Units[0])
	if !slices.ContainsFunc(have, func(u model.UnitStatus) bool {
		return u.Phase == model.UnitRunning && u.Grid != grid && made.TakesOverVolume(&u)
	}) {
		return ""
	}
	return "all calls of the class fail while its new data grid compiles the modules, which can take minutes for each shard"
}

// MissingModule returns an error if a function names a module of this control plane that no node has.
func MissingModule(rq web.Request, functions []model.FunctionDeploymentSpec) error {
	ctx := rq.TimeoutContext(OptionalQueryTimeout)
	defer ctx.Release()
	return rq.Node.Modules.CheckAvailable(ctx, plan.ModuleURLs(functions))
}
