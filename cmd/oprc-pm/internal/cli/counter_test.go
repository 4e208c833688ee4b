package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testtext"
)

func TestCounter(t *testing.T) {
	t.Parallel()
	var screen strings.Builder
	var now time.Time
	piped := (&Env{Err: &screen, Now: time.Now}).NewCounter("piped")
	c := &Counter{out: &screen, now: func() time.Time { return now }, verb: "compared", next: now.Add(time.Second)}
	for range 8 {
		now = now.Add(200 * time.Millisecond)
		c.Add()
		piped.Add()
	}
	c.Clear()
	c.Clear()
	piped.Clear()
	testtext.Equal(t, screen.String(), "compared 6\rcompared 8\r\x1b[K")
}
