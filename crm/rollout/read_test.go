package rollout

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// historyOf parses revisions such as "x+ y y+>1": a template, + if it has passed, ! if it is marked as
// rejected, ~ if it is provisional, and the target of a rollback.
func historyOf(text string) (h History) {
	for field := range strings.FieldsSeq(text) {
		r := model.Revision{Revision: uint64(len(h) + 1), Template: field[:1], Class: &model.Class{}}
		if strings.Contains(field, "+") {
			r.GoodSince = &before
		}
		r.Provisional = strings.Contains(field, "~")
		if strings.Contains(field, "!") {
			r.Rejected = &model.Rejection{}
		}
		if _, target, returns := strings.Cut(field, ">"); returns {
			r.Cause = model.ReturnCause(uint64(target[0] - '0'))
		}
		h = append(h, r)
	}
	return h
}

func TestGoodAndRejectedRevisions(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct {
		good     uint64
		rejected []uint64
	}{
		"x y":                  {},
		"x+ y":                 {good: 1},
		"x+ y z x+>1":          {4, []uint64{2, 3}},
		"x+ y+ x>1 z":          {3, []uint64{2}}, // release 0.9 marked a rollback only at its end
		"x+ y z y>2":           {good: 1},
		"x+ y z y+>2":          {good: 4},
		"x+ y+ x+>1 y+>2 z":    {4, []uint64{3}}, // release 0.10 returned to rejected revisions
		"x+ y+ x+>1 y+>2 x+>3": {5, []uint64{2, 4}},
		"x+ y+! z+":            {3, []uint64{2}}, // the rollback is no longer stored
		"x+ y z+ y! z+>3":      {5, []uint64{2, 4}},
		"x+ y! x+>1 y":         {3, []uint64{2, 4}},
		"x+ y! x+>1 y+":        {good: 4},
		"x+ y+ x y+>2":         {4, []uint64{3}}, // the revert never ran
	} {
		h := historyOf(text)
		var rejected []uint64
		for _, r := range h {
			if h.Rejects(r.Revision) {
				rejected = append(rejected, r.Revision)
			}
		}
		if good := cmp.Or(h.Good(), &model.Revision{}).Revision; good != want.good || !slices.Equal(rejected, want.rejected) {
			t.Errorf("%s: got the good revision %d and the rejected %v, want %d and %v", text, good, rejected, want.good, want.rejected)
		}
	}
}

// Revision 4 is good, and has undone revision 3. Revision 6 is the update.
func TestClustersAreClassifiedByContent(t *testing.T) {
	t.Parallel()
	const pending, deploying, running, down, deleting = model.UnitPending, model.UnitDeploying, model.UnitRunning, model.UnitDown, model.UnitDeleting
	unit := func(id string, revision uint64, phase model.UnitPhase) model.UnitStatus {
		return model.UnitStatus{ID: id, Cluster: "a", Revision: revision, Phase: phase, UnitCall: model.UnitCall{CRMID: map[bool]string{false: id}[phase == pending]}}
	}
	with := func(u model.UnitStatus, change func(*model.UnitStatus)) model.UnitStatus { change(&u); return u }
	type units = []model.UnitStatus
	for name, c := range map[string]struct {
		units  units
		has    Content
		state  State
		serves bool
	}{
		"the update":                         {units{unit("update", 6, running)}, HasUpdate, Running, true},
		"the update beside an old unit":      {units{unit("good", 2, running), unit("update", 6, deploying)}, HasUpdate, Starting, true},
		"the update, while the old one ends": {units{unit("good", 2, deleting), unit("update", 6, running)}, HasUpdate, Starting, true},
		"the update, refused":                {units{with(unit("update", 6, down), func(u *model.UnitStatus) { u.CRMID = "" })}, HasUpdate, Refused, false},
		"room for the update":                {units{with(unit("good", 2, deleting), func(u *model.UnitStatus) { u.Successor = "update" })}, HasUpdate, Starting, false},
		"the update, being deleted":          {units{unit("update", 6, deleting)}, HasNone, Starting, false},
		"the good one, with an old number":   {units{unit("good", 2, running)}, HasGood, Running, true},
		"the good one, lost":                 {units{unit("good", 4, pending)}, HasGood, Starting, false},
		"the good one, overtaken":            {units{unit("good", 4, deploying), unit("v5", 5, running)}, HasOther, Starting, true},
		"a rejected one":                     {units{unit("v3", 3, running)}, HasRejected, Starting, true},
		"a rejected one, lost":               {units{unit("v3", 3, pending)}, HasNone, Starting, false},
		"an older one":                       {units{unit("v1", 1, down)}, HasOlder, Starting, false},
		"the good one, for other places":     {units{unit("v2", 2, running)}, HasOther, Starting, true},
		"unknown content":                    {units{with(unit("v3", 3, running), func(u *model.UnitStatus) { u.StandsFor = plan.UnknownContent })}, HasOther, Starting, true},
	} {
		planOf := func(id string) plan.Plan {
			return plan.Plan{Template: "u", Units: []model.DeploymentUnit{{ID: id, TargetCluster: "a"}}}
		}
		d := model.Deployment{DeploymentObserved: model.DeploymentObserved{Revision: 6, RolloutStatus: &model.RolloutStatus{Behind: &[]string{"a"}}}}
		got := Read(DeploymentInput{
			Deployment: &d, History: historyOf("w+ x+ y x+>2 z u"),
			Plan: new(planOf("update")), PlanGood: func(model.Revision) (plan.Plan, error) { return planOf("good"), nil },
			Units: c.units, StoredUnits: c.units, Site: func(string) Site { return Site{} },
		}).Clusters[0]
		if got.Has != c.has || got.State != c.state || got.Serves != c.serves {
			t.Errorf("%s: got content %d, state %d, serves %t; want %d, %d, %t", name, got.Has, got.State, got.Serves, c.has, c.state, c.serves)
		}
	}
}
