package unitphase

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// well returns the facts of a wanted unit whose pods all run. Each row changes them.
func well() Facts {
	return Facts{
		Question: Question{Wanted: model.DeploymentUnit{ID: "u"}, Record: model.UnitStatus{Phase: model.UnitDeploying}},
		Pods: kube.State{
			Found: true, Protected: true, UpToDate: true, SpecApplied: true, Ready: true,
			Grid: kube.Grid{Pod: "p", Started: time.Unix(1, 0), Ready: true},
		},
	}
}

type change = func(*Facts)

func obstacle(kind error) *kube.Error { return &kube.Error{Kind: kind, Message: "some words"} }

func modulesAre(state model.ModulesState) change {
	return func(f *Facts) { f.Pods.HasModules, f.Modules.State, f.Modules.Message = true, state, "some words" }
}

func crmSays(condition string) change {
	return func(f *Facts) { f.Pods, f.Report = kube.State{}, &Report{Condition: condition} }
}

func unchecked(f *Facts) {
	f.GridObstacle = &kube.Error{Kind: kube.ErrInvalid, Message: "some words", Err: kube.ErrGridUnreachable}
}

func crashes(f *Facts) {
	f.Pods.UpToDate, f.Pods.Trouble = false, kube.Trouble{Reason: model.ReasonContainerFails, Message: "some words"}
}

// rows is the table "Phases from facts" of crm/dispatch/DESIGN.md, in its order.
var rows = []struct {
	facts         string
	phase, reason string
	given         []change
}{
	{"Another unit's data grid has taken the volume.", "DEPLOYING", "HandedOver", []change{func(f *Facts) { f.VolumeTaken, f.Pods.Grid.Ready = true, false }}},
	{"The data grid does not write to disk.", "DOWN", "NoVolume", []change{func(f *Facts) { f.GridObstacle = obstacle(kube.ErrNoVolume) }}},
	{"No port-forward reaches the first data grid on a volume.", "DOWN", "NotVerified", []change{unchecked}},
	{"The data grid refuses the files of a shard.", "DOWN", "ShardDamaged", []change{func(f *Facts) { f.GridObstacle = &kube.Error{Kind: kube.ErrInvalid, Err: kube.ErrShardDamaged} }}},
	{"A module failed to load, and no later process has a verdict.", "DOWN", "ModuleFailed", []change{modulesAre(model.ModulesFailed)}},
	{"The claim is deleted, or its machine is lost.", "DOWN", "VolumeUnusable", []change{func(f *Facts) { f.VolumeObstacle = obstacle(kube.ErrInvalid) }}},
	{"Some part has no ready pod, and Kubernetes says why.", "DOWN", "ContainerFails", []change{crashes, func(f *Facts) { f.Pods.Ready = false }}},
	{"The CRM says that it is down.", "DOWN", "", []change{crmSays("Failed")}},
	{"The data grid downloads or compiles modules.", "DEPLOYING", "LoadingModules", []change{modulesAre(model.ModulesCompiling)}},
	{"The data grid has not opened all shards on its volume.", "DEPLOYING", "AwaitingDataGrid", []change{func(f *Facts) { f.GridObstacle = obstacle(kube.ErrNotYet) }}},
	{"The data grid waits for its volume.", "DEPLOYING", "AwaitingVolume", []change{func(f *Facts) { f.VolumeObstacle = obstacle(kube.ErrNotYet) }}},
	{"The data grid was prepared, and access to Kubernetes is gone.", "DEPLOYING", "AwaitingAccess", []change{crmSays("Running"), func(f *Facts) { f.NoAccess, f.Record.Reason = true, model.ReasonAwaitingFunctions }}},
	{"The CRM says that it is on its way.", "DEPLOYING", "", []change{crmSays("Pending")}},
	{"The CRM says that it runs, and we can't see its modules.", "RUNNING", "NotVerified", []change{crmSays("Running"), func(f *Facts) { f.NoAccess, f.ExpectsModules = true, true }}},
	{"No port-forward reaches a later data grid on a volume.", "RUNNING", "NotVerified", []change{unchecked, func(f *Facts) { f.Record.Served = true }}},
	{"It ran, and is only being protected or scaled.", "RUNNING", "", []change{func(f *Facts) { f.Record.Phase, f.Pods.Protected = model.UnitRunning, false }}},
	{"All pods are ready, and have the desired content.", "RUNNING", "", nil},
	{"The data grid waits for the functions.", "DEPLOYING", "AwaitingFunctions", []change{func(f *Facts) { f.Pods.GridNotStarted = true }}},
	{"A Deployment of the unit is missing.", "DEPLOYING", "Recreating", []change{func(f *Facts) { f.Pods.PartsMissing = true }}},
	{"The data grid is not protected from restarts yet.", "DEPLOYING", "Protecting", []change{func(f *Facts) { f.Pods.Protected = false }}},
	{"Old pods serve, and Kubernetes says why new ones don't.", "DEPLOYING", "ContainerFails", []change{crashes}},
	{"Pods are starting.", "DEPLOYING", "", []change{func(f *Facts) { f.Pods.UpToDate = false }}},
}

func factsOf(changes ...change) Facts {
	f := well()
	for _, change := range changes {
		change(&f)
	}
	return f
}

func TestDecide(t *testing.T) {
	t.Parallel()
	design, err := os.ReadFile("../dispatch/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	rest := string(design)
	for _, row := range rows {
		if got := Decide(factsOf(row.given...)); string(got.Phase) != row.phase || got.Reason != row.reason {
			t.Errorf("%s Got %s and %q, want %s and %q", row.facts, got.Phase, got.Reason, row.phase, row.reason)
		}
		line := "| " + row.facts + " | " + row.phase + " | " + row.reason
		var found bool
		if _, rest, found = strings.Cut(rest, line); !found {
			t.Fatalf("DESIGN.md lacks this row, or has it earlier: %s", line)
		}
	}
}

// The CRM calls a unit running whose data grid was never started. That must not count at the second look either.
func TestPreparedUnitKeepsWaitingForAccess(t *testing.T) {
	t.Parallel()
	f := factsOf(crmSays("Running"), func(f *Facts) { f.NoAccess, f.Record.Reason = true, model.ReasonAwaitingAccess })
	if got := Decide(f); got.Phase != model.UnitDeploying || got.Reason != model.ReasonAwaitingAccess {
		t.Errorf("got %+v, want a unit that still waits", got)
	}
}

// TestFailedModulesOutlastTheirProcess: the alarm must not end with every retry.
func TestFailedModulesOutlastTheirProcess(t *testing.T) {
	t.Parallel()
	f := factsOf(crashes, func(f *Facts) {
		f.Pods.HasModules, f.Pods.Ready, f.Pods.Grid = true, false, kube.Grid{}
		f.Record.Modules = model.UnitModules{State: model.ModulesFailed, Message: "it failed", DeadMethods: "all", GridPod: "old/0"}
	})
	if got := Decide(f); got.Phase != model.UnitDown || got.Reason != model.ReasonModuleFailed || got.Message != "some words; before that, it failed" {
		t.Errorf("got %+v, want a unit that is down with both messages", got)
	}
}

func TestNeeds(t *testing.T) {
	t.Parallel()
	onVolume := func(f *Facts) { f.Wanted.Volume, f.Record.Volume = &model.UnitVolume{}, &model.UnitVolume{} }
	for name, c := range map[string]struct {
		given []change
		want  []Step
	}{
		"all is well":                {nil, nil},
		"only the CRM is asked":      {[]change{crmSays("Running")}, nil},
		"held, on a volume":          {[]change{onVolume, func(f *Facts) { f.Pods.GridNotStarted, f.Pods.Protected, f.Pods.Grid = true, false, kube.Grid{} }}, []Step{Begin}},
		"waits for the volume":       {[]change{onVolume, func(f *Facts) { f.Pods.Grid = kube.Grid{Pod: "p"} }}, []Step{TakeVolume}},
		"a new process with modules": {[]change{onVolume, func(f *Facts) { f.Pods.HasModules = true }}, []Step{VerifyGrid, VerifyModules}},
		"a process that was checked": {[]change{onVolume, func(f *Facts) { f.Record.GridPod = "p/0" }}, nil},
		"handed over":                {[]change{onVolume, func(f *Facts) { f.VolumeTaken, f.Pods.Grid, f.Pods.PartsMissing = true, kube.Grid{}, true }}, nil},
	} {
		f, got := factsOf(c.given...), []Step(nil)
		for step := range StepCount {
			if f.Needs(step) {
				got = append(got, step)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got steps %v, want %v", name, got, c.want)
		}
	}
}
