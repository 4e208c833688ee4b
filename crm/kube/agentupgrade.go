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

// This file has the control plane's side of an agent's upgrade, and agentwatcher.go the site's. DESIGN.md has the steps.

const (
	// attemptAnnotation holds an attempt on the agent's Deployment.
	attemptAnnotation = "oprc-pm/upgrade"
	// healthyFor is how long a new agent must have run. patienceForProof allows it several tries on a slow link.
	healthyFor, patienceForProof = time.Minute, 90 * time.Second
	// proofLasts limits the proof of an interrupted run, because a token or an authority may have changed since.
	proofLasts    = 5 * time.Minute
	shownLogLines = 5
)

// attempt is all that is stored about an upgrade. The watchers of other releases read and write it, so only add to it.
type attempt struct {
	State model.AgentUpgradeState `json:"state"`
	// Watcher names the watcher's Deployment. Each attempt has its own.
	Watcher string `json:"watcher"`
	Image   string `json:"image"`
	Former  string `json:"former"`
	// Guard is what the former agent has answered at tunnel.GuardPath.
	Guard   tunnel.GuardImage `json:"guard"`
	Failure string            `json:"failure,omitempty"`
	Log     []string          `json:"log,omitempty"`
}

// attempt returns the upgrade of an agent. It returns the zero value if there is none, or if a person has set another
// image since.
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

// UpgradeAgent takes the next step toward an image. ErrConflict means that the step must be repeated.
func (n *Namespace) UpgradeAgent(ctx context.Context, image string, dryRun bool) (model.AgentUpgrade, error) {
	// A watcher is created after its attempt. So if we read it first, and no attempt names it, none ever will.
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

// agentUpgrade is what one step has read.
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
		return u.waitsFor("an earlier upgrade to %s is not confirmed; the site goes back within %v", u.Image, patienceForConfirmation), nil
	case u.State == model.AgentUpgradeSwitched:
		return u.confirm(ctx)
	case u.agent.agentContainer().Image == image:
		return model.AgentUpgrade{State: model.AgentUpgradeDone}, u.end(ctx)
	case u.Image != image:
		return u.begin(ctx, image)
	case watcher == nil:
		return u.waitsFor(pullsText, image), u.applyWatcher(ctx, false)
	}
	return u.awaitProof(ctx, watcher)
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

// awaitProof switches the agent once the watcher's pod is ready.
func (u *agentUpgrade) awaitProof(ctx context.Context, watcher *deployment) (model.AgentUpgrade, error) {
	own, err := u.n.podsOfDeployment(ctx, watcher)
	if err != nil {
		return model.AgentUpgrade{}, err
	}
	var uptime time.Duration
	if len(own) > 0 {
		uptime = u.n.uptime(&own[0], proofContainer)
	}
	switch why := u.n.helperFailure(watcher, own); {
	case uptime > proofLasts:
		return u.begin(ctx, u.Image)
	case anyReady(own):
		if err := u.n.deleteEndedPods(ctx, u.agent); err != nil {
			return model.AgentUpgrade{}, err
		}
		u.State = model.AgentUpgradeSwitched
		return u.waitsFor("the new image has passed, and replaces the agent"), u.store(ctx, u.Image)
	case why != "", uptime > patienceForProof:
		return u.fail(ctx, "the agent was not changed: "+cmp.Or(why, "the new image starts, but does not connect"), u.n.endOfLog(ctx, own, proofContainer))
	case explain(watcher, own).Reason == model.ReasonPodsRefused: // a LimitRange may ask for requests, and the agent may not read it
		return u.waitsFor(pullsText, u.Image), u.applyWatcher(ctx, true)
	}
	return u.waitsFor(pullsText, u.Image), nil
}

// confirm ends the upgrade once the new agent has worked for a while. Its pod is the only one, so these requests
// go through its tunnel.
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

// end removes the attempt, and then its watcher.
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

// patch writes the annotation and the image together, and only if the Deployment is as it was read. So of a
// confirmation and a return, only one succeeds.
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

// podsOfDeployment leaves out the pods that have ended, and those on a lost machine.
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

// endOfLog returns the last lines of a container in the first pod, if they can be read.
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
