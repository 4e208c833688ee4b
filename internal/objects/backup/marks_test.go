package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// change records a status, as the dispatcher does.
func (w *world) change(c storage.RecordUnitStatus) {
	s := w.subject()
	if c.Revision != nil {
		s.Revision = c.Revision.Revision
	}
	s.Condition = ""
	if len(c.Put) > 0 {
		s.Condition = model.DeploymentRunning
	}
	c.Deployment, c.Generation, c.Observed = s.Key, s.Generation, &s.DeploymentObserved
	w.apply(c)
	w.pass(time.Second)
}

// revise stores the next revision, which is good, and returns its number.
func (w *world) revise(content, cause string) uint64 {
	r := model.Revision{Revision: w.subject().Revision + 1, DeploymentKey: "till", Template: content, Cause: cause, CreatedAt: time.Now(), GoodSince: new(time.Now())}
	w.change(storage.RecordUnitStatus{Revision: &r})
	return r.Revision
}

func (w *world) release(content string) uint64 {
	number := w.revise(content, "")
	w.must(w.scheduler.BackUpBeforeChange(w.Context(), "till", "s0", number))
	return number
}

func (w *world) serve(revision uint64) {
	w.change(storage.RecordUnitStatus{Put: []model.UnitStatus{{ID: "u", Cluster: "s0", Phase: model.UnitRunning, Revision: revision}}})
}

// answersBefore checks the revisions that the backups of s0 precede, the oldest first.
func (w *world) answersBefore(want ...uint64) {
	w.Helper()
	var got []uint64
	for _, b := range slices.Backward(w.list("s0")) {
		if b.Before != 0 && w.subject().precedes(&b, b.Before) {
			got = append(got, b.Before)
		}
	}
	if !slices.Equal(got, want) {
		w.Errorf("got backups before %v, want %v", got, want)
	}
}

// Fault: A bad version is released and undone again and again. Then three other versions are undone.
// Expected: The backup before its first release stays, until the third of those.
func TestABackupBeforeRejectedContentStays(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.revise("good", "")
		reject := func(contents string) {
			for content := range strings.FieldsSeq(contents) {
				w.revise("good", model.ReturnCause(w.release(content)-1))
			}
		}
		reject("a a a a a a")
		w.answersBefore(2, 8, 10, 12)
		reject("b c d")
		for range 4 {
			w.release("fine")
		}
		w.answersBefore(14, 16, 18, 21, 22, 23)
		if len(w.files("s0/*.rejected-*")) != 3 {
			w.Errorf("got the files %v, want three marks", w.files("s0/*"))
		}
	})
}

// Fault: The state drops a rejected revision before the site's next backup, and the leader changes.
// Expected: The backup before that revision stays.
func TestARejectionOutlastsItsRevision(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.revise("good", "")
		w.release("bad")
		w.pass(10 * time.Minute)
		w.revise("good", model.ReturnCause(1))
		w.depose()
		r := model.Revision{Revision: 20, DeploymentKey: "till"}
		w.change(storage.RecordUnitStatus{Revision: &r, KeepRevisionsFrom: 20})
		if w.subject().history.Find(2) != nil {
			w.Fatal("the revision is still stored")
		}
		w.elect()
		for i := range 4 {
			w.release(fmt.Sprint("fine", i))
		}
		w.answersBefore(2, 22, 23, 24)
	})
}

// Fault: So many revisions follow a release that the state drops it. Then a rollback goes back past it.
// Expected: The backup before that release stays.
func TestARollbackRejectsADroppedRevision(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.elect()
		w.revise("good", "")
		w.release("bad")
		w.change(storage.RecordUnitStatus{Revision: &model.Revision{Revision: 20, DeploymentKey: "till"}, DropRevisions: []uint64{2}})
		w.revise("good", model.ReturnCause(1))
		for i := range 4 {
			w.release(fmt.Sprint("fine", i))
		}
		w.answersBefore(2, 23, 24, 25)
	})
}

// Fault: A site is drained for days and misses two releases. Later it is drained again, and returns unchanged.
// Expected: The first backup precedes only the revision of the return, and the second one precedes none.
func TestTheBackupOfADrainedSite(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		drain := func() {
			w.must(w.scheduler.BackUpBeforeChange(w.Context(), "till", "s0", 0))
			w.change(storage.RecordUnitStatus{Remove: []storage.UnitRef{{Cluster: "s0", Unit: "u"}}})
			w.pass(4 * day)
			w.elect()
		}
		w.elect()
		w.serve(w.revise("a", ""))
		drain()
		w.revise("b", "")
		w.revise("c", "")
		w.answersBefore()
		w.serve(3)
		w.answersBefore(3)

		drain()
		w.serve(3)
		w.pass(time.Hour)
		w.serve(w.revise("d", ""))
		w.pass(4 * day)
		w.answersBefore(3)

		// A restored state uses the number again.
		w.change(storage.RecordUnitStatus{Revision: &model.Revision{Revision: 3, DeploymentKey: "till", CreatedAt: time.Now()}})
		w.answersBefore()
	})
}

// reviseGroup is revise for a revision of a group that leaves till as it is.
func (w *world) reviseGroup(content, cause string) uint64 {
	r := model.Revision{
		Revision: w.subject().Revision + 1, DeploymentKey: "till", Template: "same", Cause: cause, CreatedAt: time.Now(), GoodSince: new(time.Now()),
		Group: model.GroupRevision{Name: "shop", Since: 1, Content: content},
	}
	w.change(storage.RecordUnitStatus{Revision: &r})
	return r.Revision
}

// Fault: Two different releases of a group are undone. Both have left till unchanged.
// Expected: till keeps its backup before each, as the changed members do.
func TestAnUnchangedMemberKeepsItsBackupsBeforeRejections(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		release := func(content string) uint64 {
			number := w.reviseGroup(content, "")
			w.must(w.scheduler.BackUpBeforeChange(w.Context(), "till", "s0", number))
			return number
		}
		w.elect()
		w.reviseGroup("good", "")
		for _, content := range []string{"a", "b"} {
			w.reviseGroup("good", model.ReturnCause(release(content)-1))
		}
		for i := range 4 {
			release(fmt.Sprint("fine", i))
		}
		w.answersBefore(2, 4, 7, 8, 9)
	})
}

// Fault: A site leaves after a release that has left till unchanged, and returns with the number of that release.
// Expected: Its backup does not precede that release. It does precede one that began while the site was away.
func TestTheBackupOfAnUnchangedMemberAtADrainedSite(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		drain := func() {
			w.must(w.scheduler.BackUpBeforeChange(w.Context(), "till", "s0", 0))
			w.change(storage.RecordUnitStatus{Remove: []storage.UnitRef{{Cluster: "s0", Unit: "u"}}})
			w.pass(time.Hour)
		}
		w.elect()
		w.serve(w.reviseGroup("a", ""))
		w.reviseGroup("b", "")
		drain()
		w.serve(2)
		w.answersBefore()
		drain()
		w.serve(w.reviseGroup("c", ""))
		w.answersBefore(3)
	})
}
