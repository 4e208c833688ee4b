package tree

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// fleet has a cluster of every name but "gone". "lost" does not answer, and "ill" reports that it is unhealthy.
func fleet(name string) (model.ClusterInfo, bool) {
	info := model.ClusterInfo{Name: name, Health: model.ClusterHealth{Status: model.ClusterHealthy}, Environments: []string{"edge"}}
	if name == "lost" {
		info.Health = model.ClusterHealth{Status: model.ClusterUnhealthy, Message: "connection refused"}
	}
	if name == "ill" {
		info.Health = model.ClusterHealth{Status: model.ClusterUnhealthy, Reason: "ReportedUnhealthy"}
	}
	return info, name != "gone"
}

func function(key, image string) model.FunctionDeploymentSpec {
	return model.FunctionDeploymentSpec{FunctionKey: key, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}
}

func cart(functions []model.FunctionDeploymentSpec, units ...model.UnitStatus) Deployment {
	d := Deployment{Units: units, Revisions: map[uint64]model.Revision{2: {Deployment: model.Deployment{Functions: functions}}}}
	d.Document.Key, d.Document.ClassKey, d.Document.Revision = "cart", "Cart", 2
	d.Document.ObservedGeneration, d.Document.Condition = 1, model.DeploymentRunning
	return d
}

// lines lists the nodes of a tree, depth first.
func lines(node model.ResourceNode) []string {
	line := strings.Join(strings.Fields(fmt.Sprint(node.Kind, " ", node.Name, " ", node.State)), " ")
	if node.Broken {
		line = "! " + line
	}
	all := []string{line}
	for _, child := range node.Children {
		all = append(all, lines(child)...)
	}
	return all
}

func TestDeployment(t *testing.T) {
	t.Parallel()
	unit := func(cluster string, phase model.UnitPhase, message string) model.UnitStatus {
		return model.UnitStatus{ID: "u", Cluster: cluster, Phase: phase, Revision: 2, UnitCall: model.UnitCall{Message: message}}
	}
	onVolume := unit("a", model.UnitRunning, "")
	onVolume.Volume = &model.UnitVolume{Claim: "cart-data"}
	d := cart([]model.FunctionDeploymentSpec{function("add", "add:1")},
		onVolume, unit("gone", model.UnitRunning, ""), unit("lost", model.UnitRunning, ""), unit("ill", model.UnitRunning, ""),
		unit("z", model.UnitDown, "data grid: container ran out of memory"))
	d.Units[4].Part = model.ResourceDataGrid
	d.Document.PlacedOn = []model.PlacedCluster{{Cluster: "b"}}
	want := []string{
		"! deployment cart running",
		"! cluster z healthy", "! unit u down", "function add", "! data grid down",
		"! cluster ill unhealthy", "unit u running", "function add running", "data grid running",
		"! cluster lost unhealthy", "! unit u unconfirmed", "function add", "data grid",
		"! cluster gone unknown", "! unit u unconfirmed", "function add", "data grid",
		"cluster a healthy", "unit u running", "function add running", "data grid running", "volume cart-data running", "objects",
		"cluster b healthy",
	}
	if diff := cmp.Diff(lines(OfDeployment(d, fleet)), want); diff != "" {
		t.Errorf("(-got +want):\n%s", diff)
	}
}

// The messages are those of packages kube and crm.
func TestCulprit(t *testing.T) {
	t.Parallel()
	one := []model.FunctionDeploymentSpec{function("add", "add:1")}
	two := append(one, function("list", "add:10"))
	platform := model.UnitStatus{Grid: "g", Phase: model.UnitDown}
	blaming := func(part model.ResourceKind, function string) model.UnitStatus {
		return model.UnitStatus{Phase: model.UnitDown, UnitCall: model.UnitCall{Message: "any words", Part: part, Function: function}}
	}
	volume := model.UnitStatus{Grid: "g", Phase: model.UnitDown, UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{Claim: "cart-data"}}}
	for _, c := range []struct {
		unit      model.UnitStatus
		functions []model.FunctionDeploymentSpec
		why       string
		want      int
	}{
		{blaming(model.ResourceFunction, "list"), two, "any words", 1},
		{blaming(model.ResourceDataGrid, ""), two, "any words", 2},
		{blaming(model.ResourceFunction, "add"), one, "any words", 0},
		{blaming(model.ResourceFunction, "add"), one, "a later error", -1},
		{platform, one, "its data grid begins when its functions are ready", -1},
		{model.UnitStatus{Phase: model.UnitDown}, one, "quota exceeded", -1},
		{model.UnitStatus{Phase: model.UnitDown}, two, `image "add:10" not found`, 1},
		{volume, one, "claim cart-data is not bound", 2},
		{model.UnitStatus{Phase: model.UnitRunning, UnitStorage: model.UnitStorage{Volume: volume.Volume}, UnitProtection: model.UnitProtection{Disk: model.UnitDisk{Full: model.FullNow}}}, one, "any words", 2},
		{volume, one, "its successor has taken over the volume", -1},
		{platform, one, "", -1},
	} {
		if got, _ := culprit(c.unit, c.why, c.functions); got != c.want {
			t.Errorf("%q: got part %d, want %d", c.why, got, c.want)
		}
	}
}

func TestImagesOfUnits(t *testing.T) {
	t.Parallel()
	d := cart([]model.FunctionDeploymentSpec{function("add", "add:1")})
	revision := d.Revisions[2]
	revision.Deployment.TargetEnvs = []string{"edge"}
	revision.Deployment.EnvOverrides = map[string]model.EnvOverride{}
	for _, name := range []string{"own", "target", "edge"} {
		revision.Deployment.EnvOverrides[name] = model.EnvOverride{ProvisionConfig: function("", "for:"+name).ProvisionConfig}
	}
	d.Revisions[2] = revision
	for _, c := range []struct {
		cluster, standsFor, environment string
		revision                        uint64
		want                            string
	}{
		{"own", "target", "edge", 2, "for:own"},
		{"a", "target", "edge", 2, "for:target"},
		{"a", "", "edge", 2, "for:edge"},
		{"a", "", "core", 2, "add:1"},
		{"a", "", "core", 1, ""},
	} {
		got := d.functionsOf(model.UnitStatus{Cluster: c.cluster, Revision: c.revision}, c.standsFor, []string{c.environment})
		if len(got) != 1 || imageOf(got[0].ProvisionConfig) != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestSecretsHaveTheProjectsPrefix(t *testing.T) {
	t.Parallel()
	add := function("add", "add:1")
	add.Secrets, add.PullSecrets = []string{"db", "mail"}, []string{"hub"}
	d := cart([]model.FunctionDeploymentSpec{add}, model.UnitStatus{ID: "u", Cluster: "a", Revision: 2})
	d.Document.Project = "shop"
	got := OfDeployment(d, fleet).Children[0].Children[0].Children[0].Detail
	if want := "pods of add:1; secrets oaas.shop.db, oaas.shop.mail; pull secret oaas.shop.hub"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPackageIsBounded(t *testing.T) {
	t.Parallel()
	var all []model.DeploymentSummary
	for i := range 250 {
		all = append(all, model.DeploymentSummary{Key: fmt.Sprintf("d%03d", i), ClassKey: "Cart", State: model.StateRunning})
	}
	all[249].State = model.StateDown
	keys := SelectDeployments(all)
	if len(keys) != maxDeployments || keys[0] != "d249" || keys[1] != "d000" {
		t.Fatalf("got %v, want the one that is down and the first 99", keys)
	}
	d := cart(nil)
	for i := range 25 {
		d.Units = append(d.Units, model.UnitStatus{Cluster: fmt.Sprintf("c%02d", i), Phase: model.UnitRunning})
	}
	d.Units[24].Phase = model.UnitDown
	root := OfPackage(model.Package{Name: "shop", Classes: []model.Class{{Key: "Basket"}, {Key: "Cart"}}}, all, []Deployment{d}, fleet)
	class, unused := root.Children[0], root.Children[1]
	if root.State != degraded || root.Detail != "250 deployments: 1 down, 249 running" || class.Omitted != 249 || unused.Detail != "not deployed" || unused.Broken {
		t.Errorf("got %q, %q, %d omitted, and %+v", root.State, root.Detail, class.Omitted, unused)
	}
	if got := class.Children[0]; len(got.Children) != maxClusters || got.Omitted != 15 || got.Children[0].Name != "c24" {
		t.Errorf("got %q and %d omitted, want 10 clusters with c24 first", lines(got), got.Omitted)
	}
}

func TestRollout(t *testing.T) {
	t.Parallel()
	records := []model.UnitStatus{
		{Cluster: "lost", ID: "old", Phase: model.UnitRunning},
		{Cluster: "held", ID: "old", Phase: model.UnitRunning},
		{Cluster: "dead", ID: "old", Phase: model.UnitDown},
		{Cluster: "in-place", ID: "new", StandsFor: "old", Phase: model.UnitRunning},
		{Cluster: "changing", ID: "new", Runs: "old", Phase: model.UnitRunning},
		{Cluster: "refused", ID: "new", Phase: model.UnitDown},
		{Cluster: "unchanged", ID: "new", Revision: 1, Phase: model.UnitRunning},
	}
	planned := []model.DeploymentUnit{}
	for _, r := range append(records, model.UnitStatus{Cluster: "added"}) {
		planned = append(planned, model.DeploymentUnit{ID: "new", TargetCluster: r.Cluster})
	}
	slices.SortFunc(records, func(a, b model.UnitStatus) int { return strings.Compare(a.Cluster, b.Cluster) })
	for i := range records {
		records[i].CRMID = records[i].ID
	}
	const begun = "unchanged new, refused failed, changing moving, "
	const halted = begun + "lost old, held old, dead old, in-place old, added empty"
	for _, c := range []struct {
		wave, maxUnavailable model.Share
		phase                model.RolloutPhase
		want                 string
	}{
		{"1", "3", model.RolloutProgressing, begun + "in-place next, lost old, held old, dead old, added empty"},
		{"3", "3", model.RolloutPaused, begun + "dead next, in-place next, added next, lost old, held old"},
		{"8", "3", model.RolloutProgressing, begun + "dead next, in-place next, added next, lost old, held old"},
		{"8", "2", model.RolloutProgressing, begun + "dead next, added next, lost old, held old, in-place old"},
		{"8", "3", model.RolloutFailed, halted},
	} {
		d := cart(nil, records...)
		d.Document.Rollout = &model.Rollout{Wave: &c.wave, MaxUnavailable: &c.maxUnavailable}
		d.Document.RolloutStatus = &model.RolloutStatus{Revision: 2, Phase: c.phase}
		var got []string
		d.Document.Revision = 1
		s := rollout.Read(rollout.DeploymentInput{
			Deployment: &d.Document, Plan: &plan.Plan{Units: planned, UnitsAtStake: []plan.UnitAtStake{{Cluster: "held", Unit: "old"}}}, Units: records,
			Defaults: rollout.Defaults{Deadline: time.Hour}, Site: func(name string) rollout.Site {
				return rollout.Site{Link: map[string]rollout.Link{"lost": rollout.Offline}[name]}
			},
		})
		for _, step := range RolloutOf(s, time.Time{}).Steps {
			got = append(got, step.Cluster+" "+string(step.Stage))
		}
		if got := strings.Join(got, ", "); got != c.want {
			t.Errorf("waves of %s, %s unavailable, %s:\ngot  %s\nwant %s", c.wave, c.maxUnavailable, c.phase, got, c.want)
		}
	}
}
