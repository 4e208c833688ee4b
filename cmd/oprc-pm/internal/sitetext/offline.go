package sitetext

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// StartsOffline answers whether a site would start after a power cut without its uplink. It returns "" for a
// cluster without an agent.
func StartsOffline(h model.ClusterHealth) string {
	switch start := h.OfflineStart; {
	case h.Agent == nil:
		return ""
	case start == nil:
		return "not known yet; the leader looks at the site's pods when a unit runs there"
	case start.NeedsUplink():
		return "no, see below"
	}
	return "yes"
}

// Obstacles lists the containers of a site that need its uplink to start, and the lines for a shell that end that.
func Obstacles(c model.ClusterInfo, namespace string, units []model.UnitStatus) (t cli.Table, steps []string) {
	t.Header = []string{"DEPLOYMENT", "WORKLOAD", "CONTAINER", "NEEDS"}
	add := func(unit model.UnitStatus, obstacles []model.OfflineObstacle) {
		for _, o := range obstacles {
			t.Rows = append(t.Rows, []string{cli.Cell(unit.DeploymentKey), cli.Cell(o.Workload), cli.Cell(o.Container), cli.Cell(needText(o))})
			if step := cli.Cell(offlineStep(shell.Quote(c.Name), shell.Quote(namespace), unit, o)); !slices.Contains(steps, step) {
				steps = append(steps, step)
			}
		}
	}
	if start := c.Health.OfflineStart; start != nil {
		add(model.UnitStatus{}, start.Obstacles)
	}
	for _, unit := range units {
		if unit.Phase != model.UnitDeleting {
			add(unit, unit.OfflineObstacles())
		}
	}
	return t, steps
}

func needText(o model.OfflineObstacle) string {
	switch o.Reason {
	case model.ReasonModuleNotCached:
		return fmt.Sprintf("module %.12s, which is not whole in the agent's cache", o.Needs)
	case model.ReasonModuleNotFromAgent:
		return "the module " + o.Needs
	case model.ReasonAgentWithoutVolume:
		return "a volume: a new pod has no modules"
	}
	return "the registry of " + o.Needs
}

// offlineStep returns a line for a shell: the command that removes an obstacle, or a comment if there is none.
// The names must be quoted.
func offlineStep(cluster, namespace string, unit model.UnitStatus, o model.OfflineObstacle) string {
	key := shell.Quote(unit.DeploymentKey)
	replace := fmt.Sprintf("kubectl -n %s delete deployment %s", namespace, shell.Quote(o.Workload))
	switch reason := o.Reason; {
	case reason == model.ReasonPlatformPullsImage && o.Release != "":
		return fmt.Sprintf("helm upgrade %s OaaS-IoT/k8s/charts/oprc-crm -n %s --reuse-values --set %s", shell.Quote(o.Release), namespace, shell.Quote(o.Workload+".image.pullPolicy=IfNotPresent"))
	case reason == model.ReasonDataGridPullsImage && unit.Volume != nil:
		return fmt.Sprintf("oprc-pm rollout restart %s --cluster %s  # calls fail while its data grid restarts", key, cluster)
	case reason == model.ReasonDataGridPullsImage && model.MeansLatest(o.Needs):
		// The CRM may be the one that creates it again, and would give it the same default.
		return "# set config.templates.odgmPullPolicy=IfNotPresent in the platform's chart. Then export the objects in memory of " + key + ", run " + replace + ", and import them"
	case reason == model.ReasonDataGridPullsImage && unit.Stateful:
		return fmt.Sprintf("# %s keeps its objects in memory: export them, run %s, and import them", key, replace)
	case reason == model.ReasonDataGridPullsImage:
		return replace + "  # it is created again, and calls fail meanwhile"
	case reason == model.ReasonFunctionPullsImage:
		return fmt.Sprintf("oprc-pm rollout restart %s --cluster %s --functions", key, cluster)
	case reason == model.ReasonFunctionHasLatest:
		return fmt.Sprintf("# in the package of %s, replace the image %s by one with a fixed tag", key, o.Needs)
	case reason == model.ReasonImagePullFailed:
		return fmt.Sprintf("# the machine lacks the image %s, and can't pull it; put it back into its registry", o.Needs)
	case reason == model.ReasonModuleNotCached:
		return "# the agent is fetching the module; if that does not end, read the agent's log"
	case reason == model.ReasonModuleNotFromAgent:
		return fmt.Sprintf("# give %s a new module from a file or from TypeScript; the agent keeps only modules that the control plane stores", key)
	case reason == model.ReasonAgentWithoutVolume:
		return fmt.Sprintf("# run oprc-pm clusters join %s with its former flags, but without --no-volume, and apply the output", cluster)
	}
	return fmt.Sprintf("# set imagePullPolicy: IfNotPresent for the container %s of %s", o.Container, o.Workload)
}
