package chain

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// A story begins on a morning, and a night follows it. It checks nothing itself: the judge does.
type story struct {
	name string
	play func(p people)
}

// stories are shuffled like cards, so that each comes up once before any comes up again.
var stories = []story{
	{"ordinary days", func(p people) {
		for range 1 + p.random.IntN(3) {
			p.release()
		}
		p.work()
	}},
	{"a release replaces one that the weekly sites still wait for", func(p people) {
		p.openRelease()
		p.work()
		p.openAllTonight()
	}},
	{"a merge fails its check", func(p people) { p.spoil(p.work()) }},
	{"a merge fails its check, and the pipeline repeats it", func(p people) {
		bad := p.spoil(p.work())
		for range keep {
			p.night()
			p.apply(bad)
		}
	}},
	{"undo", func(p people) { p.undo(p.release()) }},
	{"undo after a busy morning", func(p people) {
		p.openRelease() // no site will run this one, and it is the way back
		bad := p.release()
		p.merges(12)
		p.undoTo(p.goodBefore(bad))
	}},
	{"undo twice", func(p people) {
		p.release()
		p.undo(p.release())
		p.undo(p.wanted)
	}},
	{"undo the undo", func(p people) {
		v := p.release()
		p.undo(v)
		p.undoTo(v)
	}},
	{"undo, and apply again", func(p people) {
		v := p.release()
		p.undo(v)
		p.apply(v)
	}},
	{"revert", func(p people) { p.apply(p.goodBefore(p.openRelease())) }},
	{"revert, and undo", func(p people) {
		bad := p.release()
		p.apply(p.goodBefore(bad))
		p.undo(bad)
	}},
	{"an urgent fix", func(p people) {
		p.openRelease()
		p.work()
		p.hurry()
	}},
	{"an urgent fix fails its check", func(p people) {
		p.openRelease()
		p.spoil(p.work())
		p.hurry()
	}},
	{"pause for a night, and fix", func(p people) {
		p.release()
		p.merge()
		p.pause()
		p.night()
		p.merge()
		p.resume()
	}},
	{"pause, and the fix fails its check", func(p people) {
		p.openRelease()
		p.pause()
		p.spoil(p.merge())
		p.resume()
	}},
	{"a version begins to fail before the last windows open", func(p people) {
		p.spoil(p.openRelease())
		p.openAllTonight()
	}},
	{"a version begins to fail, and so does the next", func(p people) {
		p.spoil(p.openRelease())
		p.spoil(p.merge())
	}},
	{"a version makes its sites sick, and the next one has the same bug", func(p people) {
		bad := p.openRelease()
		p.pause()
		p.spoil(bad)
		p.spoil(p.merge())
		p.resume()
	}},
	{"another site falls sick", func(p people) {
		p.releaseToAll()
		p.passSicknessOn()
		p.work()
	}},
	{"a site crashes for a moment while a bad release waits, and another is offline", people.crashBriefly},
	{"the check fails everywhere, a site is offline, and the fix is bad", people.failEverywhere},
	{"a site can't pull", func(p people) { p.failToPull(p.anySite()) }},
	{"the first wave can't pull", func(p people) {
		p.releaseToAll()
		isLater := func(s *site) bool { return !s.isReachable() || !s.window.IsOpen(time.Now().Add(untilHour(earlyHour))) }
		early := slices.DeleteFunc(slices.Clone(p.sites), isLater)
		p.failToPull(early[:min(wave, len(early))]...)
	}},
	{"a machine dies before its window", func(p people) {
		p.work()
		p.interrupt(dead, day)
	}},
	{"a machine dies after it has passed", func(p people) {
		p.openRelease()
		p.interrupt(dead, day)
	}},
	{"a site is drained during a release", func(p people) {
		p.interrupt(drained, day+4*time.Hour)
		p.release()
		p.work()
	}},
	{"a site misses an urgent release, and catches up", func(p people) {
		p.interrupt(offline, day)
		p.work()
		p.pass(noticeTime)
		p.hurry()
		p.night()
	}},
}

// seasons happen once in a run, in this order. Their length is a share of the run, so that a short one sees their ends.
func seasons(run time.Duration) []story {
	return []story{
		{"a site closes for a season with a bad version", func(p people) {
			bad := p.release()
			p.interrupt(offline, (run/4).Truncate(day)+day)
			p.pass(noticeTime)
			p.undo(bad)
		}},
		{"a site is frozen for a month", func(p people) {
			s := p.anySite()
			p.setWindow(s, model.WindowNever)
			p.after(min(30*day, run/3), func() { p.setWindow(s, lateWindow) })
			v := p.release()
			p.undo(v)
			p.undoTo(v)
		}},
		{"a site is replaced between two undos", func(p people) {
			bad := p.release()
			p.merge()
			p.undoTo(p.goodBefore(bad))
			p.merge()
			old := p.anySite()
			p.setState(old, offline)
			p.done(p.api.Clusters.Delete(p.Context(), old.name, client.Force()))
			p.sites = slices.DeleteFunc(p.sites, func(s *site) bool { return s == old })
			p.addSite("shop-new", earlyWindow)
			p.awaitRollout()
			p.undo(p.release())
		}},
	}
}

// work applies the merges of an ordinary day, and returns the last.
func (p people) work() *version { return p.merges(1 + p.random.IntN(5)) }

// release returns a new version after its first night.
func (p people) release() *version {
	v := p.work()
	p.night()
	return v
}

// releaseToAll is release with an extra window for the weekly sites.
func (p people) releaseToAll() {
	p.openAllTonight()
	p.release()
}

// openRelease is release for a version that the weekly sites still wait for.
func (p people) openRelease() *version {
	if v := p.release(); v.standing != complete {
		return v
	}
	return p.release()
}

// openAllTonight gives the weekly sites an extra window, so that a story need not wait for Sunday.
func (p people) openAllTonight() {
	for _, s := range p.sites[:weeklySites] {
		p.setWindow(s, lateWindow)
		p.after(untilHour(7), func() { p.setWindow(s, weeklyWindow) })
	}
}

// anySite draws a nightly site that has no other trouble.
func (p people) anySite() *site {
	calm := slices.DeleteFunc(slices.Clone(p.sites[weeklySites:]), func(s *site) bool { return !s.isReachable() || s.window.IsFrozen() })
	return calm[p.random.IntN(len(calm))]
}

// interrupt puts some site into a state for a time.
func (p people) interrupt(as state, d time.Duration) {
	s := p.anySite()
	p.setState(s, as)
	p.after(d, func() { p.setState(s, open) })
}
