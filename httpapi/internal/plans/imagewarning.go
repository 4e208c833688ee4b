package plans

import (
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// imageWarning returns a warning if a function could not start while its site is offline, because its image has the tag
// "latest". Otherwise it returns "".
func imageWarning(node *web.Node, units []model.DeploymentUnit) string {
	for i := range units {
		for _, f := range units[i].Functions {
			p := f.ProvisionConfig
			if p == nil || p.WasmModuleURL != nil || p.ContainerImage == nil || !model.MeansLatest(*p.ContainerImage) {
				continue
			}
			if c, _ := node.Clusters.Cluster(units[i].TargetCluster); model.IsSiteURL(c.BaseURL) {
				return fmt.Sprintf("function %s can't start while site %s is offline, because Kubernetes pulls %s at each start: give the image a tag other than latest",
					f.FunctionKey, c.Name, *p.ContainerImage)
			}
		}
	}
	return ""
}
