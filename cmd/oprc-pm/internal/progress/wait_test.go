package progress

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func TestRedraw(t *testing.T) {
	t.Parallel()
	var screen strings.Builder
	first := cli.Table{Header: []string{"A"}, Rows: [][]string{{"1"}, {"2"}}}
	drawn := redraw(&screen, "", first, 0)
	testtext.Equal(t, screen.String(), "\x1b[?7lA\n1\n2\n\x1b[?7h")
	screen.Reset()
	drawn = redraw(&screen, "", cli.Table{Header: []string{"A"}, Rows: [][]string{{"3"}}}, drawn)
	testtext.Equal(t, screen.String(), "\x1b[3A\x1b[J\x1b[?7lA\n3\n\x1b[?7h")
	if drawn != 2 {
		t.Errorf("lines drawn: got %d, want 2", drawn)
	}
}

// A deployment that is not running reports the reason of the unit that is down, and blames nothing
// unrelated.
func TestWaitingNamesWhatIsToBlame(t *testing.T) {
	t.Parallel()
	r := &rollout{order: []string{"a", "b"}, applied: map[string]Applied{"a": {Repackaged: true}, "b": {Repackaged: true}}}
	r.reset()
	running, down := model.Deployment{Key: "a"}, model.Deployment{Key: "b"}
	running.Condition, down.Condition = model.DeploymentRunning, model.DeploymentDown
	down.Conditions = []model.Condition{{Type: "Dispatched", Status: model.ConditionFalse, Message: "not yet begun in y"}}
	r.deployments = map[string]model.Deployment{"a": running, "b": down}
	r.units = map[string]map[string]model.UnitStatus{"b": {
		"x/old": {ID: "old", Cluster: "x", Phase: model.UnitRunning, UnitCall: model.UnitCall{Message: "Available"}},
		"x/new": {ID: "new", Cluster: "x", Phase: model.UnitDown, UnitCall: model.UnitCall{Message: "no such image"}},
	}}
	testtext.Equal(t, strings.Join(r.waiting(), "; "), "deployment/b is DOWN: x: no such image")
	r.behind["a"] = true
	testtext.Contains(t, strings.Join(r.waiting(), "; "), "deployment/a still runs the previous version of its package")
	r.deployments, r.order, r.behind = map[string]model.Deployment{"a": running}, []string{"a"}, map[string]bool{}
	testtext.Equal(t, strings.Join(r.waiting(), "; "), "the servers did not confirm the state")
}

// A change that cannot be planned fails even if the old units still run, unless clusters have yet
// to be probed or the package has only just changed.
func TestWaitingEndsWithoutAPlan(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		reason      string
		repackaged  bool
		done, fails bool
	}{
		"no class":                         {reason: "ClassNotFound", done: true, fails: true},
		"clusters have to be looked at":    {reason: "AwaitingProbes", done: true}, // it runs what it asks for
		"may be from before the new class": {reason: "ClassNotFound", repackaged: true, done: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := model.Deployment{Key: "d"}
			d.Condition = model.DeploymentRunning
			d.Conditions = []model.Condition{
				{Type: "Planned", Status: model.ConditionFalse, Reason: test.reason, Message: "why"},
				{Type: "Progressing", Status: model.ConditionFalse, Reason: "NotPlanned"},
			}
			r := &rollout{order: []string{"d"}, applied: map[string]Applied{"d": {Repackaged: test.repackaged}}}
			r.reset()
			r.deployments = map[string]model.Deployment{"d": d}
			done, err := r.outcome()
			if done != test.done || (err != nil) != test.fails {
				t.Fatalf("got %v, %v", done, err)
			}
			if err != nil {
				testtext.Contains(t, err.Error(), "deployment/d cannot be planned (ClassNotFound: why)")
			}
		})
	}
	// The rollout that is recorded is an earlier one's.
	var d model.Deployment
	d.Generation, d.ObservedGeneration = 2, 2
	d.RolloutStatus = &model.RolloutStatus{Generation: 1, Revision: 1, Phase: model.RolloutComplete}
	if revisiontext.RolloutOver(d) {
		t.Error("the rollout of an earlier generation is taken for that of the newest")
	}
	testtext.Equal(t, revisiontext.RolloutText(d, ""), "generation 2 cannot be planned; revision 1 stays where it is")
}

func TestWhyUnhealthy(t *testing.T) {
	t.Parallel()
	for want, health := range map[string]model.ClusterHealth{
		"no node has probed it yet":                        {},
		"http://crm:1: cannot connect: connection refused": {Reason: model.ReasonProbeFailed, Message: "cannot connect: connection refused"},
		"the CRM refuses our token":                        {Reason: "CallerRefused", Message: "the CRM refuses our token"},
	} {
		if got := whyUnhealthy(model.Cluster{BaseURL: "http://crm:1", Health: &health}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWaitShowsTheCompilation(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	opened := 0
	r := &rollout{p: commands{&cli.Env{Err: &out}}, order: []string{"D"}, opened: func() { opened++ }}
	r.reset()
	r.units["D"] = map[string]model.UnitStatus{}
	const unit = `{"cluster":"edge","phase":"DEPLOYING","message":"it compiles","modules":{"state":"compiling","shards":1}}`
	for range 2 {
		if err := r.take(client.Change{Kind: storage.KindUnit, Key: "D/edge/u", Document: []byte(unit)}); err != nil {
			t.Fatal(err)
		}
	}
	r.show()
	testtext.Contains(t, out.String(), ": edge: it compiles\n")
	if opened != 1 {
		t.Errorf("the wait was extended %d times, want once for one shard", opened)
	}
}

// Fault: in a pipe, each step of each unit got a line, and none of them said why the wait went on.
// Expected: a line at the start, one for each new reason, and one at the end.
func TestWaitPrintsALineWhenTheReasonChanges(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	r := &rollout{p: commands{&cli.Env{Err: &out}}, touched: []string{"D"}}
	r.reset()
	const pull = "image cart:9 cannot be pulled"
	for _, step := range []struct {
		condition    model.DeploymentCondition
		phaseA, whyA string
		phaseB, whyB string
	}{
		{model.DeploymentPending, "PENDING", "", "PENDING", ""},
		{model.DeploymentDeploying, "DEPLOYING", "", "PENDING", ""},
		{model.DeploymentDeploying, "DEPLOYING", pull, "DEPLOYING", ""},
		{model.DeploymentDeploying, "RUNNING", "", "DEPLOYING", pull},
		{model.DeploymentDeploying, "RUNNING", "", "DEPLOYING", "no node has room"},
		{model.DeploymentDeploying, "RUNNING", "", "RUNNING", ""},
		{model.DeploymentRunning, "RUNNING", "", "RUNNING", ""},
		{model.DeploymentRunning, "RUNNING", "", "RUNNING", ""},
	} {
		d := model.Deployment{Key: "D"}
		d.Generation, d.ObservedGeneration, d.Condition = 1, 1, step.condition
		r.deployments["D"] = d
		r.units["D"] = map[string]model.UnitStatus{
			"a/u": {Cluster: "a", Phase: model.UnitPhase(step.phaseA), UnitCall: model.UnitCall{Message: step.whyA}},
			"b/u": {Cluster: "b", Phase: model.UnitPhase(step.phaseB), UnitCall: model.UnitCall{Message: step.whyB}},
		}
		r.show()
	}
	const want = `deployment/D PENDING
deployment/D DEPLOYING: a: image cart:9 cannot be pulled
deployment/D DEPLOYING: b: no node has room
deployment/D RUNNING (a RUNNING, b RUNNING)
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
