package kube

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// RestartFunctions has Kubernetes replace the pods of a unit's functions, each as soon as its successor is ready. It
// leaves the ClassRuntime (the CRM's custom resource) alone, so the CRM rewrites nothing and the data grid keeps
// running. If one function can't be restarted, the others still are.
func (n *Namespace) RestartFunctions(ctx context.Context, id string) (model.ClusterRestart, error) {
	u, err := n.created(ctx, id)
	if err != nil {
		return model.ClusterRestart{}, err
	}
	restart := model.ClusterRestart{State: model.RestartNoPods}
	for i, f := range u.runtime.Spec.Functions {
		if module(f) == "" {
			restart.State = model.RestartUnderWay
			err = cmp.Or(err, n.restartFunction(ctx, u, i))
		}
	}
	return restart, err
}

func (n *Namespace) restartFunction(ctx context.Context, u *unit, i int) error {
	d, err := u.rolling(i)
	if err != nil {
		return err
	}
	if ports := d.Spec.Template.Spec.function().Ports; len(ports) > 0 {
		if err := n.addProbeAndPreStop(ctx, d, ports[0].ContainerPort); err != nil {
			return err
		}
	}
	if c := d.Spec.Template.Spec.function(); !model.MeansLatest(c.Image) {
		if err := n.pullOnlyIfAbsent(ctx, d, c); err != nil {
			return err
		}
	}
	return n.markRestart(ctx, d)
}

// FunctionsRestarted reports the progress of the last restart of a unit's functions. A terminating pod still counts as
// an old pod, because it still answers calls.
func (n *Namespace) FunctionsRestarted(ctx context.Context, id string) (model.ClusterRestart, error) {
	u, err := n.created(ctx, id)
	if err != nil {
		return model.ClusterRestart{}, err
	}
	all, err := list[pod](ctx, n, pods, ownerLabel, u.runtime.Metadata.Name)
	if err != nil {
		return model.ClusterRestart{}, err
	}
	// Report a function that can't start in preference to the progress of another function.
	var obstacle, progress Trouble
	state, several, old := model.RestartNoPods, len(u.runtime.Spec.Functions) > 1, false
	for i, f := range u.runtime.Spec.Functions {
		if module(f) != "" {
			continue
		}
		d, err := u.rolling(i)
		if err != nil {
			return model.ClusterRestart{}, err
		}
		state = model.RestartDone
		own := slices.DeleteFunc(podsOf(all, d.Metadata.Name), func(p pod) bool { return p.Metadata.deleting() && p.onLostMachine() })
		earlier := func(p pod) bool {
			return p.Metadata.Annotations[restartedAt] != d.Spec.Template.Metadata.Annotations[restartedAt]
		}
		fresh := slices.DeleteFunc(slices.Clone(own), func(p pod) bool { return p.Metadata.deleting() || earlier(p) })
		old = old || slices.ContainsFunc(own, earlier)
		switch {
		case !d.settled() || d.Status.AvailableReplicas < d.Spec.Replicas:
			obstacle.blame(secretTrouble(fresh, u.namespace), f.FunctionKey, several)
			obstacle.blame(explain(d, fresh), f.FunctionKey, several)
			progress.blame(Trouble{Message: "new pods are starting"}, f.FunctionKey, several)
		case len(fresh) < len(own):
			progress.blame(Trouble{Message: "old pods are stopping"}, f.FunctionKey, several)
		}
	}
	if reason := cmp.Or(obstacle.Message, progress.Message); reason != "" {
		return model.ClusterRestart{State: model.RestartUnderWay, OldPods: old, Message: reason}, nil
	}
	return model.ClusterRestart{State: state}, nil
}

// created reads a unit in order to change it, as changeable does. It is for a unit that the control plane has a record
// of, so if the unit does not exist in the cluster, it returns ErrNotYet instead of ErrNotFound.
func (n *Namespace) created(ctx context.Context, id string) (*unit, error) {
	u, err := n.changeable(ctx, id)
	if errors.Is(err, ErrNotFound) {
		return nil, notYet("the unit has not been created yet; try again when it runs")
	}
	return u, err
}

// rolling returns the Deployment of the function at index i. It returns an error if a change of the template would not
// replace the pods: the function runs on Knative, or its Deployment is missing or paused.
func (u *unit) rolling(i int) (*deployment, error) {
	d, key := u.function(i), u.runtime.Spec.Functions[i].FunctionKey
	switch {
	case u.service(i) != nil:
		return nil, invalid("function %s is a Knative service, and only Deployments can be restarted; to get new pods, change a value in its config", key)
	case d == nil, u.lostItsSecrets(i):
		return nil, notYet("function %s has no Deployment now; try again when the unit runs", key)
	case d.Spec.Paused:
		return nil, notYet("the Deployment %s is paused; try again when its change is over, or resume it if you paused it", d.Metadata.Name)
	}
	return d, nil
}
