package sitetext

import (
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/model"
)

func TestConsequence(t *testing.T) {
	t.Parallel()
	toleration := model.Duration("90s")
	here := []model.PlacedCluster{{Cluster: "a"}}
	unit := []model.UnitStatus{{Cluster: "a"}}
	for name, test := range map[string]struct {
		d      model.Deployment
		status string
		want   string
	}{
		"left":       {model.Deployment{}, model.ClusterUnhealthy, "units have moved; leftovers are removed when the cluster is back"},
		"degraded":   {placed(here, nil), model.ClusterDegraded, "nothing, unless it gets worse"},
		"no wish":    {placed(here, nil), model.ClusterUnhealthy, "stays: failover is not enabled"},
		"not wanted": {placed(here, &model.Failover{Toleration: &toleration}), model.ClusterUnhealthy, "stays: failover is not enabled"},
		"its own":    {placed(here, &model.Failover{Enabled: true, Toleration: &toleration}), model.ClusterUnhealthy, "units move away after 90s in this state"},
		"usual":      {placed(here, &model.Failover{Enabled: true}), model.ClusterUnhealthy, "units move away after crm.failover.toleration in this state"},
	} {
		t.Run(name, func(t *testing.T) { testtext.Equal(t, Consequence(test.d, unit, "a", test.status), test.want) })
	}
}

func placed(at []model.PlacedCluster, failover *model.Failover) model.Deployment {
	var d model.Deployment
	d.PlacedOn, d.Failover = at, failover
	return d
}
