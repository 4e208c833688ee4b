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
	// Found: its ClassRuntime exists.
	Found bool
	// Missing: the ClassRuntime exists, but some objects that the CRM created for it are gone.
	// Restore has them recreated.
	Missing bool
	// Held: its data grid has not started; see Begin.
	Held bool
	// Protected: the settings of Protect are in place.
	Protected bool
	// Current: all pods of its functions have the given content and are ready.
	Current bool
	// Carried: the pods have that content or are being updated to it. Differs: not even the
	// resource has it, although it could be changed in place.
	Carried, Differs bool
	// Ready: some pod of each function and of the data grid is ready, whatever its
	// content.
	Ready bool
	// OldPods: a stopping pod of other content may still answer calls.
	OldPods bool
	// Images are those of its data grid's pod. OnTrial: that pod has a new image; see EndTrial.
	Images  model.UnitImages
	OnTrial bool
	// GuardFails says why its data grid can't start, if our containers may be the cause; see FallBack.
	GuardFails Trouble
	// RefusesCPULimit: a quota or a LimitRange refuses the pod of its data grid for that limit; see DropCPULimit.
	RefusesCPULimit bool
	// Modules: its data grid runs WebAssembly modules; see VerifyModules.
	// Cached: it gets all of them from an agent.
	Modules, Cached bool
	// Knative: a function is a Service of Knative, which Watch does not follow.
	Knative bool
	// ShardType is the shard type in its ClassRuntime.
	ShardType string
	// Generation is that of its ClassRuntime.
	Generation int64
	// SecretsDue: SyncSecrets has work to do.
	SecretsDue bool
	// Trouble explains why something cannot start. It is empty if nothing is wrong.
	Trouble
	// Grid is the unit's data grid, and Note is the note attached to it.
	Grid Grid
	Note Note
	// seen is what Look has read, or nil if the unit is gone or being deleted. The steps that start a unit use it:
	// their writes fail if an object has changed since. softened means that all functions have their probes.
	seen     *unit
	softened bool
	// gridPods are the pods from which Look has picked Grid.
	gridPods []pod
}

var errBeingDeleted = notYet("the unit is being deleted")

// Grid is the pod of a unit's data grid. A different pod, or a higher restart count, means that it
// restarted and lost the objects in its memory.
type Grid struct {
	// Pod is its name; empty when there is none.
	Pod string
	// Started is when its container started, or zero if it is not running.
	Started  time.Time
	Restarts int
	Ready    bool
	// Claim is the claim that the pod mounts, or "".
	Claim string
	Guard GuardState
	// Image is that of the data grid. GuardImage is empty without a guard.
	Image, GuardImage string
	// CPULimit is that of its container, or "".
	CPULimit model.Quantity
	// OutOfMemory says that the pod's last process has passed its limit, or is empty. Kubernetes starts the next one at once.
	OutOfMemory string
}

// Process identifies the process of a data grid, or returns "" if none runs.
func (g Grid) Process() string {
	if g.Pod == "" || g.Started.IsZero() {
		return ""
	}
	return fmt.Sprintf("%s/%d", g.Pod, g.Restarts)
}

// Look returns the state of a unit that should run the given functions.
func (n *Namespace) Look(ctx context.Context, id string, functions []model.FunctionDeploymentSpec) (State, error) {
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
	s := State{Found: true, Ready: true, Protected: true, Current: true, Carried: true, Generation: u.runtime.Metadata.Generation, seen: u}
	if !sameGrid(u.runtime.Spec.Functions, functions) {
		// This change is not possible in place. Report on the existing functions instead.
		s.Current, s.Carried, functions = false, false, u.runtime.Spec.Functions
	}
	inPlace, differs := s.Carried, !sameFunctions(u.runtime.Spec.Functions, functions)
	for i, f := range functions {
		differs = differs || u.function(i) != nil && !u.function(i).hasSecretsOf(f)
		if module(f) == "" {
			u.lookAtFunction(&s, i, f, all)
		} else {
			s.Modules, s.Cached = u.wantsGrid(), (s.Cached || !s.Modules) && cachedModule.MatchString(module(f))
		}
	}
	s.softened = s.Protected
	if u.wantsGrid() {
		u.lookAtGrid(&s, podsOf(all, gridName(u.base)))
	}
	s.Differs = inPlace && differs && !s.Carried && !s.Missing && u.runtime.Status.ObservedGeneration == u.runtime.Metadata.Generation
	return s
}

func (u *unit) lookAtFunction(s *State, i int, f model.FunctionDeploymentSpec, all []pod) {
	total := len(u.runtime.Spec.Functions)
	if service := u.service(i); service != nil {
		s.Knative = true
		s.Carried = s.Carried && service.current(f)
		s.Current = s.Current && s.Carried
		s.Ready = s.Ready && service.Status.LatestReady != ""
		s.blame(service.trouble(), f.FunctionKey, total > 1)
		return
	}
	own := podsOf(all, functionName(u.base, i, total))
	s.Ready = s.Ready && anyReady(own)
	d := u.function(i)
	if d == nil || u.bare(i) {
		s.Missing, s.Protected, s.Current, s.Carried = u.made(), false, false, false
		s.SecretsDue = s.SecretsDue || d != nil
		return
	}
	c := d.Spec.Template.Spec.function()
	s.Protected = s.Protected && c.ReadinessProbe != nil // not every Kubernetes keeps the preStop hook
	s.Carried = s.Carried && u.carries(d, f)
	s.Current = s.Current && s.Carried && !d.pausedForSecrets() && d.settled() && d.Status.AvailableReplicas == d.Spec.Replicas
	s.SecretsDue = s.SecretsDue || d.pausedForSecrets() && u.carries(d, f)
	s.OldPods = s.OldPods || slices.ContainsFunc(own, func(p pod) bool {
		old := p.Spec.function()
		return p.Metadata.deleting() && p.mayAnswer() && (!old.runs(f) || old.hasOthers(f.Config) || !p.Spec.secrets().equal(secretsOf(f)))
	})
	own = wanting(own, f)
	s.blame(secretTrouble(own, u.namespace), f.FunctionKey, total > 1)
	s.blame(explain(d, own), f.FunctionKey, total > 1)
}

func (u *unit) lookAtGrid(s *State, own []pod) {
	s.Grid, s.gridPods = gridOf(own), own
	s.Ready = s.Ready && anyReady(own)
	grid := u.grid()
	if grid == nil {
		s.Missing, s.Protected = u.made(), false
		return
	}
	s.Images, s.OnTrial = grid.images(s.Grid)
	s.Note, s.ShardType = noteOf(grid.Metadata), boundedName(u.runtime.Spec.Grid.ShardType)
	if grid.waits() && len(own) == 0 {
		s.Held, s.Protected = true, false
		return
	}
	s.Protected = s.Protected && grid.Spec.Paused
	s.Missing = s.Missing || (grid.mayWaitForEver() || grid.Spec.Replicas == 0) && len(own) == 0
	s.GuardFails, s.RefusesCPULimit = guardTrouble(grid, own), len(own) == 0 && grid.isRefusedForCPU()
	s.blame(explain(grid, own), "", true)
}

// made reports whether the CRM has created the unit. Until then nothing counts as missing.
func (u *unit) made() bool { return u.runtime.Status.Phase != "" }

// mayWaitForEver reports whether a data grid is paused without a pod. If it has no ReplicaSet, it
// will never get a pod.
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

// mayAnswer reports whether a pod can still answer calls. A stopping pod can, because the data grid
// keeps its connection to it.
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
