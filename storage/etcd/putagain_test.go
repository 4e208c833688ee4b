package etcd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
)

// TestPutAgain: a put of an unchanged document wins over a change that the legacy package manager
// made just before, whether or not the node has seen that change.
func TestPutAgain(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/putagain")
	node := onTrial(t, client, cfg)
	putDeployment(t, node, "cart", "shop")
	putDeployment(t, node, "idle", "shop")
	ours := stored(t, node, []byte("deployments/idle"))

	remove(t, client, cfg.Prefix, "deployments/cart")
	putDeployment(t, node, "cart", "shop")
	remove(t, client, cfg.Prefix, "deployments/cart/clusters/*")
	wantMapping(t, client, node, "cart", "a", "cart-1a2b3c4d")
	if got := whatIs(t, node, "deployments/cart"); got != "there" || inEtcd(t, client, node, "deployments/cart") == "" {
		t.Errorf("what was removed is %s", got)
	}

	// It is about to bring up its units, and so its document is left alone for a while.
	write(t, client, cfg.Prefix, map[string]string{"deployments/idle": legacyFullDeployment("idle", time.Now(), "a", "b")})
	putDeployment(t, node, "idle", "shop")
	now := stored(t, node, []byte("deployments/idle"))
	if got := inEtcd(t, client, node, "deployments/idle"); got != string(now) || user(got) != user(string(ours)) {
		t.Errorf("what was changed is %s, and in etcd %s", now, got)
	}
	sameState(t, node, open(t, cfg, "fresh"))
}

// user is the line of a stored document that is its user's.
func user(document string) string {
	_, line, _ := strings.Cut(document, "\n")
	return line
}
