package changefeed

import (
	"testing"
	"time"
)

func TestOnlyAgreeingSitesOutvoteTheLeader(t *testing.T) {
	const s, h = time.Second, time.Hour
	for name, c := range map[string]struct {
		sites []time.Duration
		want  time.Duration
	}{
		"two sites":           {[]time.Duration{-h, -h}, 0},
		"three that agree":    {[]time.Duration{-h - 2*s, -h, -h + 3*s}, h},
		"two of three":        {[]time.Duration{0, -h, -h}, h},
		"half of them":        {[]time.Duration{0, -h, 0, -h}, 0},
		"each on its own":     {[]time.Duration{-h, -2 * h, -3 * h}, 0},
		"a slow leader":       {[]time.Duration{h, h, h}, 0},
		"the delay of a link": {[]time.Duration{-3 * s, -4 * s, -2 * s}, 0},
	} {
		if got := LeaderAhead(c.sites); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
