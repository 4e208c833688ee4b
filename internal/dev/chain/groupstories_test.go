package chain

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// groupStories are played besides the stories of one class.
var groupStories = []story{
	{"a window closes during a change", people.mergeAtClosingTime},
	{"a release breaks a member whose only site is sick", people.breakPharmacy},
	{"a window closes during a change, and the leader changes", func(p people) {
		p.after(untilHour(earlyEnd), p.elect)
		p.mergeAtClosingTime()
	}},
	// Gitops lifts all pins in one request, like apply. It lifts only some if its write crosses a rollback.
	{"a rollback outlasts a new package, and its pins are lifted one by one", func(p people) {
		p.undo(p.release())
		fix := p.commit(p.toChange()...)
		members := p.syncPackage(fix)
		p.pass(rolloutTime)
		for i, m := range p.shuffled() {
			if i == 1 {
				p.night()
			}
			p.notef("PUT deployment %s", m.key())
			p.done(p.api.Deployments.Put(p.Context(), members[m]))
		}
		p.want(fix)
		p.night()
		next := p.commit(p.toChange()...)
		p.syncPackage(next)
		p.want(next)
	}},
}

// newMember is the first season of a group. It ends with two good versions, so that no later story applies a file
// that lacks a deployed class.
var newMember = story{"a new member is withdrawn twice, and comes again", func(p people) {
	p.members = append(p.members, prices)
	p.spoil(p.merge())
	p.night()
	p.undo(p.release())
	p.release()
	p.work()
}}

// runAlone gives the members different histories, and one site an older version, before they join the group. The
// judge begins to watch when it ends.
func (p people) runAlone() {
	release := func(changed ...member) {
		v := p.newVersion(changed...)
		p.notef("APPLY %v without a group", v)
		p.done(p.api.Apply(p.Context(), v.content.manifest("")))
		p.pass(rolloutTime)
		v.standing = complete
	}
	release(till, stock)
	p.interrupt(offline, 3*day)
	p.pass(noticeTime)
	release(p.anyMember())
	p.want(p.merged)
	p.pass(10 * time.Minute)
	if p.random.IntN(2) == 0 { // otherwise they join with the next merge
		p.apply(p.merged)
	}
}

// mergeAtClosingTime lets the early window close just before the first call of a wave, or between its calls.
func (p people) mergeAtClosingTime() {
	const lead, latency = 3 * tick, time.Second
	p.pass(untilHour(earlyEnd) - lead)
	p.mishaps.stallsUntil.Store(new(time.Now().Add(lead + latency - time.Duration(p.random.Int64N(int64(3*latency))))))
	p.latency = latency
	p.setFaults()
	p.apply(p.commit(p.members...))
	p.excuseRevoked(p.wanted)
	p.latency = 0
	p.setFaults()
}

// syncPackage writes the package of a version alone, as gitops does if it has no member to change. That keeps all
// pins. It returns the members' documents.
func (p people) syncPackage(v *version) []model.Deployment {
	p.notef("PUT the package of %v", v)
	whole, _, err := model.DecodePackage(v.content.manifest(p.group), model.YAML)
	p.must(err)
	members := whole.Deployments
	whole.Deployments = nil
	p.maybeCrash()
	p.done(p.api.Packages.Put(p.Context(), whole))
	return members
}
