package agent

import (
	"context"
	"net"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// proofInterval leaves half of a site's connections to its running agent.
const proofInterval = 10 * time.Second

// Prove returns true once an agent with these settings could connect, or false when ctx ends. It changes no file, and
// the running agent keeps its tunnel. Modules may be nil.
func Prove(ctx context.Context, cfg Config) bool {
	a := &agent{Config: cfg, trust: openTrust(cfg.Dir, cfg.Authorities, cfg.Logger)}
	for more := true; more; more = wait.For(ctx, proofInterval) {
		_, err := a.Kubernetes.Survey(ctx)
		if err == nil {
			err = a.report(ctx, "")
		}
		if err == nil {
			a.Logger.Info("this image could connect to the control plane")
			return true
		}
		a.Logger.Warn("cannot connect to the control plane, will retry", "server", a.server(), "err", err)
		a.turn.Add(1)
		a.trust.doubtTime(err)
	}
	return false
}

// AnswerProbes accepts and closes connections, until ctx ends.
func AnswerProbes(ctx context.Context, l net.Listener) {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		_ = conn.Close() // it has carried nothing
	}
}
