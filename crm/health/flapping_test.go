package health

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// TestFlappingForADay: a cluster that fails half of its probes at random is rarely reported.
func TestFlappingForADay(t *testing.T) {
	t.Parallel()
	for seedOf := range uint64(5) {
		cfg, rng := DefaultConfig(), rand.New(rand.NewPCG(seedOf, 1))
		s, now := seed(cfg, "a", unprobed(), noon), noon
		told, held, probes := 0, 0, 0
		for ; now.Before(noon.Add(24 * time.Hour)); now = now.Add(delay(cfg, &s)) {
			o := good
			if rng.IntN(2) == 0 {
				o = closed
			}
			before := s.health.Status
			var changed bool
			s, changed, _ = advance(cfg, s, o, now, now)
			if changed {
				s.recorded = s.health
			}
			if probes++; s.health.Status != before {
				told++
			}
			if s.health.Reason == ReasonFlapping {
				held++
			}
		}
		if most := probes / 10; told > most {
			t.Errorf("got %d changes of status in %d probes, want at most %d", told, probes, most)
		}
		if held < probes/2 {
			t.Errorf("got it held for %d of %d probes, want for most", held, probes)
		}
	}
}

// Fault: A site has been offline for long, and its link then drops for 20 s in each minute.
// Expected: The site stays flapping, but is soon only Degraded, so that its sales are collected between the outages.
func TestShortOutagesOutliveALongOne(t *testing.T) {
	t.Parallel()
	cfg, now := DefaultConfig(), noon
	s := state{name: "a", health: unprobed()}
	probe := func(o observation, span time.Duration) {
		o.agent = &model.AgentStatus{Connected: o.outcome == answered}
		for end := now.Add(span); now.Before(end); now = now.Add(cfg.Interval) {
			s, _, _ = advance(cfg, s, o, now, now)
		}
	}
	probe(good, time.Minute)
	probe(closed, time.Hour)
	if s.health.Status != model.ClusterUnhealthy {
		t.Fatalf("got %s after the long outage", shown(s))
	}
	for range 3 {
		probe(good, 40*time.Second)
		probe(closed, 20*time.Second)
	}
	probe(good, 40*time.Second)
	if got, want := shown(s), "Degraded/Flapping/closed"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
