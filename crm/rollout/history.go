package rollout

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// History holds the stored revisions of a deployment, the oldest first. Their numbers may have gaps.
type History []model.Revision

// Find returns a revision, or nil if it is not stored.
func (h History) Find(number uint64) *model.Revision {
	for i := range h {
		if h[i].Revision == number {
			return &h[i]
		}
	}
	return nil
}

// restores returns the number of the revision to which r rolls back. It returns 0 if r is no rollback, or if its target
// had never become good by passing its rollout.
func (h History) restores(r *model.Revision) uint64 {
	number := r.ReturnTarget()
	if number == 0 || cmp.Or(h.Find(number), r).GoodSince == nil { // the target may no longer be stored
		return 0
	}
	return number
}

// originOf returns the number under which the content of r was first released. It follows each rollback to its target.
func (h History) originOf(r *model.Revision) (number uint64) {
	for number = r.Revision; r != nil && h.restores(r) != 0; r = h.Find(number) {
		number = r.ReturnTarget()
	}
	return number
}

// hasPassed reports whether a revision became good and is not marked as rejected. A rollback to a good revision counts
// as good from its start.
func (h History) hasPassed(r *model.Revision) bool {
	return r.Rejected == nil && (r.GoodSince != nil || h.restores(r) != 0)
}

// Good returns the newest revision that has passed, or nil. It is never a rejected one.
func (h History) Good() *model.Revision {
	for i := range slices.Backward(h) {
		if h.hasPassed(&h[i]) {
			return &h[i]
		}
	}
	return nil
}

// Rejects reports whether the content of a revision was undone or failed its check, and has not passed since.
func (h History) Rejects(number uint64) bool {
	_, rejected := h.lastWordOn(number)
	return rejected
}

// lastWordOn reports whether the content of the revision with the given number is rejected. witness is the newest
// revision that decides this, or 0 if none does. A rollback counts as rejecting all revisions between its target and
// itself, because release 0.10 stored such revisions without marking them as rejected.
func (h History) lastWordOn(number uint64) (witness uint64, rejected bool) {
	own := h.Find(number)
	undoneAfter := ^uint64(0) // the oldest target of the rollbacks so far
	for i := range slices.Backward(h) {
		r, target := &h[i], h.restores(&h[i])
		isSame := own != nil && r.HasContentOf(own)
		switch {
		case isSame && r.Rejected != nil:
			return r.Revision, true
		case isSame && h.hasPassed(r) && r.Revision <= undoneAfter:
			return r.Revision, false
		case target == 0:
		case target < number && number < r.Revision:
			return r.Revision, true
		default:
			undoneAfter = min(undoneAfter, target)
		}
	}
	return 0, false
}

// Retention: the newest keptNewest revisions are kept for users to read, and the last keptGood distinct good contents
// are kept as rollback targets.
const keptNewest, keptGood = 10, 5

// Unused returns the numbers of the revisions that may be deleted, the oldest first. pinned is the revision that the
// deployment's return_to names, or 0.
func (h History) Unused(units []model.UnitStatus, pinned uint64) (numbers []uint64) {
	kept := map[uint64]bool{0: true}
	var keep func(number uint64)
	// keep marks a revision as kept, together with the revisions that are needed to interpret it: its rollback target,
	// and the revision that decides whether it is rejected.
	keep = func(number uint64) {
		if kept[number] {
			return
		}
		kept[number] = true
		r := h.Find(number)
		if witness, rejected := h.lastWordOn(number); r == nil || r.Rejected == nil || !rejected {
			keep(witness)
		}
		if r != nil && (r.GoodSince == nil || h.restores(r) == 0) {
			keep(r.ReturnTarget())
		}
	}
	keep(pinned)
	for i := range units {
		keep(units[i].Revision)
		keep(units[i].OldRevision)
		keep(units[i].ChangedFrom)
	}
	var good []*model.Revision
	hasTried := false
	for i := range slices.Backward(h) {
		r := &h[i]
		if len(good) < keptGood && h.IsGoodRollbackTarget(r) && !slices.ContainsFunc(good, r.HasContentOf) {
			good = append(good, r)
			keep(r.Revision)
		}
		if !hasTried && isTried(*r) && h.IsGoodRollbackTarget(r) { // an untried member may have to go back that far
			hasTried = true
			keep(r.Revision)
		}
		if i >= len(h)-keptNewest {
			keep(r.Revision)
		}
	}
	for i := range h {
		if !kept[h[i].Revision] {
			numbers = append(numbers, h[i].Revision)
		}
	}
	return numbers
}

// IsGoodRollbackTarget reports whether a revision is good and not rejected, so that a rollback to it is good at once. A
// rollback to any other revision is rolled out like an ordinary release.
func (h History) IsGoodRollbackTarget(r *model.Revision) bool {
	return r.GoodSince != nil && !h.Rejects(r.Revision)
}
