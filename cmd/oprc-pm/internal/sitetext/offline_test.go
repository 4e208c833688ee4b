package sitetext

import (
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: a site that release 0.9 set up has data grids on a volume, in memory and without objects. A name from the
// site is meant to run a command.
// Expected: no step loses objects, each stands once, and the name stays text.
func TestTheStepsForASite(t *testing.T) {
	t.Parallel()
	pulls := func(reason string, workloads ...string) *[]model.OfflineObstacle {
		var all []model.OfflineObstacle
		for _, workload := range workloads {
			all = append(all, model.OfflineObstacle{Reason: reason, Workload: workload, Release: "crm", Needs: "image:1"})
		}
		return &all
	}
	var c model.ClusterInfo
	c.Name, c.Health.OfflineStart = "shop-1", &model.OfflineStart{Obstacles: *pulls(model.ReasonPlatformPullsImage, "gateway")}
	table, got := Obstacles(c, "oaas", []model.UnitStatus{
		{DeploymentKey: "till", Stateful: true, UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{}}, UnitCall: model.UnitCall{NeedsUplink: pulls(model.ReasonDataGridPullsImage, "t")}},
		{DeploymentKey: "cart", Stateful: true, UnitCall: model.UnitCall{NeedsUplink: pulls(model.ReasonDataGridPullsImage, "c")}},
		{DeploymentKey: "echo", UnitCall: model.UnitCall{NeedsUplink: pulls(model.ReasonDataGridPullsImage, "e;\nreboot")}},
		{DeploymentKey: "scan", UnitCall: model.UnitCall{NeedsUplink: pulls(model.ReasonFunctionPullsImage, "s-0", "s-1")}},
		{DeploymentKey: "last", UnitCall: model.UnitCall{NeedsUplink: &[]model.OfflineObstacle{{Reason: model.ReasonDataGridPullsImage, Workload: "l", Needs: "odgm:latest"}}}},
		{DeploymentKey: "gone", Phase: model.UnitDeleting, UnitCall: model.UnitCall{NeedsUplink: pulls(model.ReasonDataGridPullsImage, "g")}},
	})
	want := []string{
		"helm upgrade crm OaaS-IoT/k8s/charts/oprc-crm -n oaas --reuse-values --set gateway.image.pullPolicy=IfNotPresent",
		"oprc-pm rollout restart till --cluster shop-1  # calls fail while its data grid restarts",
		"# cart keeps its objects in memory: export them, run kubectl -n oaas delete deployment c, and import them",
		"kubectl -n oaas delete deployment 'e; reboot'  # it is created again, and calls fail meanwhile",
		"oprc-pm rollout restart scan --cluster shop-1 --functions",
		"# set config.templates.odgmPullPolicy=IfNotPresent in the platform's chart. Then export the objects in memory of last, run kubectl -n oaas delete deployment l, and import them",
	}
	if !slices.Equal(got, want) || len(table.Rows) != 7 {
		t.Errorf("got %d rows and the steps %q, want 7 and %q", len(table.Rows), got, want)
	}
}
