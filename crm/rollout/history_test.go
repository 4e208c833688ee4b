package rollout

import (
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: Ten more revisions follow a history, and none of them runs anywhere.
// Expected: The revisions in use stay, and a drop changes for none of them whether it is rejected.
func TestRevisionsAreKeptByUse(t *testing.T) {
	t.Parallel()
	const five = " a+ b+ c+ d+ e+"
	for name, c := range map[string]struct {
		history      string
		runs, pinned uint64
		unused       []uint64
	}{
		"five good contents":                 {history: "x+" + five + " e+", unused: []uint64{1, 6}},
		"a unit's revision":                  {history: "x+ y" + five, runs: 2, unused: []uint64{1}},
		"a pin":                              {history: "x+ y" + five, pinned: 1, unused: []uint64{2}},
		"a marked rejection":                 {history: "x+ y+! x+>1" + five, runs: 2, unused: []uint64{1, 3}},
		"a rejection by release 0.10":        {history: "x+ y+ x+>1" + five, runs: 2, unused: []uint64{1}},
		"a rejection that was disproved":     {history: "x+ y! x+>1 y+" + five, runs: 2, unused: []uint64{1, 3}},
		"a rollback that was no return":      {history: "x+ y z+ y+>2"},
		"a rejected revision is no way back": {history: "x+ y+! x+>1", unused: []uint64{1, 2}},
	} {
		h := historyOf(c.history + " k l m n o p q r s t")
		unused := h.Unused([]model.UnitStatus{{Revision: c.runs}}, c.pinned)
		if !slices.Equal(unused, c.unused) {
			t.Errorf("%s: got the unused %v, want %v", name, unused, c.unused)
		}
		kept := slices.DeleteFunc(slices.Clone(h), func(r model.Revision) bool { return slices.Contains(unused, r.Revision) })
		for _, r := range kept {
			if kept.Rejects(r.Revision) != h.Rejects(r.Revision) {
				t.Errorf("%s: the drop changes whether revision %d is rejected", name, r.Revision)
			}
		}
	}
}

func TestAnUrgentFixDoubtsOneRevision(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]uint64{"x+ y+~ z": 2, "w+ x+~ y+~ v z": 3, "w+ x+~ y~ z": 0, "x+~ y+ z": 0, "x+~ z": 0} {
		if got := append(historyOf(text).demotedByUrgentFix(), model.Revision{})[0].Revision; got != want {
			t.Errorf("%s: got revision %d, want %d", text, got, want)
		}
	}
}
