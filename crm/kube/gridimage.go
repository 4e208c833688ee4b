package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The CRM writes its current data grid image into the data grid's Deployment with every change of a unit, and rolling
// the class back to an earlier revision could not undo that. So a data grid on a volume keeps its running image until
// Restart is called, and returns to that image if the new one does not start.

const (
	// imageAnnotation on a data grid's Deployment holds an imageNote. The field manager imageManager owns that
	// annotation, and also the image until the CRM writes it again.
	imageManager, imageAnnotation = "oprc-pm-image", "oprc-pm/image"
	// imageTrialTimeout is how long a data grid with a new image may take to open its shards.
	imageTrialTimeout = 10 * time.Minute
	// pullLabel is on the helper Deployment that pre-pulls a data grid's next image. Its value is the name prefix of
	// the unit's Kubernetes objects (unit.base).
	pullLabel = "oprc-pm/pulls-for"
)

// imageNote is the state of a change of a data grid's image. Next is the image that a restart would switch to, and
// Failure is why the data grid did not start with it.
type imageNote struct {
	// Proven is the last image that is known to have worked on the volume. A pod with another image is on trial, and
	// goes back to Proven if it fails.
	Proven  string `json:"proven,omitempty"`
	Next    string `json:"next,omitempty"`
	Failure string `json:"failure,omitempty"`
}

func (d *deployment) imageNote() (note imageNote) {
	_ = json.Unmarshal([]byte(d.Metadata.Annotations[imageAnnotation]), &note) // most data grids have none
	return note
}

func (d *deployment) gridImage() string { return d.Spec.Template.Spec.grid().Image }

// images returns the current and the next images of the data grid whose pod is g. It also reports whether the pod runs
// a new image that is not proven yet.
func (d *deployment) images(g Grid) (images model.UnitImages, onTrial bool) {
	note := d.imageNote()
	images = model.UnitImages{DataGrid: g.Image, Guard: g.GuardImage}
	switch {
	case g.Image == "" || g.Claim == "":
		return images, false
	case d.Spec.Paused && d.Status.UpdatedReplicas == 0 && d.gridImage() != g.Image:
		images.Next = boundedName(d.gridImage())
	case note.Next != g.Image:
		images.Next = boundedName(note.Next)
	}
	if images.Next == note.Next {
		images.Failure = shorten(oneLine(note.Failure))
	}
	return images, note.Proven != "" && note.Proven != g.Image
}

func (n *Namespace) setImage(ctx context.Context, grid *deployment, image string, note imageNote) error {
	text, err := json.Marshal(note)
	if err != nil {
		return err
	}
	container := map[string]any{"name": gridContainer, "image": image}
	spec := map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{container}}}}
	err = n.applyWith(ctx, imageManager, grid, true, map[string]any{"annotations": map[string]any{imageAnnotation: string(text)}}, spec)
	grid.Metadata.ResourceVersion = "" // its status changes before the caller can resume it
	return err
}

// keepImage gives the next pod of a data grid the image of the pods that it replaces.
func (n *Namespace) keepImage(ctx context.Context, grid *deployment, replaced []pod) error {
	note, image := grid.imageNote(), gridOf(replaced).Image
	if image == "" || image == grid.gridImage() {
		return nil
	}
	return n.setImage(ctx, grid, image, imageNote{Proven: note.Proven, Next: grid.gridImage()})
}

// ResolveImageTrial ends the trial of a data grid's new image. It keeps the image if the caller has found the data grid
// working (hasPassed), and restores the previous image if the new one has failed. It does nothing while the outcome is
// open. After a failure it returns ErrNotYet, while the pod is replaced. obstacle is why the pod will never work, if
// the caller knows that.
func (n *Namespace) ResolveImageTrial(ctx context.Context, s *State, hasPassed bool, obstacle string) error {
	grid := s.seen.grid()
	note := grid.imageNote()
	for i := range s.gridPods {
		if c := s.gridPods[i].statusOf(gridContainer); s.gridPods[i].Metadata.Name == s.Grid.Pod && !c.Ready && !c.hasLostItsPower() {
			obstacle = cmp.Or(obstacle, c.trouble(s.Grid.Image).Message)
		}
	}
	if n.waits.lasted("image "+s.Grid.Pod) > imageTrialTimeout {
		obstacle = cmp.Or(obstacle, "it has not opened its shards within "+imageTrialTimeout.String())
	}
	switch {
	case hasPassed && note.Failure == "":
		return n.setImage(ctx, grid, grid.gridImage(), imageNote{})
	case obstacle == "" && note.Failure == "":
		return nil
	}
	note.Next, note.Failure = s.Grid.Image, cmp.Or(note.Failure, obstacle)
	if err := n.setImage(ctx, grid, note.Proven, note); err != nil {
		return err
	}
	return cmp.Or(n.replaceGridPod(ctx, grid), notYet("its data grid does not start with %s, and gets its former image back", s.Grid.Image))
}

// hasLostItsPower reports whether a container last ended because its machine went down, and not by a fault of its own.
func (c *containerStatus) hasLostItsPower() bool {
	ended := cmp.Or(c.State.Terminated, c.LastState.Terminated)
	return ended != nil && (ended.Reason == "Unknown" || ended.Reason == "ContainerStatusUnknown")
}

// PrepareRestart finds out what Restart would change, and has the data grid's machine pull a new image in advance.
// known is the image that an earlier call has returned, or "".
func (n *Namespace) PrepareRestart(ctx context.Context, id, known string) (plan model.RestartPlan, _ error) {
	if known == "" { // helm upgrade --wait returns while the old CRM still writes its old image
		if crms, err := n.crmPods(ctx); err != nil || slices.ContainsFunc(crms, func(p pod) bool { return p.Metadata.deleting() && p.mayAnswer() }) {
			return model.RestartPlan{Waits: "waiting until the former CRM has stopped"}, err
		}
	}
	u, err := n.rewritten(ctx, id, known)
	if err != nil {
		return plan, err
	}
	own, err := n.gridPods(ctx, u.base)
	if err != nil {
		return plan, err
	}
	grid, running := u.grid(), gridOf(own)
	if plan.Image = boundedName(grid.gridImage()); running.Image != "" && running.Image != plan.Image {
		plan.Due, plan.Former = true, running.Image
		isPulling, err := n.pull(ctx, u, &own[0])
		if isPulling {
			plan.Waits = "pulling " + plan.Image + " while " + plan.Former + " serves"
		}
		return plan, err
	}
	if note := grid.imageNote(); note.Next != "" && note.Next != plan.Image { // the CRM no longer asks for that
		if err := n.setImage(ctx, grid, plan.Image, imageNote{}); err != nil {
			return plan, err
		}
	}
	guard, err := n.bestGuard(ctx, nil, noteOf(grid.Metadata).Defaults.Safe)
	isDropped := grid.Spec.Template.Metadata.Annotations[droppedAnnotation] != ""
	plan.Due = guard.Image != "" && guard.Image != running.GuardImage && !isDropped
	return plan, cmp.Or(err, n.deleteDeployment(ctx, u.pullerName()))
}

// crmPods returns the CRM's pods, which it finds by a label that the platform's Helm chart sets.
func (n *Namespace) crmPods(ctx context.Context) ([]pod, error) {
	return list[pod](ctx, n, pods, "app.kubernetes.io/component", "crm")
}

func (u *unit) pullerName() string { return u.base + "-pull" }

// pull makes the node on which the given pod runs pull the data grid's next image, and reports whether the pull is
// still in progress.
func (n *Namespace) pull(ctx context.Context, u *unit, at *pod) (isPulling bool, _ error) {
	image, name := u.grid().gridImage(), u.pullerName()
	pullers, err := list[deployment](ctx, n, deployments, pullLabel, u.base)
	if err != nil {
		return false, err
	}
	if len(pullers) == 0 || (&pod{Spec: pullers[0].Spec.Template.Spec}).image("pull") != image {
		return true, n.startPull(ctx, u, at)
	}
	own, err := n.podsOfDeployment(ctx, &pullers[0])
	if err != nil {
		return false, err
	}
	// Ignore pods until the Deployment has rolled out. We can't recognize the current pod by its image, because an
	// admission policy may rewrite the image for a registry mirror.
	own = slices.DeleteFunc(own, func(p pod) bool { return p.Metadata.deleting() || !pullers[0].settled() })
	if anyReady(own) || explain(&pullers[0], own).Reason == model.ReasonContainerFails { // only a pulled image gets that far
		return false, n.deleteDeployment(ctx, name)
	}
	if why := n.helperFailure(&pullers[0], own); why != "" {
		return false, cmp.Or(n.deleteDeployment(ctx, name), invalid("the data grid keeps running as it is: %s", why))
	}
	return true, nil
}

// startPull creates a helper pod with the data grid's image and pull credentials, only so that the image is pulled. The
// pod's command does not exist in the image, so nothing runs.
func (n *Namespace) startPull(ctx context.Context, u *unit, at *pod) error {
	spec, err := n.podTemplate(ctx, gridName(u.base))
	if err != nil {
		return err
	}
	container := withResources(ourContainer("pull", u.grid().gridImage(), nil, "await", nil), u.grid().Spec.Template.Spec.gridHasResources())
	puller := map[string]any{"containers": []any{container}}
	for _, field := range []string{"imagePullSecrets", "serviceAccountName", "tolerations"} {
		if value, has := spec[field]; has {
			puller[field] = value
		}
	}
	return n.makeHelper(ctx, u.pullerName(), map[string]any{pullLabel: u.base}, u.asOwner(), beside(at, puller))
}
