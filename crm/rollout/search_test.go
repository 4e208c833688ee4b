package rollout

import (
	"cmp"
	"hash/maphash"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unique"

	"github.com/oprc/oprc-pm/model"
)

// mostStates limits the search of one policy, by the number of disturbances. A change that needs more has
// added an idea to the rollout, or a timestamp to the model. Each window allows four times as many: it is open or
// closed, and its change can be revoked or not.
var mostStates = map[int]int{0: 5_000, 1: 75_000, 2: 700_000, 3: 4_000_000}

var (
	ping      = &model.RolloutCheck{Method: "ping"}
	checked   = model.Rollout{Wave: share("1"), Check: ping, OnFailure: model.OnFailureRollback}
	scenarios = map[string]scenario{
		"all at once":                {},
		"waves":                      {rollout: model.Rollout{Wave: share("1")}},
		"continue":                   {rollout: model.Rollout{Wave: share("2"), OnFailure: model.OnFailureContinue}},
		"check, roll back":           {rollout: model.Rollout{Wave: share("1"), Check: ping, OnFailure: model.OnFailureRollback}},
		"soak, one offline":          {rollout: model.Rollout{Soak: length("1m"), MaxOffline: share("1"), OnFailure: model.OnFailureRollback}},
		"canary":                     {rollout: model.Rollout{Canary: &[]string{"a"}}},
		"everywhere with all":        {rollout: model.Rollout{Canary: &[]string{"a"}, Soak: length("1m"), Check: ping, OnFailure: model.OnFailureRollback}, everywhere: true},
		"windows":                    {windows: "-w-"},
		"windows with all":           {rollout: model.Rollout{Wave: share("1"), Check: ping, OnFailure: model.OnFailureRollback}, everywhere: true, windows: "-w-"},
		"two windows":                {rollout: model.Rollout{Wave: share("1"), Check: ping, OnFailure: model.OnFailureRollback}, everywhere: true, windows: "-ww"},
		"a canary's window, frozen":  {rollout: model.Rollout{Canary: &[]string{"a"}, OnFailure: model.OnFailureRollback}, windows: "w-f"},
		"no rollback can be written": {rollout: model.Rollout{Wave: share("1"), OnFailure: model.OnFailureRollback}, everywhere: true, isHindered: true},

		"group":                {rollout: checked, everywhere: true, releases: []string{"gg", "gb", "=g", "1b"}},
		"group, no check":      {rollout: model.Rollout{Wave: share("1")}, everywhere: true, releases: []string{"gg", "b=", "=h"}},
		"group, canary, soak":  {rollout: model.Rollout{Canary: &[]string{"a"}, Soak: length("1m")}, everywhere: true, releases: []string{"gg", "g="}},
		"group, window":        {rollout: checked, everywhere: true, releases: []string{"gg", "=b"}, windows: "-w"},
		"group, frozen":        {everywhere: true, releases: []string{"gg", "g="}, windows: "-f"},
		"a new member":         {rollout: checked, everywhere: true, releases: []string{"=g", "gb", "g="}, newMember: true},
		"a new member, window": {everywhere: true, releases: []string{"gg", "=g"}, newMember: true, windows: "-w"},
	}
)

// Fault: Two applies of good, bad or held versions, an undo, a pause and some disturbances meet in any order.
// Expected: The rules R1 to R9 of DESIGN.md hold in every state of three clusters. With R13, they also hold for a
// group of two members at two clusters.
//
// make faults runs it with OPRC_DISTURBANCES=3.
func TestAllCasesOfASmallFleet(t *testing.T) {
	t.Parallel()
	disturbances, err := strconv.Atoi(cmp.Or(os.Getenv("OPRC_DISTURBANCES"), "1"))
	if err != nil || mostStates[disturbances] == 0 {
		t.Fatal("OPRC_DISTURBANCES must be a number from 0 to 3")
	}
	for name, sc := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Logf("%d states", sc.search(t, disturbances))
		})
	}
}

// visit says which event first led to a state, and from which visit.
type visit struct {
	from  int
	event unique.Handle[string]
}

// fingerprint stands for a state that the search has left, because ten million whole states do not fit in memory.
// With 128 bits, no two of them have the same one.
type fingerprint [2]uint64

var fingerprintSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func (s *state) fingerprint() (f fingerprint) {
	whole := struct {
		own     state
		members members
	}{own: *s}
	if s.isGroup() { // other members may get the address of a handle that nothing keeps
		whole.members, whole.own.members = s.members.Value(), unique.Handle[members]{}
	}
	for i, seed := range fingerprintSeeds {
		f[i] = maphash.Comparable(seed, whole)
	}
	return f
}

// search visits all states breadth first, so the history that it prints for a broken rule is a shortest one.
func (sc *scenario) search(t *testing.T, disturbances int) (states int) {
	t.Helper()
	if strings.Count(sc.windows, "w") > 1 {
		disturbances = max(0, disturbances-2) // a second window makes as many states as a disturbance does
	}
	if sc.releases != nil {
		// The real ReadGroup makes each state slow. And with two lost units, sumUp is too coarse for max_unavailable.
		disturbances = min(disturbances, 1)
	}
	queue := []state{sc.firstState(uint8(disturbances))}
	visits, seen, settles := []visit{{from: -1}}, reached{}, map[fingerprint]bool{}
	for at := 0; len(queue) > 0; at, queue = at+1, queue[1:] {
		sc.events(queue[0], func(event string, after state) {
			next := after
			broken := sc.reconcile(&next).broken
			if broken == "" && seen.add(next) {
				visits, queue = append(visits, visit{at, unique.Make(event)}), append(queue, next)
				broken = sc.judgeEnd(next, settles)
				if after.newest > queue[0].newest && after.diesIn == 0 && after.update().quality == works {
					broken = cmp.Or(broken, sc.judgePreview(after))
				}
			}
			if broken != "" {
				t.Fatalf("%s\nafter: %s; %s\nstate: %s", broken, history(visits, at), event, next.text())
			}
		})
		if most := mostStates[disturbances] << (2 * strings.Count(sc.windows, "w")); len(visits) > most {
			t.Fatalf("there are more than %d states", most)
		}
	}
	return len(visits)
}

// reached holds the allowances with which each state was reached.
type reached map[fingerprint][]allowance

// add reports whether a state is new. It is not if it was reached with at least as many events left.
func (r reached) add(s state) bool {
	left := s.left
	s.left = allowance{}
	key := s.fingerprint()
	covers := func(a allowance) bool {
		ofUser := a.applies >= left.applies && a.undos >= left.undos && a.pauses >= left.pauses
		return ofUser && a.disturbances >= left.disturbances
	}
	if slices.ContainsFunc(r[key], covers) {
		return false
	}
	r[key] = append(r[key], left)
	return true
}

func history(visits []visit, at int) string {
	var events []string
	for ; at > 0; at = visits[at].from {
		events = append(events, visits[at].event.Value())
	}
	slices.Reverse(events)
	return strings.Join(append([]string{"revision 1 runs"}, events...), "; ")
}

// events calls next with each event that can happen in a state, and the state after it.
func (sc *scenario) events(s state, next func(event string, after state)) {
	try := func(possible bool, event string, change func(*state)) {
		if after := s; possible {
			change(&after)
			next(event, after)
			sc.deaths(event, after, next)
		}
	}
	sc.ownEvents(s, try)
	sc.userEvents(s, try)
	sc.disturbances(s, func(possible bool, event string, change func(*state)) {
		try(possible && s.left.disturbances > 0, event, func(s *state) { s.left.disturbances--; change(s) })
	})
}

// offer offers an event to the search, if it is possible.
type offer func(possible bool, event string, change func(*state))

// ownEvents are those of units, checks and time. Time passes only when nothing else is on its way.
func (sc *scenario) ownEvents(s state, try offer) {
	rest := s
	o, busy := sc.reconcile(&rest), false
	if rest != s { // the leader has died, and no call has begun
		try(true, "a new leader decides", func(*state) {})
		return
	}
	for at, i := range o.at {
		unchecked := o.Steps[at].CallsCheck && !s.sites[i].okay && !s.sites[i].checkFails
		busy = busy || s.canStart(i) || unchecked
		try(s.canStart(i), "the unit in "+siteNames[i]+" starts", func(s *state) { sc.start(s, i) })
		try(unchecked, "the check calls "+siteNames[i], func(s *state) { s.check(i) })
		try(sc.hasWindow(i), "the window of "+siteNames[i]+" opens or closes", func(s *state) { s.sites[i].closed = !s.sites[i].closed })
		try(s.sites[i].offline, siteNames[i]+" returns", func(s *state) { s.sites[i].offline = false })
		try(s.sites[i].falters, siteNames[i]+" answers again", func(s *state) { s.sites[i].falters = false })
		try(s.sites[i].falters, "the patience with "+siteNames[i]+" ends", func(s *state) { s.sites[i].falters, s.sites[i].offline = false, true })
	}
	try(!busy && o.RequeueAfter > 0, "time passes", func(s *state) { s.wait(o.RequeueAfter) })
}

func (sc *scenario) userEvents(s state, try offer) {
	for q, word := range []string{works: "good", bad: "bad", losesObjects: "held"} {
		try(s.left.applies > 0 && !s.isGroup(), "apply a "+word+" version", func(s *state) { s.left.applies--; s.apply(quality(q)) })
	}
	for _, letters := range sc.releases {
		try(s.left.applies > 0, "apply "+letters, func(s *state) { s.left.applies--; s.release(letters) })
	}
	try(s.left.undos > 0 && s.undoTarget() > 0 && !sc.isHindered, "undo", func(s *state) { s.left.undos--; s.rollBack(s.undoTarget()) })
	try(s.left.pauses > 0, "pause", func(s *state) { s.left.pauses--; s.paused = true; s.edit() })
	try(s.paused, "resume", func(s *state) { s.paused = false; s.edit() })
	try(s.status.reason.NeedsApproval(), "approve", func(s *state) { s.approved = true; s.edit() })
}

func (sc *scenario) disturbances(s state, try offer) {
	selected := len(s.sites)
	for _, u := range s.sites {
		if u.drained {
			selected--
		}
	}
	for i, u := range s.sites {
		name, answers := siteNames[i], !u.drained && !u.offline && !u.falters
		try(answers, name+" goes offline", func(s *state) { s.sites[i].offline = true })
		if s.isGroup() {
			for m, key := range memberKeys {
				try(answers && s.member(m).sites[i].serves, name+" loses its "+key, func(s *state) { s.loseMember(m, i) })
			}
			continue
		}
		try(answers, name+" falls silent", func(s *state) { s.sites[i].falters = true })
		try(answers && u.serves, name+" loses its unit", func(s *state) { s.sites[i].lose() })
		try(answers && selected > 1, name+" is drained", func(s *state) { s.sites[i] = site{drained: true} })
		try(u.drained, name+" joins", func(s *state) { s.sites[i] = site{untried: sc.everywhere} })
	}
	try(s.status.phase == model.RolloutProgressing, "the leader changes", (*state).changeLeader)
}
