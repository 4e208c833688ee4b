package documents

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// observedDeployment holds the fields that a waiting request checks.
type observedDeployment struct {
	Generation          uint64                         `json:"generation"`
	ObservedGeneration  uint64                         `json:"observed_generation"`
	DeletionRequestedAt *time.Time                     `json:"deletion_requested_at"`
	Condition           model.DeploymentCondition      `json:"condition"`
	Status              *model.DeploymentStatusSummary `json:"status"`
	RolloutStatus       *model.RolloutStatus           `json:"rollout_status"`
}

// settled reports whether the outcome of a generation is known. A newer generation or a deletion
// settles older generations, because they will never be acted on.
func (d *observedDeployment) settled(generation uint64) bool {
	switch {
	case d.deleting(), d.Generation > generation:
		return true
	case d.ObservedGeneration < generation:
		return false
	}
	return d.failed(generation) || d.Condition == model.DeploymentRunning || d.Condition == model.DeploymentDown
}

// failed reports whether a generation is stuck. The previous revision may still be serving, so the
// deployment is not necessarily down.
func (d *observedDeployment) failed(generation uint64) bool {
	r := d.RolloutStatus
	return r != nil && r.Generation == generation && (r.Phase == model.RolloutFailed || r.Phase == model.RolloutRolledBack)
}

// deleting reports whether the deployment is marked as deleted, or gone. Its observed state is then
// useless, because it may be very old.
func (d *observedDeployment) deleting() bool { return d == nil || d.DeletionRequestedAt != nil }

// awaitDeployment checks a deployment at every change from index on, until done returns true or
// wait expires. It returns the last state seen, or nil if the deployment does not exist. If too
// many requests are already waiting, it checks only once.
func awaitDeployment(rq web.Request, key string, index uint64, wait time.Duration, done func(*observedDeployment) bool) (last *observedDeployment, ok bool, err error) {
	crowded, leave := rq.AcquireWaitSlot()
	defer leave()
	ctx, cancel := context.WithTimeout(rq.Node.Closing, wait)
	defer cancel()
	for {
		last, ok, err = awaitFrom(ctx, rq, key, index, last, !crowded, done)
		var compacted *storage.CompactedError
		switch {
		case errors.As(err, &compacted):
			// The watcher fell behind the retained history. Read again and continue from there.
		case err != nil && ctx.Err() != nil:
			return last, false, nil
		default:
			return last, ok, err
		}
	}
}

func awaitFrom(ctx context.Context, rq web.Request, key string, index uint64, last *observedDeployment, wait bool, done func(*observedDeployment) bool) (*observedDeployment, bool, error) {
	info, err := rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
		doc, err := rq.Node.VisibleTo(r, web.CallerOf(rq.Ctx)).Get(storage.DeploymentKey(key))
		if err != nil {
			return err
		}
		last, err = observe(key, doc)
		return err
	})
	if err != nil {
		return last, false, err
	}
	if done(last) || !wait {
		return last, done(last), nil
	}
	watcher, err := rq.OpenWatcher(ctx, info.Index, storage.KindDeployment)
	if err != nil {
		return last, false, err
	}
	defer watcher.Close()
	for {
		events, _, err := watcher.Next(ctx)
		if err != nil {
			return last, false, err
		}
		for _, event := range events {
			if event.Key != key {
				continue
			}
			if last, err = observe(key, event.Document); err != nil {
				return last, false, err
			}
			if done(last) {
				return last, true, nil
			}
		}
	}
}

// observe decodes the fields that awaitDeployment needs. It returns nil if there is no document.
func observe(key string, doc []byte) (*observedDeployment, error) {
	if doc == nil {
		return nil, nil
	}
	var d observedDeployment
	if err := json.Unmarshal(doc, &d); err != nil {
		return nil, fmt.Errorf("decode deployment %q: %w", key, err)
	}
	return &d, nil
}

// awaitNoUnits watches a deployment's units from index on, until none is left in a cluster or wait
// expires.
func awaitNoUnits(rq web.Request, key, cluster string, index uint64, wait time.Duration) (gone bool, err error) {
	crowded, leave := rq.AcquireWaitSlot()
	defer leave()
	ctx, cancel := context.WithTimeout(rq.Node.Closing, wait)
	defer cancel()
	for {
		info, err := rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			units, err := storage.DecodeUnits(rq.Node.VisibleTo(r, web.CallerOf(rq.Ctx)), key)
			gone = !slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Cluster == cluster })
			return err
		})
		if err == nil && !gone && !crowded {
			index, err = awaitChangeOf(ctx, rq, key, info.Index)
		}
		var compacted *storage.CompactedError
		switch {
		case errors.As(err, &compacted):
			// The watcher fell behind the retained history. Read again.
		case err != nil && ctx.Err() != nil:
			return false, nil
		case err != nil, gone, crowded:
			return gone, err
		}
	}
}

// awaitChangeOf returns once a unit of a deployment, or the deployment, has
// changed after since.
func awaitChangeOf(ctx context.Context, rq web.Request, key string, since uint64) (uint64, error) {
	watcher, err := rq.OpenWatcher(ctx, since, storage.KindUnit, storage.KindDeployment)
	if err != nil {
		return since, err
	}
	defer watcher.Close()
	for {
		events, index, err := watcher.Next(ctx)
		if err != nil {
			return since, err
		}
		for _, event := range events {
			if owner, _, _ := strings.Cut(event.Key, "/"); owner == key {
				return index, nil
			}
		}
	}
}
