package kube

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// This file has the control plane's part of an agent's upgrade, and agentwatcher.go has the part that runs at the site.
// DESIGN.md lists the steps.

const (
	// attemptAnnotation on the agent's Deployment holds the state of an upgrade, as the JSON of an attempt.
	attemptAnnotation = "oprc-pm/upgrade"
	// healthyFor is how long a new agent must have run before its upgrade is confirmed. trialConnectTimeout is how long
	// the new image may take to connect in its trial beside the old agent; it allows several tries on a slow link.
	healthyFor, trialConnectTimeout = time.Minute, 90 * time.Second
	// trialValidFor is how long the trial of a new image stays valid. If an upgrade is interrupted and resumed after
	// that, the trial is repeated, because a token or a certificate authority may have changed since.
	trialValidFor = 5 * time.Minute
	shownLogLines = 5
)

// attempt is all that is stored about an upgrade. Watcher pods (agentwatcher.go) that run other versions of oprc-pm
// read and write it, so fields may only be added.
type attempt struct {
	State model.AgentUpgradeState `json:"state"`
	// Watcher is the name of the Deployment of the pod that watches this upgrade, and rolls it back if needed. Each
	// attempt has its own.
	Watcher string `json:"watcher"`
	Image   string `json:"image"`
	Former  string `json:"former"`
	// Guard is the image for guards (the sidecars in the data grids' pods) that the agent reported at tunnel.GuardPath
	// before the upgrade.
	Guard   tunnel.GuardImage `json:"guard"`
	Failure string            `json:"failure,omitempty"`
	Log     []string          `json:"log,omitempty"`
}

// attempt returns the upgrade that is stored on an agent's Deployment. It returns the zero value if there is none, or
// if a person has set another image since.
func (d *deployment) attempt() (a attempt) {
	err := json.Unmarshal([]byte(d.Metadata.Annotations[attemptAnnotation]), &a)
	expected := a.Former
	if a.State == model.AgentUpgradeSwitched {
		expected = a.Image
	}
	if err != nil || d.agentContainer().Image != expected {
		return attempt{}
	}
	return a
}

func (d *deployment) agentContainer() *container { return &d.Spec.Template.Spec.Containers[0] }

// UpgradeAgent takes the next step of upgrading a site's agent to an image, and returns the upgrade's state.
// ErrConflict means that the step must be repeated.
func (n *Namespace) UpgradeAgent(ctx context.Context, image string, dryRun bool) (model.AgentUpgrade, error) {
	// List the watchers before reading the attempt. A watcher is created only after its attempt is stored, so a listed
	// watcher that the attempt does not name is obsolete.
	watchers, err := list[deployment](ctx, n, deployments, nameLabel, watcherApp)
	if err != nil {
		return model.AgentUpgrade{}, err
	}
	agent, err := n.agentDeployment(ctx)
	if err != nil {
		return model.AgentUpgrade{}, err
	}
	u := agentUpgrade{n: n, agent: agent, attempt: agent.attempt()}
	result := model.AgentUpgrade{State: model.AgentUpgradeDone}
	switch {
	case u.State == "" && len(watchers) == 0 && agent.agentContainer().Image == image:
	case dryRun:
		result.State = model.AgentUpgradeDue
	default:
		result, err = u.step(ctx, image, watchers)
	}
	result.Image, result.LacksPriority = image, agent.Spec.Template.Spec.PriorityClassName == ""
	result.Former = boundedName(cmp.Or(u.Former, agent.agentContainer().Image))
	return result, err
}

func (n *Namespace) agentDeployment(ctx context.Context) (*deployment, error) {
	agents, err := list[deployment](ctx, n, deployments, nameLabel, agentApp)
	if agent := oldestAgent(agents); agent != nil || err != nil {
		return agent, err
	}
	return nil, invalid("its agent has no Deployment in namespace %s; upgrade it where it runs", n.name)
}

// agentUpgrade holds the agent's Deployment and the stored attempt, as one step of an upgrade has read them.
type agentUpgrade struct {
	attempt
	n     *Namespace
	agent *deployment
}

func (u *agentUpgrade) step(ctx context.Context, image string, watchers []deployment) (model.AgentUpgrade, error) {
	var watcher *deployment
	for i := range watchers {
		if watchers[i].Metadata.Name == u.Watcher {
			watcher = &watchers[i]
		} else if err := u.n.deleteDeployment(ctx, watchers[i].Metadata.Name); err != nil {
			return model.AgentUpgrade{}, err
		}
	}
	switch {
	case u.State == model.AgentUpgradeFailed:
		return u.fail(ctx, u.Failure, u.Log)
	case u.State == model.AgentUpgradeSwitched && u.Image != image:
		return u.waitsFor("an earlier upgrade to %s is not confirmed; the site goes back within %v", u.Image, confirmationTimeout), nil
	case u.State == model.AgentUpgradeSwitched:
		return u.confirm(ctx)
	case u.agent.agentContainer().Image == image:
		return model.AgentUpgrade{State: model.AgentUpgradeDone}, u.end(ctx)
	case u.Image != image:
		return u.begin(ctx, image)
	case watcher == nil:
		return u.waitsFor(pullsText, image), u.applyWatcher(ctx, false)
	}
	return u.awaitTrial(ctx, watcher)
}

const pullsText = "pulling and trying %s beside the old agent"

func (u *agentUpgrade) waitsFor(format string, args ...any) model.AgentUpgrade {
	return model.AgentUpgrade{State: u.State, Message: shorten(oneLine(fmt.Sprintf(format, args...)))}
}

func (u *agentUpgrade) begin(ctx context.Context, image string) (model.AgentUpgrade, error) {
	u.attempt = attempt{
		State: model.AgentUpgradeProving, Watcher: watcherApp + "-" + strings.ToLower(rand.Text()[:8]), Image: image, Former: u.agent.agentContainer().Image,
	}
	if err := u.n.askAgent(ctx, tunnel.GuardPath, &u.Guard); err != nil {
		return model.AgentUpgrade{}, err
	}
	return u.waitsFor(pullsText, image), u.store(ctx, u.Former)
}

// awaitTrial switches the agent to the new image once the watcher's pod is ready. That pod runs the new image on trial,
// and becomes ready when the image has connected to the control plane.
func (u *agentUpgrade) awaitTrial(ctx context.Context, watcher *deployment) (model.AgentUpgrade, error) {
	own, err := u.n.podsOfDeployment(ctx, watcher)
	if err != nil {
		return model.AgentUpgrade{}, err
	}
	var uptime time.Duration
	if len(own) > 0 {
		uptime = u.n.uptime(&own[0], candidateContainer)
	}
	switch why := u.n.helperFailure(watcher, own); {
	case uptime > trialValidFor:
		return u.begin(ctx, u.Image)
	case anyReady(own):
		if err := u.n.deleteEndedPods(ctx, u.agent); err != nil {
			return model.AgentUpgrade{}, err
		}
		u.State = model.AgentUpgradeSwitched
		return u.waitsFor("the new image has passed, and replaces the agent"), u.store(ctx, u.Image)
	case why != "", uptime > trialConnectTimeout:
		return u.fail(ctx, "the agent was not changed: "+cmp.Or(why, "the new image starts, but does not connect"), u.n.endOfLog(ctx, own, candidateContainer))
	case explain(watcher, own).Reason == model.ReasonPodsRefused: // a LimitRange may ask for requests, and the agent may not read it
		return u.waitsFor(pullsText, u.Image), u.applyWatcher(ctx, true)
	}
	return u.waitsFor(pullsText, u.Image), nil
}

// confirm completes the upgrade once the new agent has run for healthyFor. Its pod is then the only agent pod, so these
// requests also prove that its tunnel works.
func (u *agentUpgrade) confirm(ctx context.Context) (model.AgentUpgrade, error) {
	own, err := u.n.podsOfDeployment(ctx, u.agent)
	switch name := u.agent.agentContainer().Name; {
	case err != nil:
		return model.AgentUpgrade{}, err
	case len(own) != 1 || own[0].Metadata.deleting() || !u.agent.settled():
		return u.waitsFor("the old agent is stopping"), nil
	case u.n.uptime(&own[0], name) < healthyFor:
		return u.waitsFor("the new agent has connected, and must run for a minute"), nil
	}
	crm, err := u.n.site().DialContext(ctx, "", "")
	if err != nil {
		return u.waitsFor("%v", err), nil
	}
	_ = crm.Close() // it has carried nothing
	return model.AgentUpgrade{State: model.AgentUpgradeDone}, u.end(ctx)
}

func (u *agentUpgrade) fail(ctx context.Context, why string, log []string) (model.AgentUpgrade, error) {
	return model.AgentUpgrade{State: model.AgentUpgradeFailed, Message: why, Log: log}, u.end(ctx)
}

// end removes the attempt's annotation from the agent's Deployment, and then deletes the watcher's Deployment.
func (u *agentUpgrade) end(ctx context.Context) error {
	if u.State == "" {
		return nil
	}
	if err := u.patch(ctx, nil, u.agent.agentContainer().Image); err != nil {
		return err
	}
	_ = u.n.deleteDeployment(ctx, u.Watcher) // the outcome must be told; the next step or the watcher itself deletes it
	return nil
}

func (u *agentUpgrade) store(ctx context.Context, image string) error {
	text, err := json.Marshal(u.attempt)
	if err != nil {
		return err
	}
	return u.patch(ctx, new(string(text)), image)
}

// patch writes the annotation and the image together, and only if the Deployment has not changed since it was read. So
// if a confirmation races with a rollback, only one of them succeeds.
func (u *agentUpgrade) patch(ctx context.Context, annotation *string, image string) error {
	container := map[string]any{"name": u.agent.agentContainer().Name, "image": image}
	body, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": u.agent.Metadata.ResourceVersion, "annotations": map[string]any{attemptAnnotation: annotation}},
		"spec":     map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{container}}}},
	})
	if err != nil {
		return err
	}
	var written versioned
	request := u.n.about(u.n.requests.Patch(types.StrategicMergePatchType), deployments).Name(u.agent.Metadata.Name).Param("fieldManager", manager).Body(body)
	return u.n.failed("patch", deployments, send(ctx, request, false, &written, &written.Kind))
}

func (d *deployment) selector() string { return labels.Set(d.Spec.Selector.MatchLabels).String() }

// podsOfDeployment returns the pods of a Deployment. It leaves out pods that have ended, and terminating pods on a
// machine that no longer answers.
func (n *Namespace) podsOfDeployment(ctx context.Context, d *deployment) ([]pod, error) {
	own, err := selected[pod](ctx, n, pods, d.selector())
	return slices.DeleteFunc(own, func(p pod) bool { return p.Metadata.deleting() && p.onLostMachine() }), err
}

// uptime returns how long a container has run, by the site's clock.
func (n *Namespace) uptime(p *pod, container string) time.Duration {
	running := p.statusOf(container).State.Running
	if running == nil {
		return 0
	}
	return (time.Since(running.StartedAt) + n.clockAhead()).Abs()
}

// endOfLog returns the last log lines of a container in the first of the pods, or nil if they can't be read.
func (n *Namespace) endOfLog(ctx context.Context, own []pod, container string) (texts []string) {
	if len(own) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	lines, _, _ := n.Log(ctx, LogRequest{LogSource: LogSource{Pod: own[0].Metadata.Name, Container: container}, Tail: shownLogLines})
	for _, line := range lines[max(0, len(lines)-shownLogLines):] {
		texts = append(texts, fmt.Sprintf("%.400s", line.Text))
	}
	return texts
}
