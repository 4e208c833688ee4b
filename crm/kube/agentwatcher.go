package kube

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A watcher is a pod that runs beside an agent during its upgrade. If the upgrade is not confirmed in time, the watcher
// restores the previous image. It needs only the site's own Kubernetes for that.

const (
	watcherApp = "oprc-pm-upgrade"
	// candidateContainer runs the new image, and becomes ready once that image has connected to the control plane.
	// formerContainer runs the previous image. Each of the two containers also runs WatchUpgrade, if its image supports
	// that.
	candidateContainer, formerContainer = "candidate", "former"
	// confirmationTimeout is how long the watcher waits for an upgrade to be confirmed before it rolls back. The time
	// starts over when the watcher restarts, because a site's clock may be too wrong for a stored deadline.
	confirmationTimeout = 10 * time.Minute
	watcherInterval     = 5 * time.Second
)

// applyWatcher creates the watcher's Deployment from a copy of the agent's pod, so that the watcher has the same
// service account, files and network. The watcher gets either the agent's priority or, with withRequests, the agent's
// resource requests. With both, it could preempt the pod of a class.
func (u *agentUpgrade) applyWatcher(ctx context.Context, withRequests bool) error {
	own, err := u.n.podsOfDeployment(ctx, u.agent)
	if err != nil {
		return err
	}
	spec, err := u.n.podTemplate(ctx, u.agent.Metadata.Name)
	if err != nil {
		return err
	}
	agent := itemNamed(spec["containers"], u.agent.agentContainer().Name)
	if agent == nil || len(own) != 1 {
		return invalid("the agent's Deployment has %s, and needs exactly one", model.Counted(len(own), "pod"))
	}
	copyOf := func(name, image, verb string) map[string]any {
		c := maps.Clone(agent)
		for _, field := range []string{"ports", "livenessProbe", "readinessProbe", "startupProbe"} {
			delete(c, field)
		}
		c["name"], c["image"], c["command"] = name, image, []any{"oprc-pm", "agent", "upgrade", verb, u.Watcher}
		if !withRequests {
			c["resources"] = map[string]any{"requests": map[string]any{"cpu": "0", "memory": "0"}, "limits": u.agent.agentContainer().Resources.Limits}
		}
		c["imagePullPolicy"] = "IfNotPresent"
		return c
	}
	proof, former := copyOf(candidateContainer, u.Image, "prove"), copyOf(formerContainer, u.Former, "watch")
	proof["readinessProbe"] = map[string]any{"tcpSocket": map[string]any{"port": CandidateReadyPort}, "periodSeconds": 2}
	if !u.Guard.WatchesUpgrades { // it waits for ever, so the kubelet keeps its image
		former["command"], former["args"] = []any{"oprc-pm", "agent", "await"}, []any{"http://127.0.0.1:1"}
	}
	if withRequests {
		delete(spec, "priorityClassName")
	}
	spec["containers"] = []any{proof, former}
	owner := map[string]any{"apiVersion": "apps/v1", "kind": "Deployment", "name": u.agent.Metadata.Name, "uid": u.agent.Metadata.UID}
	return u.n.makeHelper(ctx, u.Watcher, map[string]any{nameLabel: watcherApp, releaseLabel: u.Watcher}, owner, beside(&own[0], spec))
}

// CandidateReadyPort is the port of the readiness probe for a new agent image on trial. The image listens there once it
// has connected to the control plane.
const CandidateReadyPort = 17481

// WatchUpgrade is the main loop of the watcher pod whose Deployment has the given name. It rolls the agent back if the
// upgrade is not confirmed in time. It returns when it has deleted that Deployment, or when ctx ends.
func (n *Namespace) WatchUpgrade(ctx context.Context, name string, logger *slog.Logger) {
	w := watcher{n: n, name: name}
	for wait.For(ctx, watcherInterval) {
		isOver, err := w.checkUpgrade(ctx)
		if err != nil {
			logger.Warn("cannot watch the agent's upgrade, will retry", "err", err)
		} else if isOver {
			return
		}
	}
}

type watcher struct {
	n    *Namespace
	name string
	// switchedAt is when this process first saw the new image on the agent.
	switchedAt time.Time
}

func (w *watcher) checkUpgrade(ctx context.Context) (isOver bool, _ error) {
	agent, err := w.n.agentDeployment(ctx)
	if err != nil {
		return false, err
	}
	u := agentUpgrade{n: w.n, agent: agent, attempt: agent.attempt()}
	switch {
	case u.Watcher != w.name:
		return true, w.n.deleteDeployment(ctx, w.name)
	case u.State == model.AgentUpgradeProving:
		return false, nil
	case w.switchedAt.IsZero():
		w.switchedAt = time.Now()
	}
	// The rollback below must happen even if these two requests fail.
	own, err := w.n.podsOfDeployment(ctx, agent)
	err = cmp.Or(err, w.n.deleteEndedPods(ctx, agent))
	name := agent.agentContainer().Name
	switch {
	case u.State == model.AgentUpgradeSwitched && time.Since(w.switchedAt) >= confirmationTimeout:
		why := cmp.Or(explain(agent, own).Message, "it did not connect, or the command or the uplink had ended")
		u.State, u.Log = model.AgentUpgradeFailed, w.n.endOfLog(ctx, own, name)
		u.Failure = fmt.Sprintf("the site went back to %s, because %s was not confirmed: %s", u.Former, u.Image, shorten(oneLine(why)))
		return false, u.store(ctx, u.Former)
	case u.State == model.AgentUpgradeFailed && agent.settled():
		return true, w.n.deleteDeployment(ctx, w.name) // it would keep the agent's volume from another machine
	}
	return false, err
}
