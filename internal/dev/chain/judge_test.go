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

// judge holds one deployment or group to the rules of crm/rollout/DESIGN.md.
type judge struct {
	ledger
	shops map[*site]*shop
	// index is that of the store when the judge last read the status, at readAt.
	readAt time.Time
	index  uint64
	status string
	// lacksJudge means that the check fails at all sites, so that all of them count.
	lacksJudge bool
	counts
}

// counts show that a run has met what the rules are about.
type counts struct{ changes, returned, backupsRead, sicknesses, mostRevisions, mostBackups int }

// shop is what the judge has seen of the application at one site.
type shop struct {
	*site
	// runs is the version that answered last, at answeredAt. It first did so at changedAt.
	runs                  *version
	answeredAt, changedAt time.Time
	// isEmpty means that the site is new or was drained, so that its next unit is a repair.
	isEmpty bool
	// wasSick means that it may still be getting changes that began while the judge could not see them.
	wasSick bool
	// answers has the images that answered at the last look. mixedSince is when they began to be no version, or zero.
	answers    content
	mixedSince time.Time
	shelves    [len(content{})]shelf
}

func newJudge(w *world, group string, members ...member) *judge {
	j := &judge{ledger: ledger{world: w, group: group, members: members}, shops: map[*site]*shop{}}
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
		if j.shops[s] == nil {
			j.shops[s] = &shop{site: s, isEmpty: true}
		}
		t := j.shops[s]
		if t.wasSick = s.state == sick || t.wasSick && !s.isReachable(); s.state == sick {
			t.isEmpty, t.shelves[till].clean, t.shelves[stock].clean = true, nil, nil
			j.judgeSick(t)
			continue
		}
		j.look(t)
		if s.isReachable() && isRound {
			j.judgeProgress(t)
		}
	}
}

// call calls each member at a site.
func (j *judge) call(t *shop) (answers content) {
	for _, m := range j.members {
		if answer, err := t.Gateway().Invoke("shop."+m.class(), salesObject, "ping"); err == nil {
			answers[m] = numberOf(answer.Image)
		}
	}
	return answers
}

// judgeSick holds a sick site to R15. A class that is down does not answer, so its fix is not seen.
func (j *judge) judgeSick(t *shop) {
	if v := j.versionOf(j.call(t)); v != nil && !v.ran && !j.lacksJudge {
		j.failf("R15: the sick %s got %v before any well site", t.name, v)
	}
}

// look judges the answers of a well site.
func (j *judge) look(t *shop) {
	answers, longestChange := j.call(t), turnTime
	if t.lacksImage() {
		longestChange = 2 * turnTime // there and back
	}
	v, isSteady := j.versionOf(answers), answers == t.answers
	t.answers = answers
	switch {
	case answers == content{}:
		t.isEmpty, t.mixedSince = t.isEmpty || t.state == drained, time.Time{}
	case v != nil && (j.group == "" || v == j.wanted || isSteady): // members that change may pass through another version
		j.hear(t, v)
		for _, m := range j.withObjects() {
			j.sell(t, m)
		}
	case t.mixedSince.IsZero():
		t.mixedSince = time.Now()
	case t.isReachable() && time.Since(t.mixedSince) > longestChange:
		// R13 also excuses a hold that the status names, but nothing holds a single member here.
		j.failf("R13: %s runs %v, which are not the members of one revision", t.name, answers)
	}
}

// readStatus learns what the control plane announces by itself: that a rollout is complete, or was rolled back.
func (j *judge) readStatus() {
	index := j.store.Status().AppliedIndex
	if index == j.index {
		return
	}
	j.index, j.readAt = index, time.Now()
	d, err := j.api.Deployments.Get(j.Context(), till.key())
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
		j.failf("R2, R14: %v was rolled back, although it works", j.wanted)
	}
	if to == nil {
		j.failf("R13: the rollback goes to a mix that nobody has merged")
	}
	if to.standing == rejected {
		j.failf("R11: the rollback brings the rejected %v back", to)
	}
	if want := j.goodBefore(j.wanted); to != want {
		j.failf("R2: the rollback goes to %v, which is %s, and not to %v", to, to.standing, want)
	}
}

func (j *judge) hear(t *shop, v *version) {
	if v != t.runs {
		j.notef("%s goes from %v to %v", t.name, t.runs, v)
		if !t.wasSick {
			j.judgeChange(t, v)
		}
		j.changes++
		t.runs, t.changedAt, v.ran = v, time.Now(), true
	}
	t.answeredAt, t.isEmpty, t.mixedSince = time.Now(), false, time.Time{}
}

// judgeChange judges the first answer of a version at a site.
func (j *judge) judgeChange(t *shop, to *version) {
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
		for _, m := range j.withObjects() {
			j.judgeBackup(t, m, to)
		}
	}
}

// judgeSpread judges a release of a version that fails its check. It may take one wave to find that out.
func (j *judge) judgeSpread(t *shop, v *version) {
	if v.spread++; v.spread > wave {
		j.failf("R6: %v fails its check, but %s got it after a whole wave", v, t.name)
	}
	for _, s := range j.sites {
		if other := j.shops[s]; s.isReachable() && other.runs == v && other.changedAt.Before(v.throwsSince) {
			j.failf("R6: %s got %v, although that has begun to fail at %s", t.name, v, s.name)
		}
	}
}

// judgeProgress judges what should have happened at a reachable site by now.
func (j *judge) judgeProgress(t *shop) {
	v, begun := t.runs, time.Now().Add(-rolloutTime)
	switch {
	case t.answeredAt.Before(begun):
		j.failf("R3: nothing answers at %s", t.name)
	case j.paused:
	case v.standing == rejected && v.rejectedAt.Before(begun):
		j.failf("R10: %s still runs the rejected %v", t.name, v)
	case v.throws() && t.changedAt.After(v.throwsSince) && t.changedAt.Before(begun):
		j.failf("R4: %s still runs %v, which has failed its check", t.name, v)
	case v == j.wanted, j.wantedAt.After(begun), t.window.IsFrozen(), t.lacksImage():
	case j.hurried && t.since.Add(noticeTime).Before(j.wantedAt), t.window.IsOpen(begun) && t.window.IsOpen(time.Now()):
		j.failf("R8: %s still runs %v, although nothing keeps %v from it", t.name, v, j.wanted)
	}
}

// isWidespread reports whether at most half of the sites lack a version, which is the default of max_offline.
func (j *judge) isWidespread(v *version) bool {
	var selected, lacking int
	for _, s := range j.sites {
		if s.state == drained || s.state == sick {
			continue
		}
		if selected++; j.shops[s].runs != v && !s.window.IsFrozen() {
			lacking++
		}
	}
	return 2*lacking <= selected
}
