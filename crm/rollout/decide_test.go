package rollout

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

var before = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// placesFrom parses places such as "a:fresh b:stale c:moving d:empty e:refused". Fresh and stale
// places serve unless they end in "?"; others serve only if they end in "!". Calls to a place that ends in
// "~" fail.
func placesFrom(text string) []Cluster {
	var places []Cluster
	for field := range strings.FieldsSeq(text) {
		name, word, _ := strings.Cut(field, ":")
		state := strings.TrimRight(word, "!?~")
		c := map[string]Cluster{
			"stale": {Has: HasOther, Serves: true}, "moving": {Has: HasUpdate}, "fresh": {Has: HasUpdate, State: Running, Serves: true},
			"refused": {Has: HasUpdate, State: Refused, Unit: &model.UnitStatus{UnitCall: model.UnitCall{LastError: "deploy: no"}}},
		}[state]
		c.Name, c.Serves = name, (c.Serves || strings.Contains(word, "!")) && !strings.Contains(word, "?")
		if strings.Contains(word, "~") {
			c.Link = Unresponsive
		}
		places = append(places, c)
	}
	return places
}

// begun lists the clusters that begin to change.
func begun(clusters []Cluster, d Decision) string {
	var names []string
	for i, step := range d.Steps {
		if step.Begins != 0 {
			names = append(names, clusters[i].Name)
		}
	}
	return strings.Join(names, " ")
}

func share(text model.Share) *model.Share        { return &text }
func length(text model.Duration) *model.Duration { return &text }

// Fault: A change does not come up in some clusters.
// Expected: The rollout stops, goes on or returns to what ran, as asked; a return that fails is not
// repeated.
func TestRollout(t *testing.T) {
	t.Parallel()
	const (
		progressing, paused, failed, rolledBack, complete = model.RolloutProgressing, model.RolloutPaused, model.RolloutFailed, model.RolloutRolledBack, model.RolloutComplete
	)
	waves := model.Rollout{Strategy: model.RolloutWaves}
	with := func(change func(*model.Rollout)) model.Rollout {
		spec := waves
		change(&spec)
		return spec
	}
	toPause := with(func(s *model.Rollout) { s.Paused = true })
	inTwos := with(func(s *model.Rollout) { s.Wave = share("2") })
	inHalves := with(func(s *model.Rollout) { s.Wave = share("50%") })
	soaking := with(func(s *model.Rollout) { s.Soak = length("5m") })
	twoDown := with(func(s *model.Rollout) { s.MaxUnavailable = share("2") })
	returning := with(func(s *model.Rollout) { s.OnFailure = model.OnFailureRollback })
	goingOn := with(func(s *model.Rollout) { s.OnFailure = model.OnFailureContinue })
	const limit = 10 * time.Minute
	cases := map[string]struct {
		spec    model.Rollout
		was     model.RolloutPhase // "": the generation is new
		elapsed time.Duration      // since was
		places  string
		unknown []string
		partial bool
		refuge  Fallback

		phase   model.RolloutPhase
		start   string // the clusters that begin to change
		again   time.Duration
		message string
	}{
		"first generation begins everywhere": {spec: waves, places: "a:empty b:empty", phase: progressing, start: "a b"},
		"parallel begins everywhere":         {places: "a:stale b:stale c:empty", phase: progressing, start: "a b c"},
		"waves are of one": {spec: waves, places: "a:stale b:stale c:stale", phase: progressing, start: "a",
			message: "waiting for a"},
		"waves are of two":                 {spec: inTwos, places: "a:fresh b:stale c:stale d:stale", phase: progressing, start: "b c"},
		"waves are half":                   {spec: inHalves, places: "a:stale b:stale c:stale", phase: progressing, start: "a b"},
		"a setting of waves asks for them": {spec: model.Rollout{Wave: share("1")}, places: "a:stale b:stale", phase: progressing, start: "a"},
		"parallel in spite of a setting of waves": {spec: model.Rollout{Strategy: model.RolloutParallel, Wave: share("1")},
			places: "a:stale b:stale", phase: progressing, start: "a b"},
		"the next wave waits for the last": {spec: waves, was: progressing, places: "a:moving! b:stale", phase: progressing,
			again: limit, message: "waiting for a"},
		"the next wave begins when the last runs": {spec: waves, was: progressing, places: "a:fresh b:stale c:stale", phase: progressing, start: "b"},
		"the next wave waits for the last to soak": {spec: soaking, was: progressing, elapsed: time.Minute, places: "a:fresh b:stale",
			phase: progressing, again: 4 * time.Minute, message: "soaking for 5m"},
		"the next wave begins when the last has soaked": {spec: soaking, was: progressing, elapsed: 5 * time.Minute, places: "a:fresh b:stale",
			phase: progressing, start: "b"},
		"nothing has to soak before the first wave": {spec: soaking, places: "a:stale b:stale", phase: progressing, start: "a"},
		"a place that serves is left alone while too many do not": {spec: waves, was: progressing, places: "a:stale b:stale c:fresh?",
			phase: progressing, message: "held: 1 of 3"},
		"as many as max_unavailable may be down": {spec: twoDown, was: progressing, places: "a:stale b:stale c:fresh?", phase: progressing, start: "a"},
		"a place that does not serve has nothing to lose": {spec: waves, was: progressing, places: "a:stale b:stale? c:fresh",
			phase: progressing, start: "b"},
		"places that cannot be reached come last": {spec: waves, places: "a:stale~ b:stale c:stale", phase: progressing, start: "b", again: answerPoll},
		"a place that falters begins no change":   {spec: waves, was: progressing, places: "a:stale~ b:fresh", phase: progressing, message: "waiting for a", again: answerPoll},
		"a place that falters holds up its wave": {spec: soaking, was: progressing, elapsed: 6 * time.Minute, places: "a:fresh~ b:stale", phase: progressing,
			message: "waiting for an answer from a", again: answerPoll},
		"places that are added wait for their wave": {spec: waves, places: "a:stale b:empty c:stale", phase: progressing,
			start: "b"},

		"complete":                        {spec: waves, was: progressing, places: "a:fresh b:fresh", phase: complete},
		"complete at once":                {spec: waves, places: "a:fresh b:fresh", phase: complete},
		"complete although paused":        {spec: toPause, was: progressing, places: "a:fresh b:fresh", phase: complete},
		"a unit lost later comes back":    {spec: waves, was: complete, elapsed: time.Hour, places: "a:fresh b:moving c:empty", phase: complete, start: "c"},
		"a place that moves, when paused": {spec: toPause, was: complete, elapsed: time.Hour, places: "a:fresh b:empty", phase: complete, start: "b"},
		"places that change later, in waves": {spec: waves, was: complete, elapsed: time.Hour, places: "a:stale b:stale",
			phase: progressing, start: "a"},
		"an unknown target is not complete": {places: "a:fresh", unknown: []string{"z"}, phase: progressing, again: limit,
			message: "not registered: z"},

		"paused":                           {spec: toPause, was: progressing, elapsed: time.Hour, places: "a:moving! b:stale", phase: paused, message: "0 of 2"},
		"paused before it began":           {spec: toPause, places: "a:stale b:stale", phase: paused},
		"paused creation":                  {spec: toPause, places: "a:empty", phase: paused},
		"resumed, the deadline is anew":    {spec: waves, was: paused, elapsed: time.Hour, places: "a:moving! b:stale", phase: progressing, again: limit},
		"resumed, the next wave may begin": {spec: waves, was: paused, elapsed: time.Hour, places: "a:fresh b:stale", phase: progressing, start: "b"},

		"late":    {spec: waves, was: progressing, elapsed: limit, places: "a:moving! b:stale", phase: failed, message: "not running within 10m in a"},
		"refused": {spec: waves, was: progressing, places: "a:refused! b:stale", phase: failed, message: "refused by a: deploy: no"},
		"its own deadline": {spec: with(func(s *model.Rollout) { s.ProgressDeadline = length("30s") }), was: progressing, elapsed: 30 * time.Second,
			places: "a:moving! b:stale", phase: failed, message: "within 30s"},
		"failed, parallel: the others go on": {was: failed, places: "a:refused b:empty", phase: failed, start: "b"},
		"failed, waves: no other one begins": {spec: waves, was: failed, places: "a:fresh b:stale", phase: failed},
		"failed, then everything runs":       {spec: waves, was: failed, elapsed: time.Hour, places: "a:fresh b:fresh", phase: complete},
		"an unknown target fails in the end": {was: progressing, elapsed: limit, places: "a:fresh", unknown: []string{"z"}, phase: failed,
			message: "in z"},

		"continue: the next wave begins":  {spec: goingOn, was: progressing, elapsed: limit, places: "a:moving! b:refused! c:stale", phase: progressing, start: "c"},
		"continue: others are waited for": {spec: goingOn, was: progressing, places: "a:moving! b:refused! c:stale", phase: progressing, again: limit},
		"continue: in the end it failed":  {spec: goingOn, was: progressing, places: "a:fresh b:refused!", phase: failed},
		"continue: soaking is not the end": {spec: with(func(s *model.Rollout) { s.OnFailure, s.Soak = model.OnFailureContinue, length("5m") }), was: progressing,
			elapsed: time.Minute, places: "a:fresh b:refused! c:stale", phase: progressing, again: 4 * time.Minute},

		"return":                                                 {spec: returning, was: progressing, places: "a:refused! b:stale", refuge: FallbackRestore, phase: rolledBack, message: "refused by a"},
		"return: nothing ever ran, so all goes":                  {spec: returning, was: progressing, places: "a:refused b:fresh", refuge: FallbackNone, phase: rolledBack},
		"return: what failed is the last good one":               {spec: returning, was: progressing, places: "a:refused! b:stale", refuge: FallbackSame, phase: failed},
		"return: a failure that was told before stays a failure": {spec: returning, was: failed, places: "a:refused! b:stale", refuge: FallbackRestore, phase: failed},
		"partial":       {partial: true, was: progressing, places: "a:fresh b:refused", refuge: FallbackNone, phase: rolledBack},
		"partial: late": {partial: true, was: progressing, elapsed: limit, places: "a:fresh b:moving", refuge: FallbackRestore, phase: rolledBack},
		"partial: not yet late": {partial: true, was: progressing, elapsed: limit - time.Second, places: "a:fresh b:moving", refuge: FallbackRestore,
			phase: progressing, again: time.Second},
		"partial: lost after it ran everywhere": {partial: true, was: complete, elapsed: time.Hour, places: "a:fresh b:refused", phase: complete},
		"given up stays given up":               {spec: waves, was: rolledBack, elapsed: time.Hour, places: "a:empty b:empty", phase: rolledBack},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			update := Update{Generation: 3, Revision: 2, UnknownTargets: c.unknown, Fallback: c.refuge}
			if c.was == complete {
				update.Passed, update.Good, update.Fallback = true, 2, FallbackSame
			}
			policy := NewPolicy(&model.Deployment{Rollout: &c.spec}, update, Defaults{Deadline: limit, RollbackOnPartial: c.partial})
			clusters, clock := placesFrom(c.places), Clock{Now: before.Add(c.elapsed), StalledFor: c.elapsed}
			for i := range clusters {
				clusters[i].TimeInPhase, clusters[i].InWave = c.elapsed, policy.tests() && clusters[i].Has == HasUpdate
			}
			var previous *model.RolloutStatus
			if c.was != "" {
				previous = &model.RolloutStatus{Phase: c.was, Generation: 3, Revision: 2, Since: before, Message: "told before", Total: uint32(len(clusters))}
			}
			d := Decide(policy, previous, clusters, clock)
			if got := begun(clusters, d); got != c.start {
				t.Errorf("start: got %q, want %q", got, c.start)
			}
			if c.phase == progressing && c.again == 0 && c.start != "" {
				c.again = limit // until what begins now is late
			}
			if d.Status.Phase != c.phase || d.RequeueAfter != c.again || !strings.Contains(d.Status.Message, c.message) {
				t.Errorf("got %s, again in %s, %q; want %s, %s, %q", d.Status.Phase, d.RequeueAfter, d.Status.Message, c.phase, c.again, c.message)
			}
			if c.was == c.phase && c.phase != progressing && !d.Status.Since.Equal(before) {
				t.Errorf("since: got %v, want it kept: nothing changed", d.Status.Since)
			}
			if !d.Status.Since.Equal(before) {
				clock.StalledFor = 0
			}
			if again := Decide(policy, &d.Status, clusters, clock); c.start == "" && !reflect.DeepEqual(again.Status, d.Status) {
				t.Errorf("a second look differs: got %+v, want %+v", again.Status, d.Status)
			}
		})
	}
}

// TestRolloutDeadlineCountsFromProgress: a rollout that gets on is not late,
// however long it takes in all.
func TestRolloutDeadlineCountsFromProgress(t *testing.T) {
	t.Parallel()
	d := model.Deployment{Rollout: &model.Rollout{Strategy: model.RolloutWaves}}
	policy := NewPolicy(&d, Update{Generation: 3, Revision: 2}, Defaults{Deadline: 10 * time.Minute})
	clock := Clock{Now: before}
	look := func(places string, wait time.Duration) model.RolloutPhase {
		if clock.Now = clock.Now.Add(wait); d.RolloutStatus != nil {
			clock.StalledFor = clock.Now.Sub(d.RolloutStatus.Since)
		}
		d.RolloutStatus = new(Decide(policy, d.RolloutStatus, placesFrom(places), clock).Status)
		return d.RolloutStatus.Phase
	}
	look("a:stale b:stale c:stale", 0)
	for _, places := range []string{"a:moving! b:stale c:stale", "a:fresh b:stale c:stale", "a:fresh b:moving! c:stale", "a:fresh b:fresh c:stale"} {
		if got := look(places, 9*time.Minute); got != model.RolloutProgressing {
			t.Fatalf("%s: got %s, want Progressing", places, got)
		}
	}
	look("a:fresh b:fresh c:moving!", 0)
	if got := look("a:fresh b:fresh c:moving!", 10*time.Minute); got != model.RolloutFailed {
		t.Errorf("got %s, want Failed: nothing got on for as long as the deadline", got)
	}
}

// Fault: A site that never ran the class needs another unit, although the rollout is complete.
// Expected: It gets the unit, a new site gets its own, and the rollout stays at rest.
func TestAnUntriedSiteReopensNoRollout(t *testing.T) {
	t.Parallel()
	clusters := placesFrom("a:fresh b:stale? c:empty")
	clusters[1].NeverRanHere, clusters[2].NeverRanHere = true, true
	policy := NewPolicy(&model.Deployment{}, Update{Revision: 1, Good: 1, Passed: true}, Defaults{Deadline: time.Minute})
	d := Decide(policy, &model.RolloutStatus{Phase: model.RolloutComplete, Revision: 1}, clusters, Clock{})
	if got := begun(clusters, d); got != "b c" || d.Status.Phase != model.RolloutComplete || d.RequeueAfter != 0 {
		t.Errorf("got changes in %q, %s, and the next decision in %s; want b and c, Complete, and none", got, d.Status.Phase, d.RequeueAfter)
	}
}

// Fault: Three sites run a revision from before the good one, and the update waits for its approval.
// Expected: The one that was offline catches up at once. The others take turns, and none does during a pause.
func TestCatchUps(t *testing.T) {
	t.Parallel()
	for paused, want := range map[bool]string{false: "b d", true: ""} {
		clusters := placesFrom("a:fresh b:stale c:stale d:stale")
		clusters[0].Canary, clusters[1].Has, clusters[2].Has, clusters[3].Has = true, HasOlder, HasOlder, HasOlder
		d := model.Deployment{Rollout: &model.Rollout{Wave: share("1"), Paused: paused}}
		policy := NewPolicy(&d, Update{Revision: 3, Good: 2, Unapproved: true}, Defaults{Deadline: time.Minute})
		if got := begun(clusters, Decide(policy, &model.RolloutStatus{Behind: &[]string{"d"}}, clusters, Clock{})); got != want {
			t.Errorf("paused %t: got changes in %q, want %q", paused, got, want)
		}
	}
}

// Fault: An update is given up, with or without a good revision.
// Expected: The status says whether a rollback follows.
func TestAGivenUpRevisionSaysWhatFollows(t *testing.T) {
	t.Parallel()
	for fallback, follows := range map[Fallback]bool{FallbackRestore: true, FallbackNone: false, FallbackHindered: false} {
		policy := NewPolicy(&model.Deployment{}, Update{Revision: 2, Fallback: fallback}, Defaults{Deadline: time.Minute, RollbackOnPartial: true})
		if status := Decide(policy, nil, placesFrom("a:refused"), Clock{}).Status; status.AboutToReturn() != follows {
			t.Errorf("fallback %d: got %+v, want that a rollback follows: %t", fallback, status, follows)
		}
	}
}

func TestASickSiteKeepsNoRevisionFromBeingProven(t *testing.T) {
	t.Parallel()
	for trouble, want := range map[string]bool{"": false, "it crashes": true} {
		clusters := placesFrom("a:fresh b:stale c:stale")
		clusters[1].Window, clusters[2].Window, clusters[2].Trouble = model.WindowOf("00:00-01:00 UTC"), model.WindowOf("00:00-01:00 UTC"), trouble
		policy := Policy{Rollout: model.Rollout{MaxOffline: share("50%")}, Update: Update{Revision: 2, Good: 1}, Deadline: time.Hour}
		if got := Decide(policy, &model.RolloutStatus{Phase: model.RolloutProgressing, Revision: 2}, clusters, Clock{Now: before}).Status; got.Proven != want {
			t.Errorf("with the trouble %q: got %+v, want proven %t", trouble, got, want)
		}
	}
}
