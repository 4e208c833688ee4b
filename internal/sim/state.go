package sim

import (
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// Effect describes what a call changed.
type Effect string

const (
	EffectNone      Effect = ""
	EffectCreated   Effect = "created"
	EffectUnchanged Effect = "unchanged"
	EffectDeleted   Effect = "deleted"
	// EffectAbsent means that the unit to delete did not exist.
	EffectAbsent  Effect = "absent"
	EffectRefused Effect = "refused"
	EffectChanged Effect = "changed"
)

// Unit is a unit that the simulated cluster runs.
type Unit struct {
	Unit       model.DeploymentUnit `json:"unit"`
	AcceptedAt time.Time            `json:"accepted_at"`
}

// advance checks the leader's Raft term that a call carries. It rejects a term that is older than the highest seen, and
// records a newer one before the call takes effect. The caller holds commitMu.
func (s *Sim) advance(term uint64) error {
	if term == 0 {
		return nil
	}
	switch seen := s.Term(); {
	case term < seen:
		return staleTerm()
	case term == seen:
		return nil
	}
	return s.putTerm(term)
}

// putTerm remembers a term. The caller holds commitMu.
func (s *Sim) putTerm(term uint64) error {
	if err := s.store.putTerm(term); err != nil {
		return err
	}
	s.mu.Lock()
	s.term = term
	s.mu.Unlock()
	return nil
}

// create adds a unit, unless it exists. The caller holds commitMu.
func (s *Sim) create(unit model.DeploymentUnit) (Effect, error) {
	name := platform.ResourceName(unit.ID)
	s.mu.Lock()
	present, exists := s.units[name]
	count, capacity, inPlace := len(s.units), s.vitals.Capacity, s.vitals.InPlace
	s.mu.Unlock()
	switch {
	case exists && present.Unit.ID != unit.ID:
		return EffectRefused, &refusal{http.StatusConflict, "already_exists", "the id is too much like that of another unit"}
	case exists && unit.DeploymentKey != "" && present.Unit.DeploymentKey != unit.DeploymentKey:
		return EffectRefused, &refusal{http.StatusConflict, "already_exists", "the id belongs to a unit of another deployment"}
	case exists && inPlace && !sameContent(present.Unit, unit):
		return EffectChanged, s.storeUnit(name, unit)
	case exists:
		return EffectUnchanged, nil
	case capacity > 0 && count >= capacity:
		return EffectRefused, &refusal{http.StatusInsufficientStorage, "capacity_exceeded", "the cluster has no room for another unit"}
	}
	return EffectCreated, s.storeUnit(name, unit)
}

// sameContent reports whether two units are equal, apart from their generation.
func sameContent(a, b model.DeploymentUnit) bool {
	a.Generation, b.Generation = 0, 0
	return reflect.DeepEqual(a, b)
}

// storeUnit stores a unit. The caller holds commitMu.
func (s *Sim) storeUnit(name string, unit model.DeploymentUnit) error {
	accepted := Unit{Unit: unit, AcceptedAt: s.cfg.Now().UTC()}
	if err := s.store.putUnit(name, accepted); err != nil {
		return err
	}
	s.mu.Lock()
	s.units[name] = accepted
	s.mu.Unlock()
	return nil
}

// remove drops a unit. The caller holds commitMu.
func (s *Sim) remove(id string) (Effect, error) {
	if _, exists := s.unit(id); !exists {
		return EffectAbsent, nil
	}
	if err := s.store.deleteUnit(platform.ResourceName(id)); err != nil {
		return EffectNone, err
	}
	s.mu.Lock()
	delete(s.units, platform.ResourceName(id))
	s.mu.Unlock()
	return EffectDeleted, nil
}

func (s *Sim) unit(id string) (Unit, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	unit, exists := s.units[platform.ResourceName(id)]
	return unit, exists
}

// Units returns the units in the order of their resource names.
func (s *Sim) Units() []Unit {
	if s.platform != nil {
		return s.platformUnits()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	units := make([]Unit, 0, len(s.units))
	for _, name := range slices.Sorted(maps.Keys(s.units)) {
		units = append(units, s.units[name])
	}
	return units
}

// Term returns the highest term seen.
func (s *Sim) Term() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// SetTerm sets the highest term that the simulator has seen. This simulates a CRM that another
// control plane has called, or that lost its state.
func (s *Sim) SetTerm(term uint64) error {
	return s.behindTheBack(func() error { return s.putTerm(term) })
}

// InjectUnit adds a unit behind the control plane's back. It fails if the id is taken or unusable. It
// ignores the capacity.
func (s *Sim) InjectUnit(unit model.DeploymentUnit) error {
	return s.behindTheBack(func() error {
		if s.platform != nil {
			_, err := s.platformDeploy(unit)
			return err
		}
		name := platform.ResourceName(unit.ID)
		if name == "" {
			return &refusal{http.StatusUnprocessableEntity, "invalid", "id: must have a letter or digit"}
		}
		if present, exists := s.unit(unit.ID); exists {
			return &refusal{http.StatusConflict, "already_exists", fmt.Sprintf("unit %s is there already", present.Unit.ID)}
		}
		return s.storeUnit(name, unit)
	})
}

// LoseUnit drops a unit behind the control plane's back, as a rebuilt cluster would. It reports whether
// the unit existed.
func (s *Sim) LoseUnit(id string) (lost bool, err error) {
	err = s.behindTheBack(func() error {
		if s.platform != nil {
			lost = s.platform.LoseUnit(id)
			return nil
		}
		effect, err := s.remove(id)
		lost = effect == EffectDeleted
		return err
	})
	return lost, err
}

// behindTheBack applies a change that does not come from a call of the control plane, while it holds commitMu.
func (s *Sim) behindTheBack(change func() error) error {
	if err := s.open(); err != nil {
		return err
	}
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	return change()
}
