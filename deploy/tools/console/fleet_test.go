package main

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// newFleet is a platform in which everything runs, except in the clusters that lost selects.
func newFleet(t testing.TB, deployments, clusters int, lost func(i int) bool) *platform {
	t.Helper()
	p := newPlatform(t, nil)
	p.addClusters(clusters)
	for i := range p.clusters {
		c := &p.clusters[i]
		c.Health.Status, c.Health.Reason, c.Health.Message, c.Health.Since = model.ClusterHealthy, "", "", pointer(ago(40*time.Hour))
		if lost(i) {
			c.Health.Status, c.Health.Message, c.Health.Since = model.ClusterUnhealthy, "dial tcp 10.1.4.2:8088: i/o timeout", pointer(ago(12*time.Minute))
		}
		c.Units = unitsIn(i)
	}
	p.addPackages()
	for i := range deployments {
		state := model.StateRunning
		if lost(i % clusters) {
			state = model.StateUnconfirmed
		}
		p.deployIn(i, companyKey(i), state, []string{p.clusters[i%clusters].Name})
	}
	p.passHour(deployments, lost(1))
	return p
}

// unitsIn is the number of units in a cluster: different ones, all below the capacity.
func unitsIn(cluster int) int { return 6 + (cluster*cluster*7+cluster*11)%53 }

func noCluster(int) bool { return false }

// passHour records an hour of figures, with a gap in it. With loss, half of the units stopped
// running twelve minutes ago.
func (p *platform) passHour(units int, loss bool) {
	now := time.Now().Add(-time.Hour)
	read := trend.Reading{Ready: true, IsLeader: true}
	for sample := range 360 {
		now = now.Add(trend.Interval)
		minute := sample / 6
		read.Ready, read.Units = minute < 14 || minute > 17, units-units/10*(1-min(1, minute/25))
		if loss && minute >= 48 {
			read.Units /= 2
		}
		busy := 2 + math.Sin(float64(minute)/3)
		if minute == 25 || minute == 41 || minute == 56 {
			busy *= 3
			p.trends.CountEdit()
		}
		read.CRMCalls += uint64(busy * float64(len(p.clusters)))
		for range int(busy * 10) {
			p.trends.CountWrite()
			p.trends.ObserveRequest(time.Duration(busy * float64(time.Millisecond)))
		}
		p.trends.Sample(now, read)
	}
}

const pullFailure = "image registry.example.com/shop/open:1.1.0 cannot be pulled: not found"

// rollOut adds a deployment of shop.Cart in the middle of a rollout in waves of two. The first
// clusters run the new revision; in the next one a unit is down, and in the one after that a unit starts.
func (p *platform) rollOut(key string, homes []string, done int) {
	p.Helper()
	d := model.Deployment{Key: key, PackageName: "shop", ClassKey: "Cart", TargetEnvs: homes, Rollout: &model.Rollout{Wave: pointer(model.Share("2"))}}
	for _, name := range []string{"open", "close"} {
		d.Functions = append(d.Functions, functionOf(name, "1.1.0"))
	}
	d.SetDefaults()
	command, err := storage.NewPutDeployment(d, storage.Create, 0)
	p.apply(command, err)
	made, err := plan.Make(p.planInput(d, p.shop))
	if err != nil {
		p.Fatal(err)
	}
	var units []model.UnitStatus
	for i, planned := range made.Units {
		unit := model.UnitStatus{
			ID: planned.ID, DeploymentKey: key, Cluster: planned.TargetCluster, Generation: 1, Revision: 7, Phase: model.UnitRunning, Stateful: true, LastTransitionTime: ago(4 * time.Minute),
			UnitCall: model.UnitCall{CRMID: planned.ID},
		}
		switch {
		case i == done:
			unit.Phase, unit.Message = model.UnitDown, "open: "+pullFailure
		case i == done+1:
			unit.Phase = model.UnitDeploying
		case i > done:
			unit.Revision, unit.StandsFor = 6, "earlier"
		}
		units = append(units, unit)
	}
	observed, _ := observedAs(model.StateDown, homes)
	observed.Revision, observed.PlacedOn, observed.Status.LastError = 7, made.Placed, units[done].Cluster+": "+units[done].Message
	observed.RolloutStatus = &model.RolloutStatus{
		Phase: model.RolloutProgressing, Generation: 1, Revision: 7, Updated: uint32(done), Total: uint32(len(units)), Since: ago(4 * time.Minute),
		Message: fmt.Sprintf("waiting for %s, %s", units[done].Cluster, units[done+1].Cluster),
	}
	p.apply(storage.RecordUnitStatus{Deployment: key, Generation: 1, Revision: revisionOf(d, 6)}, nil)
	p.apply(storage.RecordUnitStatus{Deployment: key, Generation: 1, Put: units, Observed: &observed, Revision: &model.Revision{Revision: 7, DeploymentKey: key, Generation: 1, Deployment: d}}, nil)
}

// revisionOf is a revision of a deployment with the first images of its package.
func revisionOf(d model.Deployment, number uint64) *model.Revision {
	d.Functions = []model.FunctionDeploymentSpec{functionOf("open", "1.0.0"), functionOf("close", "1.0.0")}
	return &model.Revision{Revision: number, DeploymentKey: d.Key, Generation: 1, Deployment: d}
}

func functionOf(name, version string) model.FunctionDeploymentSpec {
	image := "registry.example.com/shop/" + name + ":" + version
	return model.FunctionDeploymentSpec{FunctionKey: name, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}
}

// healthy returns the names of so many healthy clusters.
func (p *platform) healthy(count int) (names []string) {
	for _, c := range p.clusters {
		if c.Health.Status == model.ClusterHealthy && len(names) < count {
			names = append(names, c.Name)
		}
	}
	return names
}
