package lag

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestLateWakeUps plays the loop of Run, because no goroutine is ever late in synthetic time.
func TestLateWakeUps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		for i, step := range []struct{ late, pause, total time.Duration }{
			{0, rarely, 0}, {grace, rarely, 0}, {grace + time.Minute, rarely, time.Minute}, {0, often, time.Minute},
		} {
			pause := m.plan(rarely)
			if <-time.After(pause + step.late); pause != step.pause || m.Total() != step.total {
				t.Errorf("step %d: got a pause of %v and a total of %v, want %+v", i, pause, m.Total(), step)
			}
		}
		m.plan(0)
		if <-time.After(time.Hour); m.Total() != time.Minute || m.plan(rarely) != rarely {
			t.Errorf("got a total of %v after a rest, or frequent wake-ups", m.Total())
		}
	})
}
