package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
)

// Any node forwards a query to the node that it is about, and returns that node's answer or
// refusal. If the caller stops waiting, the query is canceled.
func TestInspect(t *testing.T) {
	t.Parallel()
	asked, ended := make(chan struct{}), make(chan struct{})
	c := testcluster.New(t, 3, testcluster.WithDeps(func(i int, d *cluster.Deps) {
		d.Inspect = func(ctx context.Context, question []byte) ([]byte, error) {
			switch string(question) {
			case "refuse":
				return nil, model.Errorf(model.CodeConflict, "node %d is busy", i)
			case "panic":
				panic(question)
			case "hang":
				close(asked)
				<-ctx.Done()
				close(ended)
				return nil, ctx.Err()
			}
			return []byte(fmt.Sprint(i, string(question), strings.Repeat("x", 3<<20))), nil
		}
	}))
	leader := c.Leader(t)
	for about := range 3 {
		name := fmt.Sprintf("node-%d", about)
		answer, err := c.Node(leader).Inspect(ctxFor(t, time.Minute), name, []byte("who"))
		if want := fmt.Sprint(about, "who"); err != nil || !strings.HasPrefix(string(answer), want+"x") || len(answer) != len(want)+3<<20 {
			t.Errorf("%s: %d bytes, %v", name, len(answer), err)
		}
		if _, err := c.Node(leader).Inspect(ctxFor(t, time.Minute), name, []byte("refuse")); model.CodeOf(err) != model.CodeConflict || !strings.Contains(err.Error(), fmt.Sprintf("node %d is busy", about)) {
			t.Errorf("%s refuses: %v", name, err)
		}
	}
	if _, err := c.Node(leader).Inspect(ctxFor(t, time.Minute), "node-0", []byte("panic")); model.CodeOf(err) != model.CodeInternal {
		t.Errorf("one that panics: %v", err)
	}
	other := (leader + 1) % 3
	waiting, giveUp := context.WithTimeout(t.Context(), time.Minute)
	defer giveUp()
	go func() { // only once the query has arrived; before that there is nothing to cancel
		select {
		case <-asked:
			giveUp()
		case <-waiting.Done():
		}
	}()
	if _, err := c.Node(leader).Inspect(waiting, fmt.Sprintf("node-%d", other), []byte("hang")); model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("one that hangs: %v", err)
	}
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("the answering goes on although nobody waits")
	}
	if _, err := c.Node(leader).Inspect(ctxFor(t, time.Minute), "nobody", nil); model.CodeOf(err) != model.CodeNotFound {
		t.Errorf("one that is not there: %v", err)
	}
}
