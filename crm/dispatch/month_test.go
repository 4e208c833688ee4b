package dispatch

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// imagesIn lists the images of the units in a cluster.
func (w *world) imagesIn(cluster string) string {
	var images []string
	for _, unit := range w.sims[cluster].Units() {
		images = append(images, *unit.Unit.Functions[0].ProvisionConfig.ContainerImage)
	}
	slices.Sort(images)
	return strings.Join(images, " ")
}

// nightShop is a site of TestAMonthOfReleases. The image of each release has the number of its day.
type nightShop struct {
	name, text string
	window     *model.Window
	// sleeps means that it is switched off in its window. isOff is its present state.
	sleeps, isOff bool
	// mayLag is how many days its image may be old.
	mayLag int
	images string
}

// nightShops returns shops in four zones, whose nights come in that order after a release at noon in UTC.
func nightShops(count int) []*nightShop {
	zones := []string{"Australia/Sydney", "Asia/Kolkata", "Europe/Oslo", "America/New_York"}
	shops := make([]*nightShop, count)
	for i := range shops {
		s := &nightShop{name: fmt.Sprintf("shop-%03d", i), text: "01:00-04:00 " + zones[i%len(zones)], sleeps: i%19 == 7, mayLag: 3, images: "img:0"}
		switch i {
		case 2:
			s.text, s.mayLag = "Sun "+s.text, 9
		case 3:
			s.text, s.mayLag = model.WindowNever, 1000
		}
		s.window, shops[i] = model.WindowOf(s.text), s
	}
	return shops
}

// Fault: Shops in four zones get a release each day, for a month in which three of the zones change their clocks. A
// night is too short for all shops of its zone. Some shops are off at night, one is weekly, one is frozen, and leaders
// change. Two releases don't start in the second zone.
// Expected: A shop changes only in its window or to go back, and none starves. Only the two releases are given up, and
// each returns to the one before it.
//
// The race detector would make 300 shops take too long, so make faults runs it again with OPRC_TEST_FULL_SCALE.
func TestAMonthOfReleases(t *testing.T) {
	t.Parallel()
	shops := nightShops(20)
	if os.Getenv("OPRC_TEST_FULL_SCALE") != "" {
		shops = nightShops(300)
	}
	const days, sleepsUntil = 31, 28
	badDays := []int{9, 20}
	inBubble(t, func(t *testing.T, w *world) {
		w.pass(time.Until(time.Date(2000, 3, 10, 11, 59, 59, 0, time.UTC)))
		w.cfg.SettledPollInterval = 30 * 24 * time.Hour
		for i, s := range shops {
			cfg := sim.Config{Name: s.name}
			w.specs[s.name] = model.Cluster{Window: s.text, Labels: map[string]string{"tier": "edge"}}
			if w.startSim(s.name, cfg); i%4 == 1 {
				w.sims[s.name].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:9", Condition: "Down"}, {Image: "img:20", Condition: "Down"}}})
			}
		}
		d := atEdge("edge", &model.Rollout{Wave: new(model.Share("10%")), Soak: new(model.Duration("100m")), OnFailure: model.OnFailureRollback})
		w.putPackage(shop("img:0"))
		w.put(d)
		term := uint64(1)
		stop := w.lead(term)
		w.pass(24 * time.Hour)
		for day := 1; day <= days; day++ {
			before, isBad := w.deployment().Revision, slices.Contains(badDays, day)
			w.putPackage(shop("img:" + strconv.Itoa(day)))
			w.put(d)
			for half := range 48 {
				if (day*48+half)%109 == 0 {
					stop()
					term++
					stop = w.lead(term)
				}
				w.passHalfAnHour(shops, day, isBad, day < sleepsUntil)
			}
			if got := w.deployment(); got.RolloutStatus.Phase == model.RolloutFailed || (got.PinnedTo() == before) != isBad {
				t.Fatalf("day %d, after revision %d: got %+v, pinned to %d", day, before, got.RolloutStatus, got.PinnedTo())
			}
			for _, s := range shops {
				has, err := strconv.Atoi(strings.TrimPrefix(s.images, "img:"))
				if mayStarve := s.sleeps && day < days; err != nil || slices.Contains(badDays, has) || day-has > s.mayLag && !mayStarve {
					t.Fatalf("day %d: %s (%s) runs %s; %s", day, s.name, s.text, s.images, w.deployment().RolloutStatus.Text())
				}
			}
		}
	})
}

// passHalfAnHour begins and ends a second before a moment at which windows may open and close.
func (w *world) passHalfAnHour(shops []*nightShop, day int, isBad, sleeping bool) {
	w.t.Helper()
	middle := time.Now().Add(15 * time.Minute)
	for _, s := range shops {
		if off := s.sleeps && sleeping && s.window.IsOpen(middle); off != s.isOff {
			s.isOff = off
			w.gate.set(s.name, off)
			w.health(map[bool]string{true: model.ClusterUnhealthy, false: model.ClusterHealthy}[off], s.name)
		}
	}
	w.pass(30 * time.Minute)
	for _, s := range shops {
		images := w.imagesIn(s.name)
		goesBack := isBad && strings.Contains(s.images+" ", fmt.Sprintf("img:%d ", day)) && images == fmt.Sprintf("img:%d", day-1)
		if images != s.images && !s.window.IsOpen(middle) && !goesBack {
			w.t.Fatalf("day %d, %v: %s (%s) went from %s to %s", day, middle, s.name, s.text, s.images, images)
		}
		s.images = images
	}
}
