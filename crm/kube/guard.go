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

// The guard is our sidecar in a data grid's pod, which protects the objects on the pod's volume. It consists of an init
// container and a regular container (see package guard). We add both to a data grid on a volume whenever we replace its
// pod anyway. If the pod can't start with them, we fall back to a lower guardLevel, because the class must run even
// without a guard.

const (
	prepareContainer, guardContainer = "prepare-volume", "volume-guard"
	// guardLabel marks a pod that has a guard. droppedAnnotation on a pod says why its guard was removed.
	guardLabel, droppedAnnotation = "oprc-pm/guard", "oprc-pm/guard-dropped"
	peersVariable                 = "OPRC_ZENOH_PEERS"
	// guardFallbackDelay is how long a failure must last before we fall back to a lower guardLevel. Right after a
	// change, the Deployment's status still describes the previous template.
	guardFallbackDelay = 5 * time.Second
)

// guardLevel says which of our containers the pod of a data grid has. The best level comes first.
type guardLevel int

const (
	// guardAsOwner runs the guard as the data grid's user. Only that user may set the sync flag on the data grid's
	// files, and restart its process.
	guardAsOwner guardLevel = iota
	// guardAsUsual runs the guard as the user of our image, or as the user that the cluster assigns.
	guardAsUsual
	// onlyAwait has no guard, only the init container that waits until the site's agent serves the class's WebAssembly
	// modules. onlyGrid has none of our containers.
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

// guardChoice describes which of our containers to add to a data grid's pod, and their image and settings.
type guardChoice struct {
	tunnel.GuardImage
	level guardLevel
	sync  model.VolumeSync
	// hasResources gives the guard requests and limits, which a LimitRange or a ResourceQuota may demand.
	hasResources bool
	// cause is why the pod could not start with the previous, better choice.
	cause string
}

func (s *podSpec) gridHasResources() bool { return len(s.grid().Resources.Requests) > 0 }

func (s *podSpec) guardHasResources() bool {
	guard := s.named(guardContainer)
	return guard != nil && len(guard.Resources.Requests) > 0
}

// afterRefusal returns the choice to try after Kubernetes has refused c. A LimitRange or a quota may demand resource
// requests and limits, and we have no permission to read those objects. So each guard level is also tried with requests
// and limits. That is skipped if the data grid itself has none, because such a rule would then refuse the data grid
// too.
func (c guardChoice) afterRefusal(grid *podSpec) guardChoice {
	if c.level < onlyAwait && !c.hasResources && grid.gridHasResources() {
		c.hasResources = true
		return c
	}
	c.level, c.hasResources = min(c.level+1, onlyGrid), false
	return c
}

// bestGuard returns the best choice for a data grid on the volume v; v may be nil. The choice's image is empty if the
// cluster can have no guard. At a site, the guard runs the agent's image. In other clusters it runs the image that is
// configured on the control plane's nodes, but only if withoutAgent is true: a deployment from before release 1.0 must
// not come to depend on an image that its cluster has never pulled.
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

// askAgent sends a GET request to a site's agent, and decodes the response into answer. It leaves answer unchanged if
// the cluster has no agent, or if the agent does not know the path.
func (n *Namespace) askAgent(ctx context.Context, path string, answer any) error {
	if n.site() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := n.site().DoJSON(ctx, http.MethodGet, path, nil, answer); err != nil && !errors.Is(err, tunnel.ErrUnknownPath) {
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

// applyGuard adds our containers to the pod template of a data grid. If an admission policy refuses that, it tries the
// lower guard levels.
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

// template returns the fields that we own in the pod template of a data grid, for a server-side apply.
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
	// The data grid's container is listed by name, so that it stays the first container. GOMAXPROCS=1 saves memory in
	// the guard, because Go keeps some for each processor that it may use.
	env := []any{variable("GOMAXPROCS", "1"), variable(ProbeShardEnvVar, grid.probedShard())}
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

// DowngradeGuard handles a data grid whose pod can't start with our containers (State.GuardFailure). It replaces the
// pod with one that has the next guardChoice, usually a lower guardLevel. It returns ErrNotYet meanwhile, and nil if
// there is nothing else to try.
func (n *Namespace) DowngradeGuard(ctx context.Context, s *State, v *model.UnitVolume) error {
	grid := s.seen.grid()
	template := pod{Spec: grid.Spec.Template.Spec}
	choice, err := n.bestGuard(ctx, v, true) // it has our containers already
	if err != nil || choice.Image == "" && template.Spec.guardLevel() >= onlyAwait {
		return err
	}
	waiting := notYet("its data grid can't start with our containers, and gets another pod: %s", shorten(oneLine(s.GuardFailure.Message)))
	if n.waits.lasted(fmt.Sprint("guard ", grid.Metadata.UID, grid.Metadata.Generation)) < guardFallbackDelay {
		return waiting
	}
	if err := n.deleteEndedPods(ctx, grid); err != nil {
		return err
	}
	// An interrupted call may have changed the template without replacing the pod. In that case, try that template
	// first, and don't fall back further.
	if grid.Status.UpdatedReplicas >= grid.Status.Replicas {
		lacksImage := s.GuardFailure.Reason == model.ReasonImagePullFailed
		choice.cause, choice.hasResources = s.GuardFailure.Message, template.Spec.guardHasResources()
		switch {
		case choice.Image == "", lacksImage && choice.Image == cmp.Or(template.image(prepareContainer), template.image(awaitContainer)):
			choice.level = onlyGrid
		case s.GuardFailure.Reason == model.ReasonPodsRefused:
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
