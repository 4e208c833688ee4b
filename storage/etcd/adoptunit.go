package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// adoptUnits adopts units of deployments that are already ours: units that the legacy package
// manager has created since, or that an earlier release recorded.
func (s *Store) adoptUnits(ctx context.Context, term uint64) error {
	legacy, mappings := s.left()
	tree := s.current.Load().tree
	units, refused, err := findUnits(tree, mappings)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(refused)) {
		s.refuseMapping(key, mappings[key].id, refused[key])
	}
	var errs []error
	for _, deployment := range slices.Sorted(maps.Keys(units)) {
		if _, waits := legacy[storage.DeploymentPrefix+deployment]; waits {
			continue // they are adopted together with its document
		}
		err := s.adoptUnitsOf(ctx, term, deployment, units[deployment])
		if errors.Is(err, errNoDocument) {
			for cluster, id := range units[deployment] {
				s.refuseMapping(mappingKey(deployment, cluster), id, err)
			}
			continue // the adopter is woken when a document arrives
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("take over units %s of %s: %w", model.NameList(slices.Sorted(maps.Values(units[deployment]))), deployment, err))
		}
	}
	return errors.Join(errs...)
}

func (s *Store) refuseMapping(key, id string, why error) {
	s.mu.Lock()
	told := bytes.Equal(s.refused[key], []byte(id)) && s.refused[key] != nil
	s.mu.Unlock()
	if !told {
		s.refuse(key, []byte(id), why)
	}
}

var errNoDocument = errors.New("there is no such deployment")

func (s *Store) adoptUnitsOf(ctx context.Context, term uint64, deployment string, ids map[string]string) error {
	tree := s.current.Load().tree
	document, err := tree.Get(storage.DeploymentKey(deployment))
	if err != nil {
		return err
	}
	if document == nil {
		return errNoDocument
	}
	d, err := model.ParseDeployment(document)
	if err != nil {
		return err
	}
	command, err := takeOverCommand(tree, d, ids, time.Now().UTC())
	if err != nil {
		return err
	}
	// The document is ours, but it may change in the meantime.
	command.Deployment.Mode, command.Deployment.IfMatch = storage.Update, storage.ResourceVersion(document)
	o := newOp(storage.Request{Command: command, LeaderTerm: term})
	s.takesOver(o, tree, deployment, ids)
	if _, err := s.submitBounded(ctx, o); err != nil {
		return err
	}
	s.taken.add(s.logger, storage.DeploymentPrefix+deployment, 0, len(ids))
	return nil
}

// takesOver makes an op that adopts units conditional on their mappings, and on their records as r
// held them when the op was created, because the dispatcher may write them in the meantime. The op
// also starts the trial.
func (s *Store) takesOver(o *op, r storage.Reader, deployment string, ids map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// etcd limits the comparisons per transaction. No legacy package manager drives enough clusters
	// to exceed this.
	depend := func(key string, value []byte) {
		if len(o.conditions) < s.cfg.MaxOps/2 {
			o.conditions = append(o.conditions, holds(s.keys.of(key), value))
		}
	}
	for _, cluster := range slices.Sorted(maps.Keys(ids)) {
		key := mappingKey(deployment, cluster)
		if m, there := s.mappings[key]; there && !m.gone {
			depend(key, []byte(m.id))
		}
	}
	if c, ok := o.proposal.Command.(storage.TakeOver); ok {
		for _, u := range c.Units.Put {
			key := storage.UnitKey(deployment, u.Cluster, u.ID)
			value, _ := r.Get(key) // an in-memory tree never fails
			depend(string(key), value)
		}
		for _, u := range c.Units.Remove {
			key := storage.UnitKey(deployment, u.Cluster, u.Unit)
			value, _ := r.Get(key)
			depend(string(key), value)
		}
	}
	if len(ids) > 0 && s.trial != trialOn {
		o.beginTrial(s.keys)
	}
}
