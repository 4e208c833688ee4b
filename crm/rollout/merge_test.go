package rollout

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// views are what a member may have at a site. Revision 3 is good, and revision 5 is the update.
var views = map[string]Cluster{
	"update":    {Has: HasUpdate, FormerContent: HasOther, Revision: 5, State: Running, Serves: true},
	"starting":  {Has: HasUpdate, FormerContent: HasOther, Revision: 5},
	"failing":   {Has: HasUpdate, FormerContent: HasOther, Revision: 5, State: Failing, Down: true},
	"ahead":     {Has: HasUpdate, FormerContent: HasOther, Revision: 4, State: Running, Serves: true},
	"same":      {Has: HasUpdate, FormerContent: HasGood, Revision: 3, State: Running, Serves: true, Unchanged: true},
	"same-down": {Has: HasUpdate, FormerContent: HasGood, Revision: 3, State: Failing, Down: true, Unchanged: true},
	"good":      {Has: HasGood, Revision: 3, State: Running, Serves: true},
	"good-held": {Has: HasGood, Revision: 3, State: Running, Serves: true, UpdateHold: objectsHold},
	"good-down": {Has: HasGood, Revision: 3, State: Failing, Down: true},
	"other":     {Has: HasOther, Revision: 4, Serves: true},
	"older":     {Has: HasOlder, Revision: 1, Serves: true, RunsOlderRevision: true},
	"rejected":  {Has: HasRejected, Revision: 2, Serves: true},
	"stuck":     {Has: HasRejected, Revision: 2, Serves: true, GoodHold: objectsHold},
	"lost":      {},
	"new":       {NeverRanHere: true},
}

// groupAt returns a group with a site for each text, which has a view for each member.
func groupAt(rollout model.Rollout, sites ...string) Group {
	rollout.Group = "shop"
	d, g := model.Deployment{Rollout: &rollout}, make(Group, len(memberKeys))
	for m, key := range memberKeys {
		g[m] = Situation{Key: key, Policy: NewPolicy(&d, Update{Revision: 5, Good: 3}, Defaults{Deadline: time.Hour})}
		for i, text := range sites {
			c := views[strings.Fields(text)[m]]
			if c.Name = siteNames[i]; c.NeverRanHere {
				g[m].History = History{{Revision: 3, Withdrawn: true}}
				g[m].Good = &g[m].History[0]
			}
			g[m].Clusters = append(g[m].Clusters, c)
		}
	}
	return g
}

func TestTheMembersOfASiteAreMerged(t *testing.T) {
	t.Parallel()
	type merged struct {
		has          Content
		state        State
		serves, down bool
	}
	for text, want := range map[string]merged{
		"update same":         {has: HasUpdate, state: Running, serves: true},
		"update same-down":    {has: HasUpdate, state: Running, serves: true},
		"update starting":     {has: HasUpdate, state: Starting},
		"failing same":        {has: HasUpdate, state: Failing},
		"good same":           {has: HasGood, state: Running, serves: true},
		"good new":            {has: HasGood, state: Running, serves: true},
		"good-down same":      {has: HasGood, state: Failing, down: true},
		"good-down good":      {has: HasGood, state: Failing, serves: true},
		"ahead good":          {has: HasOther, serves: true},
		"other older":         {has: HasOlder, serves: true},
		"older rejected":      {has: HasRejected, serves: true},
		"lost lost":           {has: HasNone},
		"same-down same-down": {has: HasUpdate, state: Failing, down: true},
	} {
		c := groupAt(model.Rollout{}, text).Merge().Clusters[0]
		if got := (merged{c.Has, c.State, c.Serves, c.Down}); got != want {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
}

func TestEachMemberGetsItsShare(t *testing.T) {
	t.Parallel()
	changes := map[Change]string{0: "-", Release: "release", Repair: "repair", ReturnToGood: "return", CatchUp: "catch-up"}
	dues := map[DueRevision]string{DueUpdate: ":update", DueGood: ":good"}
	// An approval that is missing holds only releases.
	for _, c := range []struct {
		views      string
		unapproved bool
		want       string
	}{
		{"good same", false, "release:update release:update"},
		{"good new", false, "release:update release:update"},
		{"good good-held", false, "-:good -:good"},
		{"update lost", true, "-:update repair:update"},
		{"ahead lost", true, "-:update repair:good"},
		{"good lost", true, "-:good repair:good"},
		{"lost new", true, "repair:good -"},
		{"rejected rejected", true, "return:good return:good"},
		{"stuck rejected", true, "- return:good"},
		{"stuck good", true, "- -:good"},
		{"older good", true, "catch-up:good catch-up:good"},
	} {
		g := groupAt(model.Rollout{}, c.views, "good good")
		g[1].Policy.Unapproved = c.unapproved
		var steps []string
		for _, d := range g.Decide(Clock{Now: before}) {
			steps = append(steps, changes[d.Steps[0].Begins]+dues[d.Steps[0].Due])
		}
		if got := strings.Join(steps, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.views, got, c.want)
		}
	}
}

// Fault: A frozen site runs an older revision and loses one member, which is repaired with the good one.
// Expected: The status names the site and its hold.
func TestAMixedSiteIsNamed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"older older": "frozen, and behind: a",
		"older good":  "held in a: its members run different revisions, and it is frozen; frozen, and behind: a",
	} {
		g := groupAt(model.Rollout{}, text, "good good")
		for m := range g {
			g[m].History, g[m].Clusters[0].Window = historyOf("v+ w x+ y z"), neverOpen
			for i := range g[m].History {
				g[m].History[i].Group.Name = "shop"
			}
		}
		if got := g.Decide(Clock{Now: before})[0].Status.Waits; got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// Fault: The update of one member takes it down at the first site, and the rollout is to continue after a failure.
// Expected: max_unavailable protects the next site, although the other member still serves at the first.
func TestASiteIsUnavailableIfItsChangedMemberIs(t *testing.T) {
	t.Parallel()
	g := groupAt(model.Rollout{Wave: share("1"), OnFailure: model.OnFailureContinue}, "failing same", "good same")
	g[0].Previous = &model.RolloutStatus{Revision: 5, Phase: model.RolloutProgressing, Reason: model.RolloutFailing}
	step := g.Decide(Clock{Now: before, StalledFor: time.Hour})[0].Steps[1]
	if got, want := step.UpdateHold.Cause, model.CauseUnavailable; got != want {
		t.Errorf("got %+v, want the hold %s", step, want)
	}
}

// mergeSite merges by hand, so a new field needs a rule there, or a reason here.
func TestEachFieldOfASiteHasARule(t *testing.T) {
	t.Parallel()
	onlyOfAMember := strings.Fields("HasRejectedNumber RevertTarget FormerContent MayHoldObjects ServingUnit ServingCheck Backup.BeforeRevision Backup.Slow Backup.Failures")
	source, err := os.ReadFile("merge.go")
	if err != nil {
		t.Fatal(err)
	}
	for prefix, of := range map[string]any{"": Cluster{}, "Backup.": Backup{}, "Preparation.": Preparation{}} {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(of)) {
			name := prefix + field.Name
			if !field.IsExported() || field.Anonymous || name == "Backup" || name == "Preparation" {
				continue
			}
			target := regexp.QuoteMeta(strings.Replace("c."+name, "c.Preparation.", "t.", 1))
			isSet := regexp.MustCompile(target + `(, [\w.]+)* = |&` + target + `,|c := Cluster{.*\b` + name + ":").Match(source)
			if isSet == slices.Contains(onlyOfAMember, name) {
				t.Errorf("merge.go sets %s: %t, but the list of this test says otherwise", name, isSet)
			}
		}
	}
}

// A late download leaves its site behind, unless the module itself is to blame.
func TestALateDownload(t *testing.T) {
	t.Parallel()
	for unusable, want := range map[bool]model.RolloutPhase{false: model.RolloutProgressing, true: model.RolloutFailed} {
		g := groupAt(model.Rollout{Wave: share("1")}, "good good", "good good")
		g[1].Clusters[0].Preparation = Preparation{Begun: true, Elapsed: time.Hour, Update: ModuleDownload{Incomplete: true, Progress: "no", Unusable: unusable}}
		got := g.Decide(Clock{Now: before})[0]
		if got.Status.Phase != want || got.Steps[0].Begins != 0 || (got.Steps[1].Begins == 0) != unusable {
			t.Errorf("unusable %t: got %+v", unusable, got)
		}
	}
}
