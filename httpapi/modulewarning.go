package httpapi

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// loopbackModule returns a warning if a unit in a cluster on another machine has a module with a
// loopback URL, and otherwise "". A node without scripts.artifact_base_url may hand out such URLs.
func (s *Server) loopbackModule(units []model.DeploymentUnit) string {
	for i := range units {
		for _, f := range units[i].Functions {
			if f.ProvisionConfig == nil || f.ProvisionConfig.WasmModuleURL == nil {
				continue
			}
			host := loopbackHost(*f.ProvisionConfig.WasmModuleURL)
			if host == "" {
				continue
			}
			if c, known := s.deps.Clusters.Cluster(units[i].TargetCluster); known && loopbackHost(c.BaseURL) == "" {
				return fmt.Sprintf("cluster %s can't download the module of %s, because %s is the data grid's own pod there: "+
					"set scripts.artifact_base_url to an address that the cluster reaches, and apply the module again", c.Name, f.FunctionKey, host)
			}
		}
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

// compilePause warns if a data grid with modules is to take over a volume. The one that answers
// must stop before the new one can begin to compile.
func compilePause(made plan.Plan, have []model.UnitStatus) string {
	if made.Volume() == nil || !made.Units[0].HasModules() {
		return ""
	}
	grid := plan.GridOf(made.Units[0])
	if !slices.ContainsFunc(have, func(u model.UnitStatus) bool {
		return u.Phase == model.UnitRunning && u.Grid != grid && made.TakesOver(&u)
	}) {
		return ""
	}
	return "the class does not answer while its new data grid compiles the modules, which can take minutes for each shard"
}
