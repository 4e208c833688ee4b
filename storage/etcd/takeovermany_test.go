package etcd_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage"
)

// TestTakesManyOver: all deployments of an earlier program are there when a node is ready.
func TestTakesManyOver(t *testing.T) {
	t.Parallel()
	const many = 1000
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/many")
	write(t, client, cfg.Prefix, map[string]string{"packages/shop": legacyFullPackage})
	for i := 0; i < many; {
		var ops []clientv3.Op
		for ; i < many && len(ops) < 120; i++ {
			key := fmt.Sprintf("%s/deployments/d%04d", cfg.Prefix, i)
			ops = append(ops, clientv3.OpPut(key, legacyFullDeployment(fmt.Sprintf("d%04d", i), longAgo, "a")),
				clientv3.OpPut(key+"/clusters/a", fmt.Sprintf("cart-%08d", i)))
		}
		if _, err := client.Txn(t.Context()).Then(ops...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
	began := time.Now()
	log := &lines{}
	node := openLogged(t, cfg, "node", log)
	for at := uint64(0); !node.Status().Ready; {
		eventually(t, "the takeover gets on", func() bool {
			now := node.Status()
			moved := now.Ready || now.AppliedIndex > at
			at = now.AppliedIndex
			return moved
		})
	}
	t.Logf("%d deployments were taken over in %v", many, time.Since(began))
	wantUnits(t, node, "d0999", "a cart-00000999 open")
	if stored(t, node, storage.DeploymentKey("d0000")) == nil {
		t.Error("the first one is missing")
	}
	wantQuiet(t, client, node)
	wantSummary(t, log, began, "documents=1001 units=1000")
}

// wantSummary waits for the line that sums a takeover up, and checks that single documents
// have none at level info.
func wantSummary(t *testing.T, log *lines, began time.Time, want string) {
	t.Helper()
	var told []string
	eventually(t, "the takeover is summed up", func() bool {
		told = log.with("earlier package manager")
		return len(told) > 0 && strings.Contains(told[len(told)-1], want)
	})
	// One for every five seconds may tell how far it is.
	if len(told) > 2+int(time.Since(began)/(5*time.Second)) {
		t.Errorf("%d lines tell of the takeover, as %s", len(told), told[0])
	}
}

// lines is a log that a test reads.
type lines struct {
	mu   sync.Mutex
	list []string
}

// Write implements io.Writer; a logger writes a line at a time.
func (l *lines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, string(line))
	return len(line), nil
}

// with returns the lines that hold text.
func (l *lines) with(text string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.list), func(line string) bool { return !strings.Contains(line, text) })
}
