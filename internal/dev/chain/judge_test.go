package chain

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// turnTime is the longest time from a site's turn until the new version answers there.
	turnTime = 15 * time.Minute
	// rolloutTime is enough for all waves of a release or a return.
	rolloutTime = 90 * time.Minute
)

// judge holds one deployment to the rules of crm/rollout/DESIGN.md.
type judge struct {
	ledger
	class string
	tills map[*site]*till
	// index is that of the store when the judge last read the status, at readAt.
	readAt time.Time
	index  uint64
	status string
	counts
}

// counts show that a run has met what the rules are about.
type counts struct{ changes, returned, backupsRead, mostRevisions, mostBackups int }

// till is what the judge has seen of the class at one site.
type till struct {
	*site
	// runs is the version that answered last, at answeredAt. It first did so at changedAt.
	runs                  *version
	answeredAt, changedAt time.Time
	// isEmpty means that the site is new or was drained, so that its next unit is a repair.
	isEmpty bool
	// soldAt is the time of the last acknowledged write.
	soldAt time.Time
	// clean has the backups before the versions that the site got, the oldest first.
	clean []cleanBackup
}

func newJudge(w *world, key, class string) *judge {
	j := &judge{ledger: ledger{world: w, key: key}, class: class, tills: map[*site]*till{}}
	w.watchers = append(w.watchers, j.watch)
	return j
}

func (j *judge) watch() {
	if j.wanted == nil {
		return
	}
	j.readStatus()
	// The leader records a change before it makes it, so a look at each tick is needed only after a write.
	isRound := time.Now().Minute()%10 == 9
	if !isRound && time.Since(j.readAt) > turnTime {
		return
	}
	for _, s := range j.sites {
		if j.tills[s] == nil {
			j.tills[s] = &till{site: s, isEmpty: true}
		}
		t := j.tills[s]
		if answer, err := s.Gateway().Invoke(j.class, salesObject, "ping"); err == nil {
			j.hear(t, j.versionOf(answer.Image))
			j.sell(t)
		} else if s.state == drained {
			t.isEmpty = true
		}
		if s.isReachable() && isRound {
			j.judgeProgress(t)
		}
	}
}

// readStatus learns what the control plane announces by itself: that a rollout is complete, or was rolled back.
func (j *judge) readStatus() {
	index := j.store.Status().AppliedIndex
	if index == j.index {
		return
	}
	j.index, j.readAt = index, time.Now()
	d, err := j.api.Deployments.Get(j.Context(), j.key)
	j.must(err)
	status := d.RolloutStatus
	if status == nil {
		return
	}
	if text := status.Text(); text != j.status {
		j.status = text
		j.notef("    %s", text)
	}
	if pin := d.PinnedTo(); pin != 0 && pin != j.pin {
		j.judgeRollback(j.versionAt(pin))
		j.goBack(j.versionAt(pin), pin)
	}
	if v := j.wanted; status.Phase == model.RolloutComplete && v.standing != complete && j.versionAt(status.Revision) == v {
		if v.throws() {
			j.failf("R6: %v is complete, although it fails its check", v)
		}
		v.standing, v.rejectedAt = complete, time.Time{}
	}
}

// judgeRollback judges a rollback that no person has asked for.
func (j *judge) judgeRollback(to *version) {
	j.notef("the control plane rolls %v back to %v", j.wanted, to)
	if !j.wanted.throws() {
		j.failf("R2: %v was rolled back, although it works", j.wanted)
	}
	if to.standing == rejected {
		j.failf("R11: the rollback brings the rejected %v back", to)
	}
	if want := j.goodBefore(j.wanted); to != want {
		j.failf("R2: the rollback goes to %v, which is %s, and not to %v", to, to.standing, want)
	}
}

func (j *judge) hear(t *till, v *version) {
	if v != t.runs {
		j.notef("%s goes from %v to %v", t.name, t.runs, v)
		j.judgeChange(t, v)
		j.changes++
		t.runs, t.changedAt, v.ran = v, time.Now(), true
	}
	t.answeredAt, t.isEmpty = time.Now(), false
}

// judgeChange judges the first answer of a version at a site.
func (j *judge) judgeChange(t *till, to *version) {
	if to.standing == rejected {
		j.failf("R11: %s got the rejected %v, and nobody has asked for it again", t.name, to)
	}
	isHurried := j.hurried && to == j.wanted && !t.window.IsFrozen()
	mayChange := isHurried || t.window.IsOpen(time.Now()) || t.window.IsOpen(time.Now().Add(-turnTime))
	isReturn := !t.isEmpty && !t.runs.rejectedAt.IsZero()
	switch {
	case t.isEmpty && to == j.good():
	case isReturn && to == j.good():
		j.returned++
	case isReturn && to != j.wanted:
		j.failf("R10: %s left the rejected %v for %v, and not for %v", t.name, t.runs, to, j.good())
	case to != j.wanted && to.standing != complete:
		j.failf("R1: %s caught up with %v, which is %s", t.name, to, to.standing)
	case to != j.wanted && t.runs != nil && to.number < t.runs.number:
		j.failf("R2: %s went back to %v, although %v is not rejected", t.name, to, t.runs)
	case j.paused:
		j.failf("R5: %s got %v during a pause", t.name, to)
	case !mayChange:
		j.failf("R9: %s got %v outside its window", t.name, to)
	case to.throws():
		j.judgeSpread(t, to)
	}
	// R12 also excuses a return and a drain whose backup fails, but no backup of an open site fails here.
	if t.runs != nil && to.number > t.runs.number && !isHurried {
		j.judgeBackup(t, to)
	}
}

// judgeSpread judges a release of a version that fails its check. It may take one wave to find that out.
func (j *judge) judgeSpread(t *till, v *version) {
	if v.spread++; v.spread > wave {
		j.failf("R6: %v fails its check, but %s got it after a whole wave", v, t.name)
	}
	for _, s := range j.sites {
		if other := j.tills[s]; s.isReachable() && other.runs == v && other.changedAt.Before(v.throwsSince) {
			j.failf("R6: %s got %v, although that has begun to fail at %s", t.name, v, s.name)
		}
	}
}

// judgeProgress judges what should have happened at a reachable site by now.
func (j *judge) judgeProgress(t *till) {
	v, begun := t.runs, time.Now().Add(-rolloutTime)
	switch {
	case t.answeredAt.Before(begun):
		j.failf("R3: nothing answers at %s", t.name)
	case j.paused:
	case v.standing == rejected && v.rejectedAt.Before(begun):
		j.failf("R10: %s still runs the rejected %v", t.name, v)
	case v.throws() && t.changedAt.After(v.throwsSince) && t.changedAt.Before(begun):
		j.failf("R4: %s still runs %v, which has failed its check", t.name, v)
	case v == j.wanted, j.wantedAt.After(begun), t.window.IsFrozen():
	case j.hurried && t.since.Add(noticeTime).Before(j.wantedAt), t.window.IsOpen(begun) && t.window.IsOpen(time.Now()):
		j.failf("R8: %s still runs %v, although nothing keeps %v from it", t.name, v, j.wanted)
	}
}

// isWidespread reports whether at most half of the sites lack a version, which is the default of max_offline.
func (j *judge) isWidespread(v *version) bool {
	var selected, lacking int
	for _, s := range j.sites {
		if s.state == drained {
			continue
		}
		if selected++; j.tills[s].runs != v && !s.window.IsFrozen() {
			lacking++
		}
	}
	return 2*lacking <= selected
}
