package plans

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// everywhereMark is the JSON text that the document of each deployment with placement.everywhere contains. Searching
// for it is much cheaper than decoding the document.
var everywhereMark = []byte(`"everywhere":true`)

// EffectsOf predicts the effects of storing a cluster: which deployments come to it or leave it, and whether a freeze
// (a period without rollouts) begins or ends. It reads no other cluster, because one command may write a thousand of
// them. So it does not predict effects that depend on other clusters or on load: affinity, a full cluster, and where a
// deployment without placement.everywhere moves.
func EffectsOf(r storage.Reader, after model.Cluster) (model.ClusterEffects, error) {
	var effects model.ClusterEffects
	before, err := web.StoredDocuments{Reader: r}.GetCluster(context.Background(), after.Name)
	if model.CodeOf(err) == model.CodeNotFound {
		before, err = model.Cluster{Name: after.Name, Cordoned: true}, nil // it has admitted nothing
	}
	if err != nil {
		return effects, err
	}
	after.InheritProtection(&before)
	was, is := model.WindowOf(before.Window).IsFrozen(), model.WindowOf(after.Window).IsFrozen()
	effects.BeginsFreeze, effects.EndsFreeze = is && !was, was && !is
	effects.Comes, effects.Leaves, err = movesOf(r, &before, &after)
	return effects, err
}

// movesOf returns the deployments that come to a cluster when its document changes from before to after, and the
// deployments that leave it.
func movesOf(r storage.Reader, before, after *model.Cluster) (comes []string, leaves []model.Departure, _ error) {
	isReselected := !maps.Equal(before.Labels, after.Labels) || !slices.Equal(before.Environments, after.Environments)
	admitsSame := isOpen(before) == isOpen(after) && before.IsProtected() == after.IsProtected()
	if !isReselected && before.Draining == after.Draining && admitsSame {
		return nil, nil, nil
	}
	hasUnit := map[string]bool{}
	err := storage.UnitsOnCluster(r, after.Name, func(deployment, _ string) (bool, error) {
		hasUnit[deployment] = true
		return true, nil
	})
	if err != nil {
		return nil, nil, err
	}
	err = storage.ListDeployments(r, storage.DeploymentQuery{}, "", func(key string, document []byte) (bool, error) {
		if mayMove := isReselected && hasUnit[key] || bytes.Contains(document, everywhereMark); !mayMove {
			return true, nil
		}
		d, err := placementOf(key, document)
		if err != nil {
			return false, fmt.Errorf("read deployment %q: %w", key, err)
		}
		switch {
		case d.DeletionRequestedAt != nil || d.IsWithdrawn():
		case hasUnit[key] && mayStay(&d, before):
			if !mayStay(&d, after) {
				leaves = append(leaves, d.Departure())
			}
		case attracts(after, &d) && !attracts(before, &d):
			comes = append(comes, key)
		}
		return true, nil
	})
	return comes, leaves, err
}

// placementOf decodes only the fields of a deployment that say where it may run. It skips the status, which may list a
// thousand clusters.
func placementOf(key string, document []byte) (model.Deployment, error) {
	var d struct {
		DeletionRequestedAt *time.Time            `json:"deletion_requested_at"`
		PlacedOn            []model.PlacedCluster `json:"placed_on"`
		VolumeClaim         string                `json:"volume_claim"`
		TargetEnvs          []string              `json:"target_envs"`
		AvailableEnvs       []string              `json:"available_envs"`
		Protected           *bool                 `json:"protected"`
		Placement           *model.Placement      `json:"placement"`
		Rollout             *model.Rollout        `json:"rollout"`
	}
	err := storage.DecodeFields(document, &d)
	return model.Deployment{
		DeploymentObserved: model.DeploymentObserved{DeletionRequestedAt: d.DeletionRequestedAt, PlacedOn: d.PlacedOn, VolumeClaim: d.VolumeClaim},
		Key:                key, TargetEnvs: d.TargetEnvs, AvailableEnvs: d.AvailableEnvs, Placement: d.Placement, Rollout: d.Rollout, Protected: d.Protected,
	}, err
}

// isOpen reports whether a cluster takes new units.
func isOpen(c *model.Cluster) bool {
	return !c.Cordoned && !c.Draining && (c.Capacity == nil || *c.Capacity > 0)
}

// attracts reports whether a deployment with placement.everywhere would get a new unit in a cluster.
func attracts(c *model.Cluster, d *model.Deployment) bool {
	return d.Everywhere() && isOpen(c) && mayStay(d, c)
}

// mayStay reports whether a deployment's unit may stay in a cluster.
func mayStay(d *model.Deployment, c *model.Cluster) bool {
	isAmong := func(envs []string) bool {
		return len(envs) == 0 || slices.ContainsFunc(envs, func(env string) bool { return env == c.Name || slices.Contains(c.Environments, env) })
	}
	switch {
	case !plan.FitsLabels(d.Placement, c.Labels), c.IsProtected() && !d.IsProtected():
		return false
	case d.Everywhere():
		return !c.Draining && isAmong(d.TargetEnvs) && isAmong(d.AvailableEnvs)
	case len(d.TargetEnvs) > 0:
		isStandIn := slices.ContainsFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == c.Name && p.For != "" })
		return isStandIn || isAmong(d.TargetEnvs)
	}
	return isAmong(d.AvailableEnvs)
}

// RecordFreeze records an event if a write has begun or ended a cluster's freeze, during which no rollout reaches it.
// The command that stores the cluster can't add the event itself, because the effect of an existing command in the
// replicated log must never change.
func RecordFreeze(rq web.Request, cluster string, effects model.ClusterEffects, written storage.Result) {
	event := model.Event{Type: model.EventNormal, Kind: model.EventAboutCluster, Name: cluster, Cluster: cluster}
	switch {
	case written.Duplicate || written.Outcome == storage.Unchanged:
		return
	case effects.BeginsFreeze:
		event.Reason, event.Message = model.EventFrozen, "the cluster is frozen: it gets no release until it has a window again"
	case effects.EndsFreeze:
		event.Reason, event.Message = model.EventThawed, "the cluster is not frozen any more: releases reach it again"
	default:
		return
	}
	if !rq.RecordEvent(event) {
		rq.Warn("the window is stored, but the event about the freeze may be missing")
	}
}
