package chain

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/sim"
)

// people give the commands, and enter each in the judge's ledger.
type people struct{ *judge }

// merge applies a new version.
func (p people) merge() *version {
	v := p.commit(p.toChange()...)
	p.apply(v)
	return v
}

// commit returns a new version, which is about to replace the wanted one.
func (p people) commit(changed ...member) *version {
	switch old := p.wanted; {
	case old == nil, old.standing != unproven, p.paused, !p.isWidespread(old):
	case old.throws(): // it is checked again before it becomes good
		old.reject()
	default:
		old.standing, old.rejectedAt = replaced, time.Time{}
	}
	return p.newVersion(changed...)
}

func (p people) newVersion(changed ...member) *version {
	v := &version{number: len(p.versions) + 1, standing: unproven}
	if p.merged != nil {
		v.content = p.merged.content
	}
	for _, m := range changed {
		v.content[m] = v.number
	}
	p.versions, p.merged = append(p.versions, v), v
	return v
}

// toChange draws the members that the next merge changes. A fix changes only the bad one.
func (p people) toChange() []member {
	if p.group == "" {
		return p.members
	}
	for _, m := range p.members {
		number := p.merged.content[m]
		if number == 0 {
			return []member{m, p.anyMember()}
		}
		if slices.ContainsFunc(p.throwing, func(f sim.UnitFault) bool { return f.Image == m.image(number) }) {
			return []member{m}
		}
	}
	return p.shuffled()[:1+p.random.IntN(len(p.members))]
}

// shuffled returns the members in a drawn order.
func (p people) shuffled() []member {
	all := slices.Clone(p.members)
	p.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func (p people) anyMember() member { return p.shuffled()[0] }

// through notes a command, and draws the deployment that it names.
func (p people) through(command string) (key string) {
	key = p.anyMember().key()
	p.notef("%s %s", command, key)
	p.maybeCrash()
	return key
}

// merges applies so many new versions, and returns the last.
func (p people) merges(count int) *version {
	for range count {
		p.merge()
	}
	return p.wanted
}

func (p people) apply(v *version) {
	p.notef("APPLY %v", v)
	p.maybeCrash()
	var again []string // people also release what they have taken back, and the control plane must cope with that
	for _, m := range p.members {
		again = append(again, "rolled-back:"+m.key())
	}
	p.done(p.api.Apply(p.Context(), v.content.manifest(p.group), client.Allow(again...)))
	p.merged = v
	p.want(v)
	p.pass(10 * time.Minute)
}

// spoil makes the methods of one image that came with the newest version fail from now on.
func (p people) spoil(v *version) *version {
	changed := slices.DeleteFunc(p.shuffled(), func(m member) bool { return v.content[m] != v.number })
	image := changed[0].image(v.number)
	p.notef("%s throws", image)
	v.throwsSince = time.Now()
	p.throwing = append(p.throwing, sim.UnitFault{Image: image, MethodsThrow: "a bug"})
	p.setFaults()
	return v
}

// undo leaves the target to the control plane, which must choose the last good version before the bad one.
func (p people) undo(bad *version) { p.rollBack(0, p.goodBefore(bad)) }

// undoTo looks a version up in the history, and names its revision.
func (p people) undoTo(v *version) {
	for _, r := range slices.Backward(p.revisions(till)) {
		if p.versionAt(r.Revision) == v && (r.GoodSince != nil || !v.isGood()) {
			p.rollBack(r.Revision, v)
			return
		}
	}
	p.failf("R10: the history offers no way back to %v, which is %s", v, v.standing)
}

func (p people) rollBack(revision uint64, want *version) {
	answer, err := p.api.Deployments.Rollback(p.Context(), p.through("UNDO"), revision)
	p.notef("  --to-revision %d: %s", revision, answer.Message)
	if err != nil {
		p.failf("R10: the undo to %v was refused: %v", want, err)
	}
	if got := p.versionAt(answer.Revision); got != want {
		p.failf("R10: the undo goes to %v, and not to %v", got, want)
	}
	if want.isGood() {
		p.goBack(want, answer.Revision)
	} else { // an ordinary release
		p.want(want)
		p.pin = answer.Revision
	}
	p.awaitRollout()
}

// hurry is resume --now. It tells that the version before the fix is not to be trusted.
func (p people) hurry() {
	p.done(p.api.Deployments.LiftWindows(p.Context(), p.through("RESUME --now")))
	switch v := p.good(); {
	case v.standing != replaced:
	case v.wasRejected: // only that status had ended its rejection
		v.reject()
	default:
		v.standing = unproven
	}
	p.hurried, p.wantedAt = true, time.Now()
	p.awaitRollout()
	p.hurried = false
}

func (p people) pause() {
	p.done(p.api.Deployments.Pause(p.Context(), p.through("PAUSE")))
	p.paused = true
	p.pass(10 * time.Minute)
}

func (p people) resume() {
	p.done(p.api.Deployments.Resume(p.Context(), p.through("RESUME")))
	p.paused = false
}

// awaitRollout waits until the judge has expected a rollout to end.
func (p people) awaitRollout() {
	p.maybeElect(0)
	p.pass(rolloutTime + turnTime)
}

// night lets the windows open and close, and ends when work begins.
func (p people) night() {
	p.maybeElect(untilHour([]int{earlyHour, lateHour}[p.random.IntN(2)]))
	p.pass(time.Hour)
	p.pass(untilHour(8))
	p.backupsToday.Store(0)
	for _, m := range p.members {
		p.judgeRetention(m)
	}
}

// maybeElect sometimes changes the leader in the middle of a rollout that begins after a delay.
func (p people) maybeElect(delay time.Duration) {
	if p.random.IntN(5) == 0 {
		p.after(delay+time.Duration(p.random.IntN(8))*tick, p.elect)
	}
}

// maybeCrash sometimes lets the leader of a group die in one of its next writes.
func (p people) maybeCrash() {
	if p.group != "" && p.random.IntN(8) == 0 {
		p.mishaps.diesAfter.Store(1 + p.random.Int32N(3))
	}
}
