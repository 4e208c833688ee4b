package guard

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/model"
)

func TestOnlyASilentAndIdleDataGridHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := hangWatch{Config: configFor(t.TempDir(), model.SyncPeriodic)}
		journal := w.Dir + "/odgm/1/0.jnl"
		write(t, journal, "")
		// The data grid is silent (s), answers (a), or is silent and writes (w).
		const history, want = "sssssasssssssassssssw", "           HH      H "
		for i, state := range history {
			w.Probe = func(ctx context.Context) {
				if state == 'w' {
					must(t, os.Chtimes(journal, time.Now(), time.Now()))
				}
				if state != 'a' {
					<-ctx.Done()
				}
			}
			if got := w.check(t.Context()); got != (want[i] == 'H') {
				t.Errorf("after %s: got %t", history[:i+1], got)
			}
		}
	})
}
