package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// State is the observed state of a unit.
type State struct {
	// Found means that the unit's ClassRuntime (the CRM's custom resource for it) exists.
	Found bool
	// PartsMissing means that the ClassRuntime exists, but some objects that the CRM created for it are gone.
	// RecreateMissing repairs that.
	PartsMissing bool
	// GridNotStarted means that the data grid's Deployment is still paused from PrepareGrid, and waits for StartGrid.
	GridNotStarted bool
	// Protected means that Protect has been applied: the data grid's Deployment is paused, and the functions have
	// readiness probes.
	Protected bool
	// UpToDate means that all pods of the unit's functions have the desired spec, and are ready.
	UpToDate bool
	// SpecApplied means that the functions' pods have the desired spec, or are being updated to it. NeedsChange means
	// that the desired spec has not been written to the unit yet, and that Change can do so in place.
	SpecApplied, NeedsChange bool
	// Ready means that each function and the data grid have at least one ready pod, even if its spec is outdated.
	Ready bool
	// OldPods means that a terminating pod with an outdated spec may still answer calls.
	OldPods bool
	// Images are the images of the data grid's pod. ImageOnTrial means that the pod runs a new image that is not proven
	// to work yet; see ResolveImageTrial.
	Images       model.UnitImages
	ImageOnTrial bool
	// GuardFailure says why the data grid can't start, if the containers that we added to its pod, such as the guard
	// sidecar, may be the cause; see DowngradeGuard.
	GuardFailure Trouble
	// CPULimitRefused means that a quota or a LimitRange refuses the data grid's pod because of its CPU limit; see
	// DropCPULimit.
	CPULimitRefused bool
	// HasModules means that the data grid runs WebAssembly modules; see VerifyModules. ModulesCached means that it gets
	// all of them from an agent's cache.
	HasModules, ModulesCached bool
	// Knative means that a function runs as a Knative Service. Watch does not report changes of those.
	Knative bool
	// ShardType is the shard type in the unit's ClassRuntime.
	ShardType string
	// Generation is the metadata.generation of the unit's ClassRuntime.
	Generation int64
	// NeedsSecretSync means that SyncSecrets must be called, to resume or recreate the Deployment of a function with
	// secrets.
	NeedsSecretSync bool
	// Trouble explains why something cannot start. It is empty if nothing is wrong.
	Trouble
	// Grid is the pod of the unit's data grid. Note is the description of the unit that we store as an annotation on
	// the data grid's Deployment.
	Grid Grid
	Note Note
	// seen holds the objects that ObserveUnit has read, or nil if the unit is gone or being deleted. The steps that
	// start a unit use it, and their writes fail if an object has changed since. softened means that all functions have
	// their readiness probes.
	seen     *unit
	softened bool
	// gridPods are the data grid's pods, from which ObserveUnit has picked Grid.
	gridPods []pod
}

var errBeingDeleted = notYet("the unit is being deleted")

// Grid is the pod of a unit's data grid. A different pod, or a higher restart count, means that it
// restarted and lost the objects in its memory.
type Grid struct {
	// Pod is the pod's name, or empty if the data grid has no pod.
	Pod string
	// Started is when the data grid's container started, or zero if it is not running.
	Started  time.Time
	Restarts int
	Ready    bool
	// Claim is the PersistentVolumeClaim that the pod mounts, or "".
	Claim string
	Guard GuardState
	// Image is the image of the data grid's container. GuardImage is the image of the guard (our sidecar that protects
	// the volume), or empty if the pod has no guard.
	Image, GuardImage string
	// CPULimit is the CPU limit of the data grid's container, or "".
	CPULimit model.Quantity
	// OutOfMemory is a message for users if the data grid's last process was killed for exceeding its memory limit, and
	// otherwise empty. Kubernetes restarts the container at once.
	OutOfMemory string
}

// Process identifies the process of a data grid, or returns "" if none runs.
func (g Grid) Process() string {
	if g.Pod == "" || g.Started.IsZero() {
		return ""
	}
	return fmt.Sprintf("%s/%d", g.Pod, g.Restarts)
}

// ObserveUnit reads a unit's objects and pods, and returns its state. functions is the desired spec that it compares
// them with.
func (n *Namespace) ObserveUnit(ctx context.Context, id string, functions []model.FunctionDeploymentSpec) (State, error) {
	u, err := n.unit(ctx, id)
	if errors.Is(err, ErrNotFound) {
		return State{}, nil
	}
	if err != nil {
		return State{}, err
	}
	all, err := list[pod](ctx, n, pods, ownerLabel, u.runtime.Metadata.Name)
	if err != nil {
		return State{}, err
	}
	if u.runtime.Metadata.deleting() {
		own := podsOf(all, gridName(u.base))
		return State{Found: true, Trouble: troubled(model.ReasonTerminating, "the unit is being deleted"), Grid: gridOf(own), gridPods: own}, nil
	}
	n.noteEviction(ctx, all)
	return u.state(u.asWritten(functions), all), nil
}

func (u *unit) state(functions []model.FunctionDeploymentSpec, all []pod) State {
	s := State{Found: true, Ready: true, Protected: true, UpToDate: true, SpecApplied: true, Generation: u.runtime.Metadata.Generation, seen: u}
	if !sameGrid(u.runtime.Spec.Functions, functions) {
		// The desired functions can't be reached by a change in place, because they need another data grid. Report the
		// state of the existing functions instead.
		s.UpToDate, s.SpecApplied, functions = false, false, u.runtime.Spec.Functions
	}
	inPlace, differs := s.SpecApplied, !sameFunctions(u.runtime.Spec.Functions, functions)
	for i, f := range functions {
		differs = differs || u.function(i) != nil && !u.function(i).hasSecretsOf(f)
		if module(f) == "" {
			u.observeFunction(&s, i, f, all)
		} else {
			s.HasModules, s.ModulesCached = u.wantsGrid(), (s.ModulesCached || !s.HasModules) && cachedModule.MatchString(module(f))
		}
	}
	s.softened = s.Protected
	if u.wantsGrid() {
		u.observeGrid(&s, podsOf(all, gridName(u.base)))
	}
	s.NeedsChange = inPlace && differs && !s.SpecApplied && !s.PartsMissing && u.runtime.Status.ObservedGeneration == u.runtime.Metadata.Generation
	return s
}

func (u *unit) observeFunction(s *State, i int, f model.FunctionDeploymentSpec, all []pod) {
	total := len(u.runtime.Spec.Functions)
	if service := u.service(i); service != nil {
		s.Knative = true
		s.SpecApplied = s.SpecApplied && service.current(f)
		s.UpToDate = s.UpToDate && s.SpecApplied
		s.Ready = s.Ready && service.Status.LatestReady != ""
		s.blame(service.trouble(), f.FunctionKey, total > 1)
		return
	}
	own := podsOf(all, functionName(u.base, i, total))
	s.Ready = s.Ready && anyReady(own)
	d := u.function(i)
	if d == nil || u.lostItsSecrets(i) {
		s.PartsMissing, s.Protected, s.UpToDate, s.SpecApplied = u.made(), false, false, false
		s.NeedsSecretSync = s.NeedsSecretSync || d != nil
		return
	}
	c := d.Spec.Template.Spec.function()
	s.Protected = s.Protected && c.ReadinessProbe != nil // not every Kubernetes keeps the preStop hook
	s.SpecApplied = s.SpecApplied && u.carries(d, f)
	s.UpToDate = s.UpToDate && s.SpecApplied && !d.pausedForSecrets() && d.settled() && d.Status.AvailableReplicas == d.Spec.Replicas
	s.NeedsSecretSync = s.NeedsSecretSync || d.pausedForSecrets() && u.carries(d, f)
	s.OldPods = s.OldPods || slices.ContainsFunc(own, func(p pod) bool {
		old := p.Spec.function()
		return p.Metadata.deleting() && p.mayAnswer() && (!old.runs(f) || old.hasOthers(f.Config) || !p.Spec.secrets().equal(secretsOf(f)))
	})
	own = podsMatching(own, f)
	s.blame(secretTrouble(own, u.namespace), f.FunctionKey, total > 1)
	s.blame(explain(d, own), f.FunctionKey, total > 1)
}

func (u *unit) observeGrid(s *State, own []pod) {
	s.Grid, s.gridPods = gridOf(own), own
	s.Ready = s.Ready && anyReady(own)
	grid := u.grid()
	if grid == nil {
		s.PartsMissing, s.Protected = u.made(), false
		return
	}
	s.Images, s.ImageOnTrial = grid.images(s.Grid)
	s.Note, s.ShardType = noteOf(grid.Metadata), boundedName(u.runtime.Spec.Grid.ShardType)
	if grid.waits() && len(own) == 0 {
		s.GridNotStarted, s.Protected = true, false
		return
	}
	s.Protected = s.Protected && grid.Spec.Paused
	s.PartsMissing = s.PartsMissing || (grid.mayWaitForEver() || grid.Spec.Replicas == 0) && len(own) == 0
	s.GuardFailure, s.CPULimitRefused = guardTrouble(grid, own), len(own) == 0 && grid.isRefusedForCPU()
	s.blame(explain(grid, own), "", true)
}

// made reports whether the CRM has created the unit. Until then nothing counts as missing.
func (u *unit) made() bool { return u.runtime.Status.Phase != "" }

// mayWaitForEver reports whether a data grid's Deployment is paused and has no pod. Unless it already has a ReplicaSet,
// it will never get a pod.
func (d *deployment) mayWaitForEver() bool {
	return d.Spec.Paused && d.Spec.Replicas > 0 && d.Status.Replicas == 0
}

func podsOf(all []pod, app string) []pod {
	var own []pod
	for i := range all {
		if all[i].Metadata.Labels["app"] == app {
			own = append(own, all[i])
		}
	}
	return own
}

// mayAnswer reports whether a pod can still answer calls. A function's terminating pod can, because the data grid keeps
// its connection to that pod.
func (p *pod) mayAnswer() bool {
	return !p.onLostMachine() && slices.ContainsFunc(p.Status.ContainerStatuses, func(c containerStatus) bool { return c.State.Running != nil })
}

func anyReady(pods []pod) bool {
	for i := range pods {
		if pods[i].ready() {
			return true
		}
	}
	return false
}

// gridOf picks the serving pod: the oldest ready one, or else the oldest that is not terminating.
func gridOf(pods []pod) Grid {
	var best *pod
	for i := range pods {
		p := &pods[i]
		switch {
		case p.Metadata.deleting():
		case best == nil, p.ready() && !best.ready(),
			p.ready() == best.ready() && p.Metadata.CreationTimestamp.Before(best.Metadata.CreationTimestamp):
			best = p
		}
	}
	if best == nil {
		return Grid{}
	}
	c := best.statusOf(gridContainer)
	g := Grid{Pod: boundedName(best.Metadata.Name), Ready: best.ready(), Claim: boundedName(best.Spec.claim()), Restarts: c.RestartCount, Guard: best.guardState()}
	g.Image, g.GuardImage = boundedName(best.image(gridContainer)), boundedName(best.image(guardContainer))
	g.CPULimit = best.Spec.gridCPULimit()
	if advice := best.exceededMemory(); advice != "" {
		g.OutOfMemory = "its data grid ran out of memory, and has restarted; " + advice
	}
	if c.State.Running != nil {
		g.Started = c.State.Running.StartedAt
	}
	return g
}
