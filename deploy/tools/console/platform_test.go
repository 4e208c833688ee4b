package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// platform is the API over a made-up state, so that tests can show pages that would take long to
// reach otherwise.
type platform struct {
	testing.TB
	url      string
	store    closingStore
	clusters []model.ClusterInfo
	shop     model.Package
	trends   *trend.Recorder
	// lost, when not empty, is a server that does not answer.
	lost string
	// running is the backup that is being made.
	running atomic.Pointer[model.RunningBackup]
	// calls counts the methods that ran.
	calls atomic.Int32
}

func newPlatform(t testing.TB, change func(*httpapi.Config)) *platform {
	t.Helper()
	return newPlatformWith(t, change, nil)
}

// newPlatformWith is newPlatform that believes issuers.
func newPlatformWith(t testing.TB, change func(*httpapi.Config), believed *issuers.Set) *platform {
	t.Helper()
	p := &platform{TB: t, store: newStore(t), trends: trend.NewRecorder(time.Now().Add(-time.Hour))}
	cfg := httpapi.DefaultConfig()
	cfg.Auth = config.AuthOff // some tests put a proxy in front
	if change != nil {
		change(&cfg)
	}
	var outside *front
	if *over == overSignOn && cfg.Auth == config.AuthOff {
		outside = newFront(t)
		cfg.Auth, cfg.PublicURL = config.AuthEnforce, outside.URL
		believed = issuers.New(outside.issuers, slog.New(slog.DiscardHandler))
	}
	server := httpapi.New(cfg, httpapi.Deps{
		Store: p.store, Clusters: knownClusters{p}, Admin: threeServers{platform: p}, Snapshots: dailyBackups{platform: p}, PlanInput: p.planInput,
		NewMachine: func() storage.Machine { return fsm.NewMachine() }, Version: "1.2.3", NodeName: "node-1", Issuers: believed, Kubernetes: talkingPods{calls: &p.calls},
		Trends: p.trends,
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p.url = "http://" + listener.Addr().String()
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := errors.Join(server.Shutdown(ctx), <-served, p.store.Close()); err != nil {
			t.Errorf("end the server: %v", err)
		}
	})
	if outside != nil {
		token := p.token(model.RoleAdmin)
		grant, err := storage.NewGrantRecord(model.Grant{Principal: employee, Role: model.RoleAdmin, Project: model.AllProjects})
		p.apply(storage.PutAccess{Seen: p.accessIndex(), Records: []storage.AccessRecord{grant}}, err)
		p.url = outside.leadTo(t, p.url, func() (string, error) { return token, nil })
	}
	return p
}

func (p *platform) apply(command storage.Command, err error) {
	p.Helper()
	if err == nil {
		_, err = p.store.Apply(context.Background(), storage.Request{Command: command})
	}
	if err != nil {
		p.Fatal(err)
	}
}

// ago is a moment in the past.
func ago(d time.Duration) time.Time { return time.Now().Add(-d).UTC().Truncate(time.Second) }

func pointer[T any](v T) *T { return &v }

// addClusters adds so many clusters; one in forty does not answer, another one is degraded.
func (p *platform) addClusters(count int) {
	p.Helper()
	zones := []string{"north", "south", "core"}
	for i := range count {
		name := fmt.Sprintf("%s-%02d", zones[i%3], i/3+1)
		c := model.Cluster{Name: name, BaseURL: "http://" + name + ".invalid", ManagedBy: model.ManagedByAPI, Labels: map[string]string{"zone": zones[i%3]}}
		c.SetDefaults()
		command, err := storage.NewPutCluster(c, storage.Create, 0)
		p.apply(command, err)
		health := model.ClusterHealth{ClusterName: name, Status: model.ClusterHealthy, Since: pointer(ago(40 * time.Hour)), NodeCount: pointer(uint32(5)), ReadyNodes: pointer(uint32(5))}
		switch i % 40 {
		case 3:
			health.Status, health.Reason, health.Message, health.Since = model.ClusterUnhealthy, "Unreachable", "dial tcp 10.1.4.2:8088: connect: connection refused", pointer(ago(12*time.Minute))
		case 4:
			health.Status, health.Reason, health.Message, health.Since = model.ClusterDegraded, "NodesNotReady", "2 of 5 nodes are not ready", pointer(ago(3*time.Hour))
			health.ReadyNodes = pointer(uint32(3))
		}
		p.clusters = append(p.clusters, model.ClusterInfo{Name: name, Health: health, Protocol: model.ProtocolGRPC, Labels: c.Labels, Weight: 100, Units: 31 + i%17, Capacity: pointer(uint32(60))})
	}
}

var (
	packages = []string{"shop", "billing", "media", "search", "identity"}
	classes  = []string{"Cart", "Invoice", "Thumbnail", "Index", "Session"}
)

func (p *platform) addPackages() {
	p.Helper()
	for i, name := range packages {
		pkg := model.Package{Name: name, Version: pointer(fmt.Sprintf("1.%d.0", i)), Classes: []model.Class{{
			Key: classes[i], FunctionBindings: []model.FunctionBinding{{Name: "open", FunctionKey: "open"}, {Name: "close", FunctionKey: "close"}},
		}}}
		for _, key := range []string{"open", "close"} {
			image := fmt.Sprintf("registry.example.com/%s/%s:1.%d.0", name, key, i)
			pkg.Functions = append(pkg.Functions, model.Function{Key: key, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}})
		}
		if i > 0 {
			pkg.Dependencies = []string{packages[0]}
		}
		pkg.SetDefaults()
		if i == 0 {
			p.shop = pkg
		}
		command, err := storage.NewPutPackage(pkg, storage.Create, 0)
		p.apply(command, err)
	}
}

// deploy adds a deployment that is in a state. Only clusters that answer run any.
func (p *platform) deploy(i int, key string, state model.DeploymentState) {
	p.Helper()
	homes := []string{p.clusters[i%min(3, len(p.clusters))].Name}
	if i%4 == 0 && len(p.clusters) > 5 {
		homes = append(homes, p.clusters[5].Name)
	}
	if state == model.StateUnconfirmed {
		homes = []string{p.clusters[3].Name}
	}
	p.deployIn(i, key, state, homes)
}

// deployIn is deploy with given clusters.
func (p *platform) deployIn(i int, key string, state model.DeploymentState, homes []string) {
	p.Helper()
	d := model.Deployment{Key: key, PackageName: packages[i%5], ClassKey: classes[i%5], TargetEnvs: homes}
	d.SetDefaults()
	command, err := storage.NewPutDeployment(d, storage.Create, 0)
	p.apply(command, err)
	observed, unit := observedAs(state, homes)
	unit.ID, unit.DeploymentKey, unit.Cluster, unit.Generation, unit.Revision = strings.ToLower(key)+"-k3v9", key, homes[0], 1, 6
	p.apply(storage.RecordUnitStatus{Deployment: key, Generation: 1, Put: []model.UnitStatus{unit}, Observed: &observed}, nil)
}

// observedAs is what a dispatcher would have recorded.
func observedAs(state model.DeploymentState, homes []string) (model.DeploymentObserved, model.UnitStatus) {
	since := ago(26 * time.Hour)
	condition := func(kind string, status model.ConditionStatus, reason, message string) model.Condition {
		return model.Condition{Type: kind, Status: status, Reason: reason, Message: message, LastTransitionTime: since}
	}
	yes, no := model.ConditionTrue, model.ConditionFalse
	unit := model.UnitStatus{Phase: model.UnitRunning, LastTransitionTime: since}
	o := model.DeploymentObserved{ObservedGeneration: 1, Condition: model.DeploymentRunning, Status: &model.DeploymentStatusSummary{SelectedEnvs: homes}, Revision: 6}
	rollout := model.RolloutStatus{Phase: model.RolloutComplete, Generation: 1, Revision: 6, Updated: uint32(len(homes)), Total: uint32(len(homes)), Since: since}
	planned := condition(model.ConditionPlanned, yes, "Planned", "one unit in each of "+model.NameList(homes))
	ready := condition(model.ConditionReady, yes, "Running", fmt.Sprintf("%d of %d units run", len(homes), len(homes)))
	progressing := condition(model.ConditionProgressing, yes, "Complete", "revision 6 is rolled out")
	reachable := condition(model.ConditionReachable, yes, "Reachable", "all clusters that run units are reachable")
	switch state {
	case model.StateDown:
		since = ago(4 * time.Minute)
		o.Condition, o.Status.LastError = model.DeploymentDown, homes[0]+": image registry.example.com/shop:1.9 not found"
		rollout.Phase, rollout.Updated = model.RolloutProgressing, 0
		ready = condition(model.ConditionReady, no, "UnitsNotRunning", fmt.Sprintf("0 of %d units run", len(homes)))
		progressing = condition(model.ConditionProgressing, yes, "RollingOut", "waits for "+homes[0])
		unit.Phase, unit.LastError, unit.Attempts = model.UnitDown, "image registry.example.com/shop:1.9 not found", 7
		unit.NextRetryAt, unit.LastTransitionTime = pointer(time.Now().Add(100*time.Second)), since
	case model.StateDegraded:
		since = ago(time.Hour)
		planned = condition(model.ConditionPlanned, yes, model.ReasonStranded, "should leave "+homes[0]+", but no other cluster fits")
	case model.StateMoving:
		since = ago(20 * time.Second)
		o.Condition, rollout.Phase, rollout.Updated = model.DeploymentDeploying, model.RolloutProgressing, 0
		ready = condition(model.ConditionReady, no, "UnitsNotRunning", fmt.Sprintf("0 of %d units run", len(homes)))
		progressing = condition(model.ConditionProgressing, yes, "RollingOut", "waits for "+homes[0])
		unit.Phase, unit.LastTransitionTime = model.UnitDeploying, since
	case model.StateUnconfirmed:
		since = ago(12 * time.Minute)
		reachable = condition(model.ConditionReachable, no, "ClusterUnreachable",
			fmt.Sprintf("0 of 1 units confirmed; %s offline since %s (cannot connect)", homes[0], since.Format(time.RFC3339)))
	}
	o.RolloutStatus = &rollout
	o.Conditions = []model.Condition{planned, condition(model.ConditionDispatched, yes, "Accepted", "accepted by "+model.NameList(homes)), ready, progressing, reachable}
	for _, home := range homes {
		o.PlacedOn = append(o.PlacedOn, model.PlacedCluster{Cluster: home})
	}
	return o, unit
}

// newTeam is a platform as a small team has it.
func newTeam(t testing.TB) *platform { return newTeamWith(t, nil) }

// newTeamWith is newTeam, with other settings.
func newTeamWith(t testing.TB, change func(*httpapi.Config)) *platform {
	t.Helper()
	p := newPlatform(t, change)
	p.addClusters(8)
	p.addPackages()
	states := map[string]model.DeploymentState{"cart": model.StateDown, "invoices": model.StateDegraded, "thumbnails": model.StateMoving, "sessions": model.StateUnconfirmed}
	for i, key := range []string{"cart", "checkout", "invoices", "thumbnails", "search-index", "sessions", "profiles", "recommendations", "newsletter", "audit-trail"} {
		state := model.StateRunning
		if other, ok := states[key]; ok {
			state = other
		}
		p.deploy(i, key, state)
	}
	for i, what := range []string{model.RevisionDeployment, model.RevisionPackage} {
		r := model.Revision{Revision: uint64(i + 5), DeploymentKey: "cart", Generation: 1, CreatedAt: ago(time.Duration(30-26*i) * time.Minute), Changed: what, RequestID: "kfDwbqXhzrCa"}
		r.ChangedBy = model.ChangedBy{By: "token:k2x9a0bzq1m7", ByName: []string{"Ana", "ci"}[i]}
		r.Deployment = model.Deployment{Key: "cart", PackageName: "shop", ClassKey: "Cart", TargetEnvs: []string{"north-01"}}
		r.Class = &model.Class{Key: "Cart"}
		if i == 0 {
			r.GoodSince = pointer(ago(29 * time.Minute))
		}
		p.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Revision: &r}, nil)
	}
	p.tell()
	return p
}

// newCompany is one with many deployments in many clusters.
func newCompany(t testing.TB, deployments, clusters int) *platform {
	t.Helper()
	p := newPlatform(t, nil)
	p.addClusters(clusters)
	p.addPackages()
	states := map[int]model.DeploymentState{11: model.StateDown, 23: model.StateDegraded, 37: model.StateMoving, 41: model.StateUnconfirmed}
	for i := range deployments {
		state, ok := states[i%997]
		if !ok {
			state = model.StateRunning
		}
		p.deploy(i, companyKey(i), state)
	}
	p.tell()
	return p
}

func companyKey(i int) string { return fmt.Sprintf("%s-%05d", packages[i%5], i) }

// tell records events, as they come with such states.
func (p *platform) tell() {
	p.Helper()
	event := func(before time.Duration, kind model.EventType, about, name, reason, message string) model.Event {
		return model.Event{At: ago(before), Type: kind, Kind: about, Name: name, Reason: reason, Message: message}
	}
	by := func(name string, e model.Event) model.Event {
		e.ChangedBy = model.ChangedBy{By: "token:k2x9a0bzq1m7", ByName: name}
		return e
	}
	p.apply(storage.RecordEvents{Events: []model.Event{
		event(41*time.Hour, model.EventNormal, model.EventAboutNode, "node-2", "NodeJoined", "node-2 is a voter"),
		event(26*time.Hour, model.EventNormal, model.EventAboutDeployment, "checkout", "RolloutComplete", "revision 6 runs in all clusters"),
		event(3*time.Hour, model.EventWarning, model.EventAboutCluster, "south-02", "ClusterDegraded", "2 of 5 nodes are not ready"),
		by("Ben", event(time.Hour, model.EventNormal, model.EventAboutCluster, "core-01", "DrainStarted", "38 units are to leave the cluster")),
		event(59*time.Minute, model.EventWarning, model.EventAboutDeployment, "invoices", "NoFit", "should leave core-01, but no other cluster fits"),
		event(12*time.Minute, model.EventWarning, model.EventAboutCluster, "north-02", "ClusterUnhealthy", "dial tcp 10.1.4.2:8088: connect: connection refused"),
		event(4*time.Minute, model.EventWarning, model.EventAboutDeployment, "cart", "UnitRefused", "image registry.example.com/shop:1.9 not found"),
		by("Ana", event(20*time.Second, model.EventNormal, model.EventAboutDeployment, "thumbnails", "RolloutStarted", "revision 6 goes to south-01")),
	}}, nil)
}

func (p *platform) planInput(d model.Deployment, pkg model.Package) plan.Input {
	in := plan.Input{Deployment: d, Package: pkg, Policy: plan.DefaultPolicy()}
	for _, c := range p.clusters {
		in.Clusters = append(in.Clusters, plan.Cluster{
			Name: c.Name, Labels: c.Labels, Weight: c.Weight, Status: c.Health.Status, Reason: c.Health.Reason, Message: c.Health.Message, Since: c.Health.Since,
			Nodes: c.Health.NodeCount, ReadyNodes: c.Health.ReadyNodes, Units: c.Units, Capacity: int(*c.Capacity), CPU: -1, Memory: -1,
		})
	}
	return in
}

// knownClusters tells of the clusters of a platform.
type knownClusters struct{ *platform }

func (k knownClusters) Clusters() []model.ClusterInfo {
	all := append([]model.ClusterInfo{}, k.clusters...)
	for i, c := range all {
		all[i].Health.Trouble = cmp.Or(c.Health.Trouble, model.WorstTrouble(c.Name, c.Health, nil))
	}
	return all
}

func (k knownClusters) Cluster(name string) (model.ClusterInfo, bool) {
	for _, c := range k.clusters {
		if c.Name == name {
			return c, true
		}
	}
	return model.ClusterInfo{}, false
}

func (k knownClusters) Spec(string) (model.Cluster, bool) { return model.Cluster{}, false }

func (k knownClusters) Specs() iter.Seq[*model.Cluster] {
	var specs []*model.Cluster
	for _, c := range k.clusters {
		specs = append(specs, &model.Cluster{Name: c.Name, Protocol: c.Protocol, Environments: c.Environments})
	}
	return slices.Values(specs)
}

func (k knownClusters) WaitFor(context.Context, uint64) error { return nil }

func (k knownClusters) Refresh(context.Context, string) (model.ClusterHealth, error) {
	return model.ClusterHealth{}, errors.New("nobody asks the clusters of this test")
}

// threeServers is a control plane that is healthy, except for the lost server.
type threeServers struct {
	httpapi.ClusterAdmin
	platform *platform
}

func (c threeServers) Health(context.Context) (storage.ClusterState, error) {
	state := storage.ClusterState{Healthy: true, FailureTolerance: 1, Voters: 3, Leader: "node-1"}
	for i, role := range []storage.Role{storage.RoleLeader, storage.RoleFollower, storage.RoleFollower} {
		state.Servers = append(state.Servers, storage.ServerHealth{
			ID: fmt.Sprintf("id-%d", i), Name: fmt.Sprintf("node-%d", i+1), Version: "1.2.3", Role: role, Voter: true, Alive: true, Healthy: true,
		})
	}
	for i := range state.Servers {
		if s := &state.Servers[i]; s.Name == c.platform.lost {
			s.Alive, s.Healthy, s.Lag, s.LastContactMS, s.Reason = false, false, 1204, 252_000, "does not answer for 4m12s"
			state.Healthy, state.FailureTolerance = false, 0
		}
	}
	return state, nil
}

// dailyBackups are made each day, the newest two hours ago.
type dailyBackups struct {
	httpapi.Snapshots
	platform *platform
}

func (dailyBackups) Interval() time.Duration { return 24 * time.Hour }

func (dailyBackups) Destinations() []string {
	return []string{"https://s3.example.com/backups/oprc-pm"}
}

func (d dailyBackups) Running() *model.RunningBackup { return d.platform.running.Load() }

func (dailyBackups) Warning() string { return "" }

func (d dailyBackups) List(context.Context) ([]model.StoredBackup, error) {
	list := make([]model.StoredBackup, 30)
	for i := range list {
		at := ago(time.Duration(2+24*i) * time.Hour)
		list[i] = model.StoredBackup{
			Name:        fmt.Sprintf("oprc-%s-%s-%d.backup", d.platform.store.Status().ClusterID, at.Format("20060102T150405Z"), 90_000-3_000*i),
			Destination: d.Destinations()[0], CreatedAt: at, Size: int64(48-i) << 20, ClusterID: d.platform.store.Status().ClusterID,
		}
	}
	return list, nil
}

func (d dailyBackups) Save(ctx context.Context, w io.Writer, consistency storage.Consistency, begin func(backup.Header) error) error {
	_, err := backup.Save(ctx, d.platform.store, w, backup.SaveOptions{Consistency: consistency, Node: "node-1", At: time.Now(), Begin: begin})
	return err
}
