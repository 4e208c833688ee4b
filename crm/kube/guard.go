package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// A data grid on a volume gets the two containers of package guard whenever we replace its pod anyway. If the pod can't
// start with them, it gets less, because the class must serve.

const (
	prepareContainer, guardContainer = "prepare-volume", "volume-guard"
	// guardLabel is on a pod with a guard. droppedAnnotation on a pod says why it has none.
	guardLabel, droppedAnnotation = "oprc-pm/guard", "oprc-pm/guard-dropped"
	peersVariable                 = "OPRC_ZENOH_PEERS"
	// patienceForGuard outlasts the moment in which a status still describes the previous template.
	patienceForGuard = 5 * time.Second
)

// guardLevel says which of our containers the pod of a data grid has. The best level comes first.
type guardLevel int

const (
	// guardAsOwner runs as the data grid's user, who alone may mark its files and restart it.
	guardAsOwner guardLevel = iota
	// guardAsUsual runs as the user of our image, or as the one that the cluster assigns.
	guardAsUsual
	// onlyAwait has no guard, but waits for its modules. onlyGrid has none of our containers.
	onlyAwait
	onlyGrid
)

func (s *podSpec) guardLevel() guardLevel {
	switch guard := s.named(guardContainer); {
	case guard != nil && guard.SecurityContext.RunAsUser != nil:
		return guardAsOwner
	case guard != nil:
		return guardAsUsual
	case s.named(awaitContainer) != nil:
		return onlyAwait
	}
	return onlyGrid
}

// guardChoice describes our containers in one pod.
type guardChoice struct {
	tunnel.GuardImage
	level guardLevel
	sync  model.VolumeSync
	// hasResources gives the guard requests and limits, which a LimitRange or a ResourceQuota may demand.
	hasResources bool
	// cause is why the level above has failed.
	cause string
}

func (s *podSpec) gridHasResources() bool { return len(s.grid().Resources.Requests) > 0 }

func (s *podSpec) guardHasResources() bool {
	guard := s.named(guardContainer)
	return guard != nil && len(guard.Resources.Requests) > 0
}

// afterRefusal returns the choice to try next. The agent may not read the rules of its namespace, so each guard is tried
// with resources too, unless the data grid has none and would be refused as well.
func (c guardChoice) afterRefusal(grid *podSpec) guardChoice {
	if c.level < onlyAwait && !c.hasResources && grid.gridHasResources() {
		c.hasResources = true
		return c
	}
	c.level, c.hasResources = min(c.level+1, onlyGrid), false
	return c
}

// bestGuard returns the best choice for a volume, which may be nil. Its image is empty if the cluster can have no guard.
// A site has its agent's image. Elsewhere the nodes name one, which counts only with withoutAgent: a deployment from before
// release 1.0 must not come to depend on an image that its cluster has never pulled.
func (n *Namespace) bestGuard(ctx context.Context, v *model.UnitVolume, withoutAgent bool) (guardChoice, error) {
	choice := guardChoice{sync: v.Sync()}
	if withoutAgent && n.site() == nil && n.guardImage != nil {
		choice.Image = n.guardImage()
	}
	if err := n.askAgent(ctx, tunnel.GuardPath, &choice.GuardImage); err != nil || choice.Image == "" {
		return choice, err
	}
	isOpenShift, err := n.runsOpenShift(ctx)
	if isOpenShift { // it assigns one user to all containers, and refuses any other
		choice.level = guardAsUsual
	}
	return choice, err
}

// askAgent leaves the answer empty if the cluster has no agent, or one that does not know the path.
func (n *Namespace) askAgent(ctx context.Context, path string, answer any) error {
	if n.site() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := n.site().Ask(ctx, http.MethodGet, path, nil, answer); err != nil && !errors.Is(err, tunnel.ErrUnknownPath) {
		return &Error{Kind: ErrTemporary, Message: "the site's agent has not answered", Err: err}
	}
	return nil
}

// addGuard gives a data grid on a volume the best guard. Call it only if its pod is about to be replaced.
func (n *Namespace) addGuard(ctx context.Context, grid *deployment, v *model.UnitVolume, defaults model.DeploymentDefaults) error {
	if grid.Spec.Template.Spec.claim() == "" {
		return nil
	}
	choice, err := n.bestGuard(ctx, v, defaults.Safe)
	if err != nil || choice.Image == "" {
		return err
	}
	choice.hasResources = grid.Spec.Template.Spec.guardHasResources()
	return n.applyGuard(ctx, grid, choice)
}

// applyGuard changes the template of a data grid. If a policy refuses that, it tries the lower levels.
func (n *Namespace) applyGuard(ctx context.Context, grid *deployment, choice guardChoice) error {
	for ; ; choice = choice.afterRefusal(&grid.Spec.Template.Spec) {
		err := n.apply(ctx, containersManager, grid, true, map[string]any{"template": choice.template(&grid.Spec.Template.Spec)})
		if !errors.Is(err, ErrInvalid) || choice.level == onlyGrid {
			grid.Metadata.ResourceVersion = "" // its status changes before the caller can resume it
			return err
		}
		choice.cause = err.Error()
	}
}

// template returns our fields of the template of a data grid's pod.
func (c guardChoice) template(grid *podSpec) map[string]any {
	modules := slices.DeleteFunc((&pod{Spec: *grid}).moduleURLs(), func(url string) bool { return !cachedModule.MatchString(url) })
	if c.level >= onlyAwait {
		template := map[string]any{"metadata": map[string]any{"annotations": map[string]any{droppedAnnotation: shorten(oneLine(c.cause))}}}
		if c.level == onlyAwait && len(modules) > 0 {
			template["spec"] = awaitingPod(c.GuardImage, modules, grid.gridHasResources())
		}
		return template
	}
	var user *int64
	if c.level == guardAsOwner { // the platform's image runs as root
		user = cmp.Or(grid.grid().SecurityContext.RunAsUser, grid.SecurityContext.RunAsUser, new(int64(0)))
	}
	container := func(name, verb string, env []any, urls ...string) map[string]any {
		fields := ourContainer(name, c.Image, user, "guard", append([]string{verb, string(c.sync), model.VolumeMount}, urls...))
		fields["volumeMounts"] = []any{map[string]any{"name": "data", "mountPath": model.VolumeMount}}
		fields["env"] = env
		return withResources(fields, c.hasResources)
	}
	variable := func(name, value string) any { return map[string]any{"name": name, "value": value} }
	peers, _ := grid.grid().variable(peersVariable)
	spec := podWithInit(c.GuardImage, container(prepareContainer, "prepare", []any{variable(peersVariable, peers)}, modules...))
	// The data grid is named so that it stays first. Go keeps memory for each processor that it may use.
	env := []any{variable("GOMAXPROCS", "1"), variable(ProbeVariable, grid.probedShard())}
	spec["containers"] = []any{map[string]any{"name": gridContainer}, container(guardContainer, "watch", env)}
	spec["shareProcessNamespace"] = true
	return map[string]any{"metadata": map[string]any{"labels": map[string]any{guardLabel: "true"}}, "spec": spec}
}

// guardTrouble returns why a data grid has no running pod, if our containers may be the cause.
func guardTrouble(grid *deployment, own []pod) Trouble {
	isGuarded := grid.Spec.Template.Spec.guardLevel() < onlyAwait
	if t := explain(grid, nil); t.Reason == model.ReasonPodsRefused && len(own) == 0 && isGuarded && !stopsAnyPod(t.Message) {
		return t
	}
	for i := range own {
		switch name, t := own[i].initTrouble(); {
		case own[i].Metadata.deleting(), stopsAnyPod(t.Message):
		case name == prepareContainer, name == awaitContainer && t.Reason == model.ReasonImagePullFailed:
			return t
		}
	}
	return Trouble{}
}

// FallBack replaces the pod of a data grid whose State has GuardFails by one that asks for less. It returns ErrNotYet
// meanwhile, and nil if there is nothing else to try.
func (n *Namespace) FallBack(ctx context.Context, s *State, v *model.UnitVolume) error {
	grid := s.seen.grid()
	template := pod{Spec: grid.Spec.Template.Spec}
	choice, err := n.bestGuard(ctx, v, true) // it has our containers already
	if err != nil || choice.Image == "" && template.Spec.guardLevel() >= onlyAwait {
		return err
	}
	waiting := notYet("its data grid can't start with our containers, and gets another pod: %s", shorten(oneLine(s.GuardFails.Message)))
	if n.waits.lasted(fmt.Sprint("guard ", grid.Metadata.UID, grid.Metadata.Generation)) < patienceForGuard {
		return waiting
	}
	if err := n.deleteEndedPods(ctx, grid); err != nil {
		return err
	}
	// An interrupted attempt may have changed the template already. Then that one is tried first.
	if grid.Status.UpdatedReplicas >= grid.Status.Replicas {
		lacksImage := s.GuardFails.Reason == model.ReasonImagePullFailed
		choice.cause, choice.hasResources = s.GuardFails.Message, template.Spec.guardHasResources()
		switch {
		case choice.Image == "", lacksImage && choice.Image == cmp.Or(template.image(prepareContainer), template.image(awaitContainer)):
			choice.level = onlyGrid
		case s.GuardFails.Reason == model.ReasonPodsRefused:
			choice.level = template.Spec.guardLevel()
			choice = choice.afterRefusal(&template.Spec)
		case !lacksImage:
			choice.level = min(template.Spec.guardLevel()+1, onlyGrid)
		default: // the image was that of an earlier agent
		}
		if err := n.applyGuard(ctx, grid, choice); err != nil {
			return err
		}
	}
	if err := n.keepImage(ctx, grid, s.gridPods); err != nil {
		return err
	}
	return cmp.Or(n.apply(ctx, manager, grid, true, map[string]any{}), waiting)
}
