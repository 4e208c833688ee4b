package bench

import (
	"math"
	"testing"
)

func TestParseHostStat(t *testing.T) {
	t.Parallel()
	busy, all, err := parseHostStat([]byte("cpu  100 20 30 1000 200 5 6 40 7 8\ncpu0 1 2 3 4\n"))
	// What guests used is part of the first two.
	if busy != 100+20+30+5+6+40 || all != busy+1000+200 || err != nil {
		t.Errorf("got %d of %d and error %v", busy, all, err)
	}
	for _, text := range []string{"", "cpu 1 2 3", "cpu0 1 2 3 4 5 6 7 8", "cpu 1 2 3 x 5 6 7 8"} {
		if _, _, err := parseHostStat([]byte(text)); err == nil {
			t.Errorf("%q: got no error", text)
		}
	}
}

func TestParseOwnTicks(t *testing.T) {
	t.Parallel()
	got, err := parseOwnTicks([]byte("7 (a ) b) S 1 7 7 0 -1 4194560 1 2 3 4 100 20 3000 4 20 0 9 0 5"))
	if got != 100+20+3000+4 || err != nil {
		t.Errorf("got %d and error %v", got, err)
	}
	for _, text := range []string{"", "7 (a) S 1 2", "7 (a) S 1 7 7 0 -1 4194560 1 2 3 4 100 20 x 4 20 0"} {
		if _, err := parseOwnTicks([]byte(text)); err == nil {
			t.Errorf("%q: got no error", text)
		}
	}
}

func TestOthers(t *testing.T) {
	t.Parallel()
	before := machineSample{busy: 100, all: 1000, own: 50, known: true}
	for name, c := range map[string]struct {
		after machineSample
		share float64
		text  string
	}{
		"half":  {machineSample{busy: 300, all: 1200, own: 150, known: true}, 0.5, "other work took 50 % of the processors meanwhile"},
		"quiet": {machineSample{busy: 300, all: 1200, own: 248, known: true}, 0.01, ""},
		// Clocks of a process and of the machine tick apart.
		"less": {machineSample{busy: 300, all: 1200, own: 251, known: true}, 0, ""},
	} {
		got := c.after.othersSince(before)
		if got == nil || math.Abs(*got-c.share) > 1e-9 || OthersText(got) != c.text {
			t.Errorf("%s: got %v: %q", name, got, OthersText(got))
		}
	}
	for name, after := range map[string]machineSample{"unknown": {}, "at_once": before} {
		if got := after.othersSince(before); got != nil || OthersText(got) != "" {
			t.Errorf("%s: got %g", name, *got)
		}
	}
	if s := sampleMachine(); s.known && (s.busy == 0 || s.busy > s.all || s.own > s.busy) {
		t.Errorf("this machine: got %+v", s)
	}
}
