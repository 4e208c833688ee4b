package agent

import (
	"context"
	"net"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// connectCheckInterval is the time between two attempts of WaitUntilConnectable. A node limits how often a site may
// connect. These attempts use half of that rate, which leaves the other half to the agent that is already running at
// the site.
const connectCheckInterval = 10 * time.Second

// WaitUntilConnectable returns true once an agent with these settings could connect, or false when ctx ends. It changes
// no file and opens no tunnel, so an agent that is already running at the site stays connected. cfg.ModuleListener may
// be nil.
func WaitUntilConnectable(ctx context.Context, cfg Config) bool {
	a := &agent{Config: cfg, trust: openTrust(cfg.Dir, cfg.Authorities, cfg.Logger)}
	for more := true; more; more = wait.For(ctx, connectCheckInterval) {
		_, err := a.Kubernetes.Summarize(ctx)
		if err == nil {
			err = a.report(ctx, "")
		}
		if err == nil {
			a.Logger.Info("this image could connect to the control plane")
			return true
		}
		a.Logger.Warn("cannot connect to the control plane, will retry", "server", a.server(), "err", err)
		a.serverIndex.Add(1)
		a.trust.discardWrongTime(err)
	}
	return false
}

// AnswerProbes makes TCP probes succeed: it accepts and closes connections until ctx ends.
func AnswerProbes(ctx context.Context, l net.Listener) {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		_ = conn.Close() // it has carried nothing
	}
}
