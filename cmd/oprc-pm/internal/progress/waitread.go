package progress

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// This file reads the state from which a wait begins.

// fewDeployments is the number of deployments up to which two requests for each cost less than the lists of all.
const fewDeployments = 100

// look reads the current state; the stream continues from there.
func (r *rollout) look(ctx context.Context) error {
	fresh := url.Values{"min_index": {cli.UintText(r.since)}}
	r.exclude(func(string) bool { return true }) // they may be gone by now
	clear(r.groups)
	read := r.readEach
	if len(r.order) > fewDeployments {
		read = r.readAll
	}
	if err := read(ctx, fresh); err != nil {
		return err
	}
	for _, key := range slices.Clone(r.order) {
		if err := r.lookAtGroup(ctx, key, r.since); err != nil {
			return err
		}
	}
	return nil
}

// readEach reads the deployments and their units one by one.
func (r *rollout) readEach(ctx context.Context, fresh url.Values) error {
	for i, key := range r.order {
		raw, meta, err := r.c.GetRaw(ctx, client.APIPath(client.Deployments, key), fresh)
		if err != nil {
			return fmt.Errorf("wait for deployment/%s: %w", key, err)
		}
		if i == 0 {
			r.since = max(r.since, meta.Index)
		}
		var d model.Deployment
		if err := json.Unmarshal(raw, &d); err != nil {
			return fmt.Errorf("decode deployment/%s: %w", key, err)
		}
		r.note(d)
		if err := r.lookAtUnits(ctx, key, fresh); err != nil {
			return err
		}
	}
	return nil
}

// readAll picks the deployments and their units from the lists of all.
func (r *rollout) readAll(ctx context.Context, fresh url.Values) error {
	units := make(map[string][]model.UnitStatus, len(r.order))
	for _, key := range r.order {
		units[key] = nil
	}
	found, index := make(map[string]model.Deployment, len(r.order)), uint64(0)
	_, err := r.c.EachPage(ctx, client.APIPath(client.Deployments), fresh, 0, func(page client.List) error {
		index = cmp.Or(index, page.Index)
		return decodeEach(page, func(d model.Deployment) {
			if _, isAwaited := units[d.Key]; isAwaited {
				found[d.Key] = d
			}
		})
	})
	if err != nil {
		return fmt.Errorf("wait for the deployments: %w", err)
	}
	err = r.c.EachUnitChunk(ctx, "", url.Values{"min_index": {cli.UintText(index)}}, func(part client.List) error {
		return decodeEach(part, func(u model.UnitStatus) {
			if others, isAwaited := units[u.DeploymentKey]; isAwaited {
				units[u.DeploymentKey] = append(others, u)
			}
		})
	})
	if err != nil {
		return fmt.Errorf("wait for the units: %w", err)
	}
	r.since = max(r.since, index)
	for _, key := range r.order {
		d, exists := found[key]
		if !exists {
			return model.Errorf(model.CodeNotFound, "deployment/%s was deleted while it was waited for", key)
		}
		r.note(d)
		r.noteUnits(key, units[key])
	}
	return nil
}

func decodeEach[T any](list client.List, take func(T)) error {
	for _, raw := range list.Items {
		var item T
		if err := json.Unmarshal(raw, &item); err != nil {
			return fmt.Errorf("decode an item of the list: %w", err)
		}
		take(item)
	}
	return nil
}

// note takes a deployment that was just read.
func (r *rollout) note(d model.Deployment) {
	r.deployments[d.Key], r.touched = d, append(r.touched, d.Key)
	if _, looked := r.before[d.Key]; !looked {
		r.before[d.Key] = model.RolloutStatus{}
		if revisiontext.RolloutOver(d) {
			r.before[d.Key] = *d.RolloutStatus
		}
	}
}

func (r *rollout) lookAtUnits(ctx context.Context, key string, fresh url.Values) error {
	units, err := client.ListAll[model.UnitStatus](ctx, r.c, client.APIPath(client.Deployments, key, "units"), fresh)
	if err != nil {
		return fmt.Errorf("wait for deployment/%s: %w", key, err)
	}
	r.noteUnits(key, units)
	return nil
}

// noteUnits takes all units of a deployment, which were just read.
func (r *rollout) noteUnits(key string, units []model.UnitStatus) {
	r.units[key], r.touched = map[string]model.UnitStatus{}, append(r.touched, key)
	for _, u := range units {
		r.units[key][u.Cluster+"/"+u.ID] = u
		r.secrets.note(u)
	}
}
