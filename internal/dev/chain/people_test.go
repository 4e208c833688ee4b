package chain

import (
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/sim"
)

const (
	wave, keep = 3, 3

	manifest = `
name: shop
functions: [{key: F, provision_config: {container_image: '%v'}}]
classes:
  - key: Till
    state_spec: {persistent: true}
    function_bindings: [{name: ping, function_key: F, stateless: true}]
deployments:
  - key: till
    class_key: Till
    placement: {everywhere: true}
    backup: {interval: "604800", keep: %d, before_change: true}
    rollout: {wave: %d, check: {method: ping}, on_failure: rollback}
`
)

// people give the commands, and enter each in the judge's ledger.
type people struct{ *judge }

// merge applies a new version.
func (p people) merge() *version {
	switch old := p.wanted; {
	case old == nil, old.standing != unproven, p.paused, !p.isWidespread(old):
	case old.throws(): // it is checked again before it becomes good
		old.reject()
	default:
		old.standing, old.rejectedAt = replaced, time.Time{}
	}
	v := &version{number: len(p.versions) + 1, standing: unproven}
	p.versions = append(p.versions, v)
	p.apply(v)
	return v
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
	p.done(p.api.Apply(p.Context(), fmt.Appendf(nil, manifest, v, keep, wave)))
	p.want(v)
	p.pass(10 * time.Minute)
}

// spoil makes the methods of a version fail from now on.
func (p people) spoil(v *version) *version {
	p.notef("%v throws", v)
	v.throwsSince = time.Now()
	p.throwing = append(p.throwing, sim.UnitFault{Image: v.String(), MethodsThrow: "a bug"})
	p.setFaults()
	return v
}

// undo leaves the target to the control plane, which must choose the last good version before the bad one.
func (p people) undo(bad *version) { p.rollBack(0, p.goodBefore(bad)) }

// undoTo looks a version up in the history, and names its revision.
func (p people) undoTo(v *version) {
	for _, r := range slices.Backward(p.revisions()) {
		if p.versionIn(r) == v && (r.GoodSince != nil || !v.isGood()) {
			p.rollBack(r.Revision, v)
			return
		}
	}
	p.failf("R10: the history offers no way back to %v, which is %s", v, v.standing)
}

func (p people) rollBack(revision uint64, want *version) {
	answer, err := p.api.Deployments.Rollback(p.Context(), p.key, revision)
	p.notef("UNDO --to-revision %d: %s", revision, answer.Message)
	if err != nil {
		p.failf("R10: the undo to %v was refused: %v", want, err)
	}
	if got := p.versionAt(answer.Revision); got != want {
		p.failf("R10: the undo goes to %v, which is %s, and not to %v", got, got.standing, want)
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
	p.notef("RESUME --now")
	p.done(p.api.Deployments.LiftWindows(p.Context(), p.key))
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
	p.notef("PAUSE")
	p.done(p.api.Deployments.Pause(p.Context(), p.key))
	p.paused = true
	p.pass(10 * time.Minute)
}

func (p people) resume() {
	p.notef("RESUME")
	p.done(p.api.Deployments.Resume(p.Context(), p.key))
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
	p.judgeRetention()
}

// maybeElect sometimes changes the leader in the middle of a rollout that begins after a delay.
func (p people) maybeElect(delay time.Duration) {
	if p.random.IntN(5) == 0 {
		p.after(delay+time.Duration(p.random.IntN(8))*tick, p.elect)
	}
}
