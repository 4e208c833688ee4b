package runtimes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// rounds holds what a Reporter remembers between its rounds during one term as the leader.
type rounds struct {
	*Reporter
	term uint64
	// states holds the states that the control plane has written, by key; nil means that they must
	// be read first.
	states map[string]state
}

// change is a state to be written.
type change struct {
	unit inventory.UnitRef
	now  state
}

// once checks all units and writes the states that changed enough.
func (r *rounds) once(ctx context.Context) error {
	if r.states == nil {
		if err := r.load(ctx); err != nil {
			return err
		}
	}
	at := r.deps.Now().UTC()
	changes, present := r.compare(at)
	var gone []string
	for key := range r.states {
		if !present[key] {
			gone = append(gone, key)
		}
	}
	slices.Sort(gone)
	for part := range slices.Chunk(changes, r.cfg.BatchSize) {
		if err := r.write(ctx, part, nil, at); err != nil {
			return err
		}
	}
	for part := range slices.Chunk(gone, r.cfg.BatchSize) {
		if err := r.write(ctx, nil, part, at); err != nil {
			return err
		}
	}
	return nil
}

// load reads the states that earlier leaders have written.
func (r *rounds) load(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	states := map[string]state{}
	_, err := r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		clear(states)
		return storage.ListRuntimeStates(reader, "", func(key string, document []byte) (bool, error) {
			s, err := model.ParseRuntimeState(document)
			if err == nil && s.Cluster != "" {
				known := state{cluster: s.Cluster, status: s.Status, health: s.Health, metrics: s.Metrics}
				if s.LastUpdated != nil {
					known.at = *s.LastUpdated
				}
				states[key] = known
			}
			return true, err
		})
	})
	if err != nil {
		return fmt.Errorf("read runtime states: %w", err)
	}
	r.states = states
	return nil
}

// compare returns the states that changed enough to be written, and the keys of all units.
func (r *rounds) compare(at time.Time) (changes []change, present map[string]bool) {
	present = make(map[string]bool, len(r.states))
	for _, view := range r.deps.Inventory.Clusters() {
		lost, heard := r.cfg.lost(view, at), r.reports(view.Spec.Name)
		for _, unit := range r.deps.Inventory.UnitsOn(view.Spec.Name) {
			if present[unit.Unit] {
				continue // adopted units may have the same id in two clusters
			}
			present[unit.Unit] = true
			var before *state
			if known, there := r.states[unit.Unit]; there {
				before = &known
			}
			var told *report
			if is, there := heard[unit.Unit]; there {
				told = &is
			} else if is, there := heard[unit.CRMID]; there {
				told = &is
			}
			if now := computeState(unit, lost, told, before); r.cfg.isWorthWriting(before, now, at) {
				changes = append(changes, change{unit, now})
			}
		}
	}
	return changes, present
}

// write stores states and removes the states of deleted units.
func (r *rounds) write(ctx context.Context, changes []change, gone []string, at time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	command := storage.RecordRuntimeStates{Remove: gone}
	for _, c := range changes {
		class := r.deps.Inventory.ClassOf(c.unit.Deployment)
		if class == "" {
			continue // the deployment was just deleted
		}
		report, err := storage.NewRuntimeReport(model.RuntimeState{
			RuntimeObserved: model.RuntimeObserved{Cluster: c.unit.Cluster},
			Key:             c.unit.Unit, ClassKey: class, DeploymentID: c.unit.Deployment,
			Status: c.now.status, Health: c.now.health, Metrics: c.now.metrics, LastUpdated: &at,
		})
		if err != nil {
			return err
		}
		command.Put = append(command.Put, report)
	}
	if len(command.Put)+len(command.Remove) == 0 {
		return nil
	}
	if _, err := r.deps.Store.Apply(ctx, storage.Request{LeaderTerm: r.term, Command: command}); err != nil {
		r.states = nil // the write may or may not have succeeded
		return fmt.Errorf("write runtime states: %w", err)
	}
	r.written.Add(len(command.Put))
	for _, c := range changes {
		c.now.at = at
		r.states[c.unit.Unit] = c.now
	}
	for _, key := range gone {
		delete(r.states, key)
	}
	return nil
}
