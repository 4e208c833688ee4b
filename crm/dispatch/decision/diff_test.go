package decision

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var (
	before = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	later  = before.Add(time.Minute)
)

// rec makes a record of unit id in cluster; accepted unless pending.
func rec(cluster, id string, phase model.UnitPhase) model.UnitStatus {
	r := model.UnitStatus{ID: id, DeploymentKey: "d", Cluster: cluster, Generation: 1, Phase: phase, LastTransitionTime: before}
	if phase != model.UnitPending {
		r.CRMID = id
	}
	return r
}

func ofGeneration(generation uint64, r model.UnitStatus) model.UnitStatus {
	r.Generation = generation
	return r
}

func neverAccepted(r model.UnitStatus) model.UnitStatus {
	r.CRMID = ""
	return r
}

// planOf makes a plan of units given as cluster, id, cluster, id...
func planOf(pairs ...string) plan.Plan {
	var p plan.Plan
	for i := 0; i < len(pairs); i += 2 {
		p.Placed = append(p.Placed, model.PlacedCluster{Cluster: pairs[i]})
		p.Units = append(p.Units, model.DeploymentUnit{
			ID: pairs[i+1], DeploymentKey: "d", TargetCluster: pairs[i], TargetEnv: pairs[i], Generation: 2,
		})
	}
	return p
}

// brief shows records as "cluster/id PHASE".
func brief(records []model.UnitStatus) []string {
	var texts []string
	for _, r := range records {
		texts = append(texts, fmt.Sprintf("%s/%s %s", r.Cluster, r.ID, r.Phase))
	}
	return texts
}

// Fault: A deployment is updated again and again and never comes up.
// Expected: At most one old unit per cluster is kept, the one that runs.
func TestDiff(t *testing.T) {
	t.Parallel()
	const (
		pending, deploying, running, down, deleting = model.UnitPending, model.UnitDeploying, model.UnitRunning, model.UnitDown, model.UnitDeleting
	)
	replacing := func(cluster, replaces string) []model.PlacedCluster {
		return []model.PlacedCluster{{Cluster: cluster, Replaces: replaces}}
	}
	cases := map[string]struct {
		desired        status.Desired
		places         []model.PlacedCluster
		held           []string
		hold, withdraw bool
		have           []model.UnitStatus
		want           []string
	}{
		"nothing": {},
		"new": {
			desired: status.Desired{Plan: planOf("b", "u2", "a", "u1")},
			want:    []string{"a/u1 PENDING", "b/u2 PENDING"},
		},
		"steady": {
			desired: status.Desired{Plan: planOf("a", "u1")},
			have:    []model.UnitStatus{rec("a", "u1", running)},
			want:    []string{"a/u1 RUNNING"},
		},
		"down stays wanted": {
			desired: status.Desired{Plan: planOf("a", "u1")},
			have:    []model.UnitStatus{rec("a", "u1", down)},
			want:    []string{"a/u1 DOWN"},
		},
		"changed: the new one is made first": {
			desired: status.Desired{Plan: planOf("a", "u2")},
			have:    []model.UnitStatus{rec("a", "u1", running)},
			want:    []string{"a/u1 RUNNING", "a/u2 PENDING"},
		},
		"changed: the old one stays while the new one comes up": {
			desired: status.Desired{Plan: planOf("a", "u2")},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("a", "u2", deploying)},
			want:    []string{"a/u1 RUNNING", "a/u2 DEPLOYING"},
		},
		"changed: the old one stays when the new one is down": {
			desired: status.Desired{Plan: planOf("a", "u2")},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("a", "u2", down)},
			want:    []string{"a/u1 RUNNING", "a/u2 DOWN"},
		},
		"changed: the old one goes when the new one runs": {
			desired: status.Desired{Plan: planOf("a", "u2")},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("a", "u2", running)},
			want:    []string{"a/u1 DELETING", "a/u2 RUNNING"},
		},
		"changed: a new one elsewhere does not count": {
			desired: status.Desired{Plan: planOf("a", "u2", "b", "u3")},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("b", "u3", running)},
			want:    []string{"a/u1 RUNNING", "a/u2 PENDING", "b/u3 RUNNING"},
		},
		"changed before it was accepted": {
			desired: status.Desired{Plan: planOf("a", "u2")},
			have:    []model.UnitStatus{rec("a", "u1", pending)},
			want:    []string{"a/u1 DELETING", "a/u2 PENDING"},
		},
		"changed again: of the old ones the one that runs stays": {
			desired: status.Desired{Plan: planOf("a", "u4")},
			have:    []model.UnitStatus{rec("a", "u1", down), rec("a", "u2", running), rec("a", "u3", deploying)},
			want:    []string{"a/u1 DELETING", "a/u2 RUNNING", "a/u3 DELETING", "a/u4 PENDING"},
		},
		"changed again: when no old one runs, the oldest stays": {
			desired: status.Desired{Plan: planOf("a", "u3", "b", "u5")},
			have: []model.UnitStatus{
				ofGeneration(2, rec("a", "u1", deploying)), ofGeneration(1, rec("a", "u2", down)), rec("b", "u4", down),
			},
			want: []string{"a/u1 DELETING", "a/u2 DOWN", "a/u3 PENDING", "b/u4 DOWN", "b/u5 PENDING"},
		},
		"changed after it was refused": {
			desired: status.Desired{Plan: planOf("a", "u2")},
			have:    []model.UnitStatus{neverAccepted(rec("a", "u1", down))},
			want:    []string{"a/u1 DELETING", "a/u2 PENDING"},
		},
		"target removed": {
			desired: status.Desired{Plan: planOf("a", "u1")},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", running)},
			want:    []string{"a/u1 RUNNING", "b/u2 DELETING"},
		},
		"target no longer configured": {
			desired: status.Desired{Plan: plan.Plan{Units: planOf("a", "u1").Units, UnknownEnvs: []string{"z"}}},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("z", "u2", running)},
			want:    []string{"a/u1 RUNNING", "z/u2 RUNNING"},
		},
		"no plan: everything stays": {
			desired: status.Desired{Unplanned: true},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", pending), rec("c", "u3", deleting)},
			want:    []string{"a/u1 RUNNING", "b/u2 PENDING", "c/u3 DELETING"},
		},
		"deleting": {
			desired: status.Desired{Deleting: true},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", pending), rec("c", "u3", deleting)},
			want:    []string{"a/u1 DELETING", "b/u2 DELETING", "c/u3 DELETING"},
		},
		"moved: the old one stays until the stand-in runs": {
			desired: status.Desired{Plan: planOf("b", "u2")}, places: replacing("b", "a"),
			have: []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", deploying)},
			want: []string{"a/u1 RUNNING", "b/u2 DEPLOYING"},
		},
		"moved: the old one goes when the stand-in runs": {
			desired: status.Desired{Plan: planOf("b", "u2")}, places: replacing("b", "a"),
			have: []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", running)},
			want: []string{"a/u1 DELETING", "b/u2 RUNNING"},
		},
		"moved: another one that runs is no stand-in": {
			desired: status.Desired{Plan: planOf("b", "u2", "c", "u3")},
			places:  append(replacing("b", "a"), model.PlacedCluster{Cluster: "c"}),
			have:    []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", pending), rec("c", "u3", running)},
			want:    []string{"a/u1 RUNNING", "b/u2 PENDING", "c/u3 RUNNING"},
		},
		"moved: what was never accepted goes at once": {
			desired: status.Desired{Plan: planOf("b", "u2")}, places: replacing("b", "a"),
			have: []model.UnitStatus{rec("a", "u1", pending)},
			want: []string{"a/u1 DELETING", "b/u2 PENDING"},
		},
		"moved and back before it was done": {
			desired: status.Desired{Plan: planOf("a", "u1")},
			have:    []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", deploying)},
			want:    []string{"a/u1 RUNNING", "b/u2 DELETING"},
		},
		"rollout: a place that is not begun keeps what it has": {
			desired: status.Desired{Plan: planOf("a", "u3", "b", "u4")}, held: []string{"b"},
			have: []model.UnitStatus{rec("a", "u1", running), rec("b", "u2", running)},
			want: []string{"a/u1 RUNNING", "a/u3 PENDING", "b/u2 RUNNING"},
		},
		"rollout: a place that was begun goes on": {
			desired: status.Desired{Plan: planOf("a", "u3", "b", "u4")}, held: []string{"a", "b"},
			have: []model.UnitStatus{rec("a", "u1", running), rec("a", "u3", pending), rec("b", "u2", running)},
			want: []string{"a/u1 RUNNING", "a/u3 PENDING", "b/u2 RUNNING"},
		},
		"given up, to return: everything stays": {
			desired: status.Desired{Plan: planOf("a", "u3", "b", "u4")}, hold: true,
			have: []model.UnitStatus{rec("a", "u1", running), rec("a", "u3", deploying), rec("b", "u2", running)},
			want: []string{"a/u1 RUNNING", "a/u3 DEPLOYING", "b/u2 RUNNING"},
		},
		"given up for good: what it made goes, what ran before stays": {
			desired: status.Desired{Plan: planOf("a", "u3", "b", "u4")}, withdraw: true,
			have: []model.UnitStatus{rec("a", "u1", running), rec("a", "u3", deploying), rec("b", "u4", running), rec("b", "u5", pending)},
			want: []string{"a/u1 RUNNING", "a/u3 DELETING", "b/u4 DELETING", "b/u5 DELETING"},
		},
		"wanted again": {
			desired: status.Desired{Plan: planOf("a", "u1")},
			have:    []model.UnitStatus{rec("a", "u1", deleting)},
			want:    []string{"a/u1 PENDING"},
		},
		"back to the old content": {
			desired: status.Desired{Plan: planOf("a", "u1")},
			have:    []model.UnitStatus{rec("a", "u1", deleting), rec("a", "u2", running)},
			want:    []string{"a/u1 PENDING", "a/u2 RUNNING"},
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := stepOf(c.desired)
			s.places = c.places
			if c.held != nil {
				for _, cluster := range c.held {
					delete(s.start, cluster)
				}
			}
			s.withdraw, s.hold = c.withdraw, c.hold
			got := diff(s, c.have, later)
			if !slices.Equal(brief(got), c.want) {
				t.Errorf("got %v, want %v", brief(got), c.want)
			}
			again := diff(s, got, later.Add(time.Hour))
			if put, remove := changes(got, again); len(put)+len(remove) != 0 {
				t.Errorf("a second look changes %v and removes %v, want nothing", brief(put), remove)
			}
			for _, r := range got {
				if old, exists := storage.FindUnit(c.have, storage.RefOf(r)); exists && old.Phase == r.Phase && !r.LastTransitionTime.Equal(before) {
					t.Errorf("%s: transition time moved without a transition", r.ID)
				}
			}
		})
	}
}

// Fault: Access to Kubernetes is lost just after a data grid was started, and then its revision is given up.
// Expected: The unit stays, because it may have taken objects. A unit whose data grid is known to wait is deleted.
func TestRollbackKeepsAUnitThatMayServe(t *testing.T) {
	t.Parallel()
	s := stepOf(status.Desired{Plan: planOf("a", "u1")})
	s.withdraw, s.Plan.Stateful = true, true
	s.capabilities = func(string) plan.Capabilities { return plan.Capabilities{Platform: true} }
	for reason, want := range map[string]model.UnitPhase{
		model.ReasonAwaitingAccess:    model.UnitDeploying,
		model.ReasonAwaitingFunctions: model.UnitDeleting,
	} {
		have := []model.UnitStatus{sayReason(rec("a", "u1", model.UnitDeploying), reason)}
		if got := diff(s, have, later)[0].Phase; got != want {
			t.Errorf("%s: got %s, want %s", reason, got, want)
		}
	}
}

// stepOf is a step in which every place may be made and every cluster called.
func stepOf(desired status.Desired) desiredStep {
	s := desiredStep{Desired: desired, start: map[string]bool{}, known: yes, open: yes}
	for _, cluster := range desired.Selected() {
		s.start[cluster] = true
	}
	return s
}

func yes(string) bool { return true }
func no(string) bool  { return false }

func TestDiffNamesMissingCluster(t *testing.T) {
	t.Parallel()
	s := stepOf(status.Desired{Deleting: true})
	s.known = no
	got := diff(s, []model.UnitStatus{rec("z", "u1", model.UnitRunning)}, later)
	if got[0].LastError != "cluster is not registered" || got[0].Phase != model.UnitDeleting {
		t.Errorf("got %+v, want DELETING and an error", got[0])
	}
	s.known = yes
	if got := diff(s, got, later); got[0].LastError != "" {
		t.Errorf("back again: got error %q, want none", got[0].LastError)
	}
}

func TestDiffSaysWhatWaitsForItsCluster(t *testing.T) {
	t.Parallel()
	s := stepOf(status.Desired{Plan: planOf("a", "u1", "b", "u2")})
	s.open = func(cluster string) bool { return cluster != "a" }
	have := []model.UnitStatus{rec("a", "u0", model.UnitDeleting), rec("b", "u2", model.UnitPending)}
	got := diff(s, have, later)
	for i, want := range []string{model.UnitMessage(model.ReasonWaitingForCluster), model.UnitMessage(model.ReasonWaitingForCluster), ""} {
		if got[i].Message != want {
			t.Errorf("%s: got message %q, want %q", brief(got[i:i+1]), got[i].Message, want)
		}
	}
	s.open = yes
	for _, unit := range diff(s, got, later) {
		if unit.Message != "" {
			t.Errorf("%s: got message %q, want none: the cluster may be called", unit.ID, unit.Message)
		}
	}
}

func TestChanges(t *testing.T) {
	t.Parallel()
	have := []model.UnitStatus{rec("a", "u1", model.UnitRunning), rec("b", "u2", model.UnitRunning), rec("b", "u3", model.UnitRunning)}
	next := []model.UnitStatus{rec("a", "u1", model.UnitRunning), rec("b", "u2", model.UnitDown), rec("c", "u4", model.UnitPending)}
	put, remove := changes(have, next)
	if got, want := brief(put), []string{"b/u2 DOWN", "c/u4 PENDING"}; !slices.Equal(got, want) {
		t.Errorf("put: got %v, want %v", got, want)
	}
	if len(remove) != 1 || remove[0].Unit != "u3" {
		t.Errorf("remove: got %v, want u3", remove)
	}
}

// TestResultsAreSafeToRepeat: when only a part of a command was committed, the
// same outcomes meet records that they have moved already.
func TestResultsAreSafeToRepeat(t *testing.T) {
	t.Parallel()
	results := []Result{
		{Call: CallDeploy, CRMID: "u"},
		{Call: CallDeploy, Err: &crm.CallError{Class: crm.ClassRetryable, Message: "r"}},
		{Call: CallDeploy, Err: &crm.CallError{Class: crm.ClassTerminal, Message: "r"}},
		{Call: CallStatus, Verdict: said("Running", "")},
		{Call: CallStatus, Verdict: said("Failed", "")},
		{Call: CallStatus, Err: &crm.CallError{Class: crm.ClassNotFound, Message: "r"}},
		{Call: CallDelete, Err: &crm.CallError{Class: crm.ClassRetryable, Message: "r"}},
	}
	phases := []model.UnitPhase{model.UnitPending, model.UnitDeploying, model.UnitRunning, model.UnitDown, model.UnitDeleting}
	for _, phase := range phases {
		for _, o := range results {
			once, _ := ApplyResult(rec("a", "u", phase), o, later)
			twice, gone := ApplyResult(once, o, later.Add(time.Hour))
			if gone || !SameUnit(once, twice) {
				t.Errorf("%s, %s %s %v: got %+v after two, %+v after one", phase, o.Call, o.Phase, o.Err, twice, once)
			}
		}
	}
}

func TestNextCall(t *testing.T) {
	t.Parallel()
	refused := rec("a", "u", model.UnitDown)
	refused.CRMID = ""
	cases := []struct {
		record model.UnitStatus
		wanted bool
		polled bool
		want   string
	}{
		{rec("a", "u", model.UnitPending), true, false, CallDeploy},
		{rec("a", "u", model.UnitPending), false, true, ""},
		{rec("a", "u", model.UnitDeploying), false, false, CallStatus},
		{rec("a", "u", model.UnitRunning), true, false, ""},
		{rec("a", "u", model.UnitRunning), true, true, CallStatus},
		{rec("a", "u", model.UnitDown), true, false, CallStatus},
		{refused, true, false, CallDeploy},
		{refused, false, true, ""},
		{rec("a", "u", model.UnitDeleting), true, false, CallDelete},
	}
	for _, c := range cases {
		if got := NextCall(c.record, c.wanted, c.polled); got != c.want {
			t.Errorf("%s, wanted %v: got %q, want %q", c.record.Phase, c.wanted, got, c.want)
		}
	}
}

func TestApplyResult(t *testing.T) {
	t.Parallel()
	failed := func(class crm.Class) error { return &crm.CallError{Class: class, Message: "reason"} }
	withError := func(r model.UnitStatus, text string) model.UnitStatus { r.LastError = text; return r }
	pending, running := rec("a", "u", model.UnitPending), rec("a", "u", model.UnitRunning)
	deploying, deleting := rec("a", "u", model.UnitDeploying), rec("a", "u", model.UnitDeleting)
	cases := map[string]struct {
		record  model.UnitStatus
		outcome Result
		phase   model.UnitPhase
		err     string
		crmID   string
		gone    bool
	}{
		"accepted": {record: withError(pending, "x"), outcome: Result{Call: CallDeploy, CRMID: "c7"}, phase: "DEPLOYING", crmID: "c7"},
		"deploy fails": {record: pending, outcome: Result{Call: CallDeploy, Err: failed(crm.ClassRetryable)},
			phase: "PENDING", err: "deploy: reason"},
		"deploy fails again, otherwise": {record: withError(pending, "old text"),
			outcome: Result{Call: CallDeploy, Err: failed(crm.ClassRetryable), IsRepeatedFailure: true}, phase: "PENDING", err: "deploy: reason"},
		"cannot be asked as before": {record: withError(running, "old text"),
			outcome: Result{Call: CallStatus, Err: failed(crm.ClassRetryable), IsRepeatedFailure: true}, phase: "RUNNING", err: "old text", crmID: "u"},
		"deploy is not supported": {record: pending, outcome: Result{Call: CallDeploy, Err: failed(crm.ClassNotSupported)},
			phase: "DOWN", err: "deploy: reason"},
		"deploy is refused": {record: pending, outcome: Result{Call: CallDeploy, Err: failed(crm.ClassTerminal)},
			phase: "DOWN", err: "deploy: reason"},
		"deploy cannot be made from here": {record: pending, outcome: Result{Call: CallDeploy, Err: &crm.CallError{Class: crm.ClassTerminal, NotSent: true, Message: "reason"}},
			phase: "PENDING", err: "deploy: reason"},
		"caller of deploy is refused": {record: pending, outcome: Result{Call: CallDeploy, Err: &crm.CallError{Class: crm.ClassTerminal, Status: 401, Message: "reason"}},
			phase: "PENDING", err: "deploy: reason"},
		"deploy is fenced": {record: pending, outcome: Result{Call: CallDeploy, Err: failed(crm.ClassFenced)},
			phase: "PENDING", err: "deploy: reason: " + fencedText},
		"deploy is canceled": {record: pending, outcome: Result{Call: CallDeploy, Err: failed(crm.ClassCanceled)}, phase: "PENDING"},
		"foreign error":      {record: pending, outcome: Result{Call: CallDeploy, Err: errors.New("odd")}, phase: "PENDING", err: "deploy: odd"},
		"runs":               {record: deploying, outcome: Result{Call: CallStatus, Verdict: said("Running", "")}, phase: "RUNNING", crmID: "u"},
		"still on its way":   {record: deploying, outcome: Result{Call: CallStatus, Verdict: said("Pending", "")}, phase: "DEPLOYING", crmID: "u"},
		"scales":             {record: deploying, outcome: Result{Call: CallStatus, Verdict: said("SCALING", "")}, phase: "RUNNING", crmID: "u"},
		"fails":              {record: running, outcome: Result{Call: CallStatus, Verdict: said("Failed", "")}, phase: "DOWN", crmID: "u"},
		"unknown condition":  {record: running, outcome: Result{Call: CallStatus, Verdict: said("Unknown", "")}, phase: "RUNNING", crmID: "u"},
		"recovers":           {record: withError(running, "x"), outcome: Result{Call: CallStatus, Verdict: said("Running", "")}, phase: "RUNNING", crmID: "u"},
		"cannot be asked": {record: running, outcome: Result{Call: CallStatus, Err: failed(crm.ClassRetryable)},
			phase: "RUNNING", err: "status: reason", crmID: "u"},
		"is only remembered":                       {record: running, outcome: ReportedResult("a", unitphase.Facts{Report: &unitphase.Report{Condition: "Terminated", Message: ""}}), phase: "PENDING"},
		"is only remembered when no longer wanted": {record: deleting, outcome: ReportedResult("a", unitphase.Facts{Report: &unitphase.Report{Condition: "Deleted", Message: ""}}), phase: "DELETING", crmID: "u"},
		"was lost": {record: running, outcome: Result{Call: CallStatus, Err: failed(crm.ClassNotFound)}, phase: "PENDING"},
		"deleted":  {record: deleting, outcome: Result{Call: CallDelete}, phase: "DELETING", crmID: "u", gone: true},
		"deleted, but a deploy may arrive": {record: deleting, outcome: Result{Call: CallDelete, DeletionUncertain: true},
			phase: "DELETING", crmID: "u"},
		"delete fails": {record: deleting, outcome: Result{Call: CallDelete, Err: failed(crm.ClassRetryable)},
			phase: "DELETING", err: "delete: reason", crmID: "u"},
		"delete is refused": {record: deleting, outcome: Result{Call: CallDelete, Err: failed(crm.ClassTerminal)},
			phase: "DELETING", err: "delete: reason", crmID: "u"},
		"accepted when no longer wanted": {record: deleting, outcome: Result{Call: CallDeploy, CRMID: "c7"}, phase: "DELETING", crmID: "c7"},
		"deleted when wanted again":      {record: pending, outcome: Result{Call: CallDelete}, phase: "PENDING"},
		"asked when no longer wanted":    {record: deleting, outcome: Result{Call: CallStatus, Verdict: said("Failed", "")}, phase: "DELETING", crmID: "u"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, gone := ApplyResult(c.record, c.outcome, later)
			if got.Phase != c.phase || got.LastError != c.err || got.CRMID != c.crmID || gone != c.gone {
				t.Errorf("got %s, error %q, crm id %q, gone %v; want %s, %q, %q, %v",
					got.Phase, got.LastError, got.CRMID, gone, c.phase, c.err, c.crmID, c.gone)
			}
			if moved := got.LastTransitionTime.Equal(later); moved != (got.Phase != c.record.Phase) {
				t.Errorf("transition time: moved %v with phases %s to %s", moved, c.record.Phase, got.Phase)
			}
		})
	}
}

func TestFailedCallsAreCounted(t *testing.T) {
	t.Parallel()
	at := later.Add(time.Minute)
	failure := func(call string, class crm.Class) Result {
		return Result{Call: call, Err: &crm.CallError{Class: class, Message: "r"}, Attempt: 3, RetryAt: at}
	}
	failing := func(phase model.UnitPhase) model.UnitStatus {
		r := rec("a", "u", phase)
		r.Attempts, r.NextRetryAt, r.LastError = 2, &before, "deploy: r"
		return r
	}
	refused := failing(model.UnitDown)
	refused.CRMID = ""
	cases := map[string]struct {
		record   model.UnitStatus
		outcome  Result
		attempts uint32
		retryAt  *time.Time
	}{
		"deploy":                {failing(model.UnitPending), failure(CallDeploy, crm.ClassRetryable), 3, &at},
		"deploy, refused":       {failing(model.UnitPending), failure(CallDeploy, crm.ClassTerminal), 3, &at},
		"deploy, refused again": {refused, failure(CallDeploy, crm.ClassTerminal), 3, &at},
		"deploy, fenced":        {failing(model.UnitPending), failure(CallDeploy, crm.ClassFenced), 3, &at},
		"status on the way":     {failing(model.UnitDeploying), failure(CallStatus, crm.ClassRetryable), 3, &at},
		"status of one that runs is only looked at": {failing(model.UnitRunning), failure(CallStatus, crm.ClassRetryable), 2, &before},
		"delete":      {failing(model.UnitDeleting), failure(CallDelete, crm.ClassRetryable), 3, &at},
		"canceled":    {failing(model.UnitPending), failure(CallDeploy, crm.ClassCanceled), 2, &before},
		"accepted":    {failing(model.UnitPending), Result{Call: CallDeploy, CRMID: "u"}, 0, nil},
		"still waits": {failing(model.UnitDeploying), Result{Call: CallStatus, Verdict: said("Pending", "")}, 0, nil},
		"lost":        {failing(model.UnitDeploying), failure(CallStatus, crm.ClassNotFound), 0, nil},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, _ := ApplyResult(c.record, c.outcome, later)
			if got.Attempts != c.attempts || !SameTime(got.NextRetryAt, c.retryAt) {
				t.Errorf("got %d attempts, next at %v; want %d, %v", got.Attempts, got.NextRetryAt, c.attempts, c.retryAt)
			}
		})
	}
}

// said returns the verdict on a CRM's word.
func said(condition, message string) unitphase.Verdict {
	return unitphase.Decide(unitphase.Facts{Report: &unitphase.Report{Condition: condition, Message: message}})
}

// A cluster that can't be called must not hide a reason that later steps decide by.
func TestUnreachableClusterKeepsReasonsThatDecide(t *testing.T) {
	t.Parallel()
	step := desiredStep{known: func(string) bool { return true }, open: func(string) bool { return false }}
	for reason, want := range map[string]string{
		model.ReasonMachineLost: model.ReasonMachineLost, model.ReasonObjectsCarried: model.ReasonObjectsCarried, "": model.ReasonWaitingForCluster,
	} {
		if got := step.note(model.UnitStatus{Phase: model.UnitDeleting, UnitCall: model.UnitCall{Reason: reason}}).Reason; got != want {
			t.Errorf("got %q for %q, want %q", got, reason, want)
		}
	}
}
