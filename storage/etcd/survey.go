package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Survey describes what nodes would do with the contents of an etcd if they were started.
type Survey struct {
	Endpoints []string
	Prefix    string
	// Trial is true if a legacy package manager could come back, because it would find all units.
	Trial bool
	// Deployments with their units, sorted by key.
	Deployments []SurveyedDeployment
	// Refused lists the documents and mappings that cannot be adopted.
	Refused []Rejected
	// Problem is the reason why nodes would not start, or empty if they would.
	Problem string
}

// SurveyedDeployment is a deployment as it would be recorded.
type SurveyedDeployment struct {
	model.Deployment
	Units []model.UnitStatus
	// Waits is true if the legacy package manager is still starting the deployment.
	Waits bool
	// Deleted is true if the legacy package manager deleted the deployment. Its units will be
	// deleted.
	Deleted bool
}

// Look surveys an etcd. It writes nothing. Deps needs only the machine.
func Look(ctx context.Context, cfg Config, deps Deps) (Survey, error) {
	if err := cfg.Validate(); err != nil {
		return Survey{}, err
	}
	s := newStore(cfg, deps)
	survey, err := s.look(ctx)
	return survey, errors.Join(err, s.disconnect())
}

func (s *Store) look(ctx context.Context) (Survey, error) {
	survey := Survey{Endpoints: s.cfg.Endpoints, Prefix: s.cfg.Prefix}
	if err := s.dial(ctx); err != nil {
		return survey, err
	}
	l, cause := s.load(ctx)
	if cause != nil && !errors.Is(cause, ErrChanged) {
		return survey, cause
	}
	if cause != nil {
		p, err := s.planAcceptance(ctx, l, cause)
		if err != nil {
			return survey, err
		}
		if !p.report.ByThemselves {
			survey.Problem = changedError(cause, p.report).Error()
		}
	}
	now := time.Now().UTC()
	b, err := rebuilt(l, s.machine, head{Index: l.newestIndex() + 1, Term: l.content.head.Term + 1}, now)
	if err != nil {
		return survey, err
	}
	survey.Trial = l.trial == trialOn
	for _, c := range b.refused {
		survey.Refused = append(survey.Refused, Rejected{Key: c.Key, Reason: c.Why})
	}
	return survey, errors.Join(survey.addUnits(b, s.machine, l.mappings, now), survey.read(b.tree, l, now))
}

// addUnits adopts the units that remain after all documents have been adopted.
func (v *Survey) addUnits(b *rebuild, machine Machine, mappings map[string]mapping, now time.Time) error {
	units, refused, err := findUnits(b.tree, mappings)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(refused)) {
		v.Refused = append(v.Refused, Rejected{Key: key, Reason: refused[key].Error()})
	}
	for _, deployment := range slices.Sorted(maps.Keys(units)) {
		if !b.has(storage.DeploymentKey(deployment)) {
			for _, cluster := range slices.Sorted(maps.Keys(units[deployment])) {
				v.Refused = append(v.Refused, Rejected{Key: mappingKey(deployment, cluster), Reason: errNoDocument.Error()})
			}
			continue
		}
		if err := v.takeOver(b, machine, deployment, units[deployment], now); err != nil {
			return err
		}
	}
	return nil
}

func (v *Survey) takeOver(b *rebuild, machine Machine, deployment string, ids map[string]string, now time.Time) error {
	document, err := b.tree.Get(storage.DeploymentKey(deployment))
	if err != nil {
		return err
	}
	d, err := model.ParseDeployment(document)
	if err != nil {
		return err
	}
	command, err := takeOverCommand(b.tree, d, ids, now)
	if err != nil {
		return err
	}
	command.Deployment.Mode = storage.Update
	r := newRecorder(&version{tree: b.tree})
	results, _, err := machine.Apply(r, storage.ResourceVersion(document)+1, 0, []storage.Proposal{{Request: storage.Request{Command: command}, At: now}})
	if err != nil {
		return err
	}
	if results[0].Code != "" { // the state machine refuses it
		v.Refused = append(v.Refused, Rejected{Key: storage.DeploymentPrefix + deployment, Reason: results[0].Err().Error()})
		return nil
	}
	b.tree = r.Tree
	return nil
}

// read lists the deployments of a state.
func (v *Survey) read(r storage.Reader, l *loaded, now time.Time) error {
	return storage.ScanPrefix(r, []byte(storage.DeploymentPrefix), func(key, document []byte) (bool, error) {
		d, err := model.ParseDeployment(document)
		if err != nil {
			return false, fmt.Errorf("read %s: %w", key, err)
		}
		found := SurveyedDeployment{Deployment: d}
		if doc, legacy := l.legacy[string(key)]; legacy {
			found.Waits = !settledDocument(d, doc, l.mappings, now)
		}
		if r, gone := l.removed[string(key)]; gone {
			if found.Deleted, err = r.meant(l.version.tree, string(key)); err != nil {
				return false, err
			}
		}
		found.Units, err = storage.DecodeUnits(r, strings.TrimPrefix(string(key), storage.DeploymentPrefix))
		v.Deployments = append(v.Deployments, found)
		return true, err
	})
}

// FinishTrial declares that no legacy package manager will come back. The nodes then delete the
// keys that they kept for it.
func FinishTrial(ctx context.Context, cfg Config) error {
	return withClient(ctx, cfg, func(s *Store) error {
		request, cancel := s.attempt(ctx)
		defer cancel()
		_, err := s.client.Put(request, s.keys.of(trialKey), trialOver)
		return err
	})
}
