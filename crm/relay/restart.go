package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// RestartFunctions asks the units' clusters to replace the pods of the units' functions. A cluster that fails does not
// stop the others; the result names it.
func (r *Relay) RestartFunctions(ctx context.Context, units []model.UnitStatus) (model.FunctionRestart, error) {
	return r.askRestarters(ctx, units, crm.Pods.RestartFunctions)
}

// FunctionsRestarted returns the progress of the last restart of the units' functions.
func (r *Relay) FunctionsRestarted(ctx context.Context, units []model.UnitStatus) (model.FunctionRestart, error) {
	return r.askRestarters(ctx, units, crm.Pods.FunctionsRestarted)
}

// askRestarters calls question for each unit, and combines the restart states by cluster. A cluster has two units while
// one replaces the other; the state of the slower unit then counts.
func (r *Relay) askRestarters(ctx context.Context, units []model.UnitStatus,
	question func(crm.Pods, context.Context, string) (model.ClusterRestart, error),
) (model.FunctionRestart, error) {
	byCluster := map[string][]model.UnitStatus{}
	for _, u := range units {
		byCluster[u.Cluster] = append(byCluster[u.Cluster], u)
	}
	outcomes, err := askAll(ctx, r, slices.Sorted(maps.Keys(byCluster)), func(ctx context.Context, cluster string, client crm.Client) (model.ClusterRestart, error) {
		able := crm.AccessOf(client).Pods
		var slowest model.ClusterRestart
		for _, u := range byCluster[cluster] {
			var one model.ClusterRestart
			var err error
			switch {
			case u.Phase == model.UnitDeleting: // it needs no new pods, but its old ones may still run
				one = model.ClusterRestart{State: model.RestartUnderWay, Message: "unit " + u.ID + " is being deleted"}
			case able == nil:
				one = model.ClusterRestart{State: model.RestartFailed, Message: toAPIError(cluster, r.whyNoPods(cluster)).Error()}
			default:
				if one, err = question(able, ctx, cmp.Or(u.CRMID, u.ID)); err != nil {
					one = failedRestart(cluster, err)
				}
			}
			if one.OldPods || behind(one.State, slowest.State) {
				slowest = one
			}
		}
		return slowest, nil
	})
	var all model.FunctionRestart
	for _, o := range outcomes {
		if o.err != nil {
			o.value = failedRestart(o.cluster, o.err)
		}
		o.value.Cluster = o.cluster
		all.Clusters = append(all.Clusters, o.value)
		if behind(o.value.State, all.State) {
			all.State = o.value.State
		}
	}
	return all, err
}

func failedRestart(cluster string, err error) model.ClusterRestart {
	return model.ClusterRestart{State: model.RestartFailed, Message: Failure(cluster, err).Message}
}

// behind reports whether state a is further from completion than state b. It is true for every state a if b is empty.
func behind(a, b model.RestartState) bool {
	order := []model.RestartState{model.RestartNoPods, model.RestartDone, model.RestartUnderWay, model.RestartFailed}
	return slices.Index(order, a) > slices.Index(order, b)
}
