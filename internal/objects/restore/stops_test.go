package restore

import (
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: The leader stops after some call of a restore to Kubernetes, and never reads the answer. The next leader
// goes on, after an outage of the site, a cancellation, a deletion or a rollback.
// Expected: A client sees the old objects or all restored ones, and never goes back. No acknowledged write is lost.
//
// A call that only reads leaves the cluster as the call before it did. So the test stops after those only with
// OPRC_TEST_FULL_SCALE, which takes two minutes.
func TestARestoreStopsAfterEachCall(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(w *world) (mayCancel bool){
		"new leader": func(w *world) bool { w.elect(); return false },
		"outage": func(w *world) bool {
			w.sim.SetFaults(sim.Faults{Refuse: true})
			w.elect()
			wait.For(w.Context(), 70*time.Second)
			w.sim.SetFaults(sim.Faults{})
			return false
		},
		"cancellation": func(w *world) bool {
			command, err := records.Cancel(new(w.facts().ObjectRestore))
			if err == nil {
				w.apply(command)
			}
			w.elect()
			return err == nil
		},
		"deletion": func(w *world) bool {
			w.apply(storage.DeleteDeployment{Key: key})
			w.elect()
			w.until("the deployment is gone", func(f facts) bool { return f.deployment.Key == "" })
			w.put("till:1")
			return true
		},
		"rollback": func(w *world) bool {
			w.rollBack()
			w.elect()
			return true
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.restore(w.good) // from now on, each restore deletes a claim
				calls := 1
				for ; ; calls++ {
					if name == "rollback" {
						w.deploy("till:2", "more") // the return needs a new unit
					}
					if !w.stopsAfter(calls, meanwhile) {
						break
					}
				}
				if w.Logf("stopped after each of %d calls", calls-1); calls < 10 {
					w.Error("that is too few")
				}
				w.restore(w.good) // it saves a claim that a deletion has left
				w.hasLostNothing()
			})
		})
	}
}

// stopsAfter stops one restore after a number of calls. It returns false if the restore needed fewer.
func (w *world) stopsAfter(calls int, meanwhile func(*world) bool) (stopped bool) {
	w.set("bad")
	stop := w.use()
	var count atomic.Int64
	reached, goOn := make(chan struct{}), make(chan struct{})
	w.afterCall.Store(new(func(r *http.Request) {
		counts := r.Method != http.MethodGet || os.Getenv("OPRC_TEST_FULL_SCALE") != ""
		if counts && count.Add(1) == int64(calls) {
			close(reached)
			<-goOn
		}
	}))
	w.request(w.good)
	w.until("the call is made", func(f facts) bool {
		select {
		case <-reached:
			stopped = true
		default:
		}
		return stopped || f.Step.HasEnded()
	})
	w.afterCall.Store(nil)
	w.depose()
	close(goOn)
	mayCancel := meanwhile(w)
	end := w.until("the restore has ended", func(f facts) bool { return f.Step.HasEnded() })
	want := []string{"bad", "good"}
	if end.Step == model.RestoreCanceled && mayCancel {
		want = want[:1]
	} else {
		w.restored()
	}
	w.runs("till:1")
	if seen := stop(); !slices.Equal(seen, want) {
		w.Fatalf("after call %d, a client saw %q, want %q; the restore is %+v", calls, seen, want, end.ObjectRestore.ObjectRestore)
	}
	if w.isTidy(); end.Step == model.RestoreDone && end.SavedAs == "" && end.ending() == "" {
		w.Errorf("after call %d, nothing was saved: %s", calls, end.Message)
	}
	return stopped
}

// rollBack pins the deployment to the revision before its newest one, as rollout undo does.
func (w *world) rollBack() {
	d := w.facts().deployment
	var target model.Revision
	w.view(func(r storage.Reader) (err error) {
		target, _, err = storage.DecodeRevision(r, key, d.Revision-1)
		return err
	})
	w.putDeployment(target.Restore(&d))
}
