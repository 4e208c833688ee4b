package chain

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"
)

const (
	// The weekly sites come first. They keep most releases from completing before the next one replaces them.
	// They are more than a wave, so that one of them waits for its turn while it lags behind.
	allSites, weeklySites = 13, 4

	earlyHour, earlyEnd, earlyWindow = 0, 2, "00:00-02:00 UTC"
	lateHour, lateWindow             = 3, "03:00-05:00 UTC"
	weeklyWindow                     = "Sun " + lateWindow
)

// Fault: A pipeline applies several merges a day to thirteen sites with nightly or weekly windows. Some merges fail
// their check, and others are found out a day later. People undo, revert, pause, hurry a fix, or apply again. Sites
// freeze, close, die, drain and are replaced, and leaders change. One site is always sick. Others crash for a moment
// or can't pull, and sometimes the check fails everywhere.
// Expected: The rules of rollouts hold, except R7, which needs the preview, and approvals.
// Revisions and backups stay bounded.
//
// The race detector allows only some days, so make faults runs it again with OPRC_CHAIN_DAYS. A seed repeats what
// people do, but not the jitter of the leader's calls.
func TestAYearOfAChain(t *testing.T) {
	playYear(t, func(w *world, run time.Duration) people {
		p := people{newJudge(w, "", till)}
		p.addSites()
		p.openChain()
		p.playFor(run, stories, seasons(run))
		return p
	})
}

// Fault: The same happens to three classes in one group. Two of them run before they join it, and the third comes
// with a release. Pins are lifted one by one, windows close during changes, and leaders die within a write.
// Expected: The same rules hold for the combination of the classes, and so does R13.
func TestAYearOfAGroup(t *testing.T) {
	playYear(t, func(w *world, run time.Duration) people {
		p := people{newJudge(w, "shop", till, stock)}
		p.concurrency = new(uint32(1)) // so a window can close between the calls for two members
		p.addSites()
		p.runAlone()
		p.openChain()
		p.playFor(run, slices.Concat(stories, groupStories), slices.Insert(seasons(run), 0, newMember))
		p.Logf("%d leaders died within a write, and %d writes revoked a change", p.mishaps.deaths.Load(), p.mishaps.revoked.Load())
		return p
	})
}

func playYear(t *testing.T, play func(w *world, run time.Duration) people) {
	t.Parallel()
	run, seed := time.Duration(setting(t, "OPRC_CHAIN_DAYS", 3))*day, setting(t, "OPRC_CHAIN_SEED", 1)
	if seed == 0 {
		seed = 1 + rand.Uint64N(1e9)
	}
	t.Logf("OPRC_CHAIN_DAYS=%d OPRC_CHAIN_SEED=%d", run/day, seed)
	// The first header of fasthttp starts a goroutine that never ends, so it must be outside the bubble.
	new(fasthttp.ResponseHeader).Header()
	synctest.Test(t, func(t *testing.T) {
		p := play(newWorld(t, seed), run)
		t.Logf("%d merges, %d leaders, %d changes at sites, %d of them returns, %d backups read, %d sick sites",
			len(p.versions), p.term, p.changes, p.returned, p.backupsRead, p.sicknesses)
		t.Logf("stored: %d revisions (at most %d), %d backups (at most %d)", len(p.revisions(till)), p.mostRevisions, len(p.backups(till)), p.mostBackups)
		if p.returned == 0 || p.backupsRead == 0 || p.sicknesses == 0 {
			t.Error("the judge saw no return, no backup or no sick site, so the run proves nothing")
		}
	})
}

func setting(t *testing.T, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	value, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return value
}

func (p people) addSites() {
	for i := range allSites {
		p.addSite(fmt.Sprintf("shop-%02d", i), "always")
	}
	p.pass(noticeTime)
}

// openChain completes two versions before the sites get windows, so that R10 applies from the first story on.
func (p people) openChain() {
	for range 2 {
		p.merge()
		p.awaitRollout()
	}
	for i, s := range p.sites {
		window := []string{earlyWindow, lateWindow}[i%2]
		if i < weeklySites {
			window = weeklyWindow
		}
		p.setWindow(s, window)
	}
	p.pass(noticeTime + tick)
	p.passSicknessOn()
	p.night()
}

func (p people) playFor(run time.Duration, stories, once []story) {
	if words := os.Getenv("OPRC_CHAIN_STORIES"); words != "" {
		stories, once = slices.DeleteFunc(slices.Clone(stories), func(s story) bool { return !regexp.MustCompile(words).MatchString(s.name) }), nil
	}
	var deck []int
	met := map[string]bool{}
	begun := time.Now()
	for played := 0; time.Since(begun) < run; p.night() {
		if len(deck) == 0 {
			deck = p.random.Perm(len(stories))
		}
		var next story
		if played < len(once) && time.Since(begun) >= time.Duration(played)*run/5 {
			next, played = once[played], played+1
		} else {
			next, deck = stories[deck[0]], deck[1:]
		}
		p.notef("== %s", next.name)
		next.play(p)
		met[next.name] = true
	}
	p.Logf("played %d of %d stories", len(met), len(stories)+len(once))
}
