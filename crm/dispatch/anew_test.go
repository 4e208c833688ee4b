package dispatch

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// interposer has something done right before the leader's first record about a deployment.
type interposer struct {
	Store
	once   sync.Once
	before func()
}

func (s *interposer) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if _, records := req.Command.(storage.RecordUnitStatus); records {
		s.once.Do(s.before)
	}
	return s.Store.Apply(ctx, req)
}

// TestMadeAnewBeforeItsRecord: after the leader has planned a deployment and before that is
// recorded, it is deleted and another one is made under its key, with the same generation.
//
// Fault: A deployment is deleted, and another one made under its name, while the leader records
// what it planned.
// Expected: Nothing of the former is recorded with the new one.
func TestMadeAnewBeforeItsRecord(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.through = func(s Store) Store {
			return &interposer{Store: s, before: func() {
				w.apply(storage.DeleteDeployment{Key: "cart"})
				<-time.After(time.Microsecond)
				w.put(cartOf("img:new", "b"))
			}}
		}
		w.lead(1)
		w.put(cartOf("img:old", "a"))
		w.pass(10 * time.Second)
		w.converged()
		w.oneOfEach("b")
		if got := w.effects("a"); len(got) != 0 {
			t.Errorf("cluster a: got %v, want nothing of the deployment that was deleted", got)
		}
		if d := w.deployment(); d.Revision != 1 || d.Condition != model.DeploymentRunning {
			t.Errorf("got revision %d, %s, want 1, RUNNING", d.Revision, d.Condition)
		}
	})
}
