package sim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Vitals are what a simulated cluster reports about itself, including its capacity.
type Vitals struct {
	Version string `json:"version"`
	// Status is Healthy, Degraded, Unhealthy or Unknown.
	Status string `json:"status"`
	// Nodes and ReadyNodes are not reported if negative.
	Nodes      int `json:"nodes"`
	ReadyNodes int `json:"ready_nodes"`
	// Availability is from 0 to 1. It is not reported if nil.
	Availability *float64 `json:"availability"`
	// Capacity is the maximum number of units; 0 means no limit.
	Capacity int `json:"capacity"`
	// CPU and Memory are the fractions in use, 0 to 1. They are not reported if nil.
	CPU    *float64 `json:"cpu"`
	Memory *float64 `json:"memory"`
	// InPlace means that deploying an existing unit again updates it, and that the CRM advertises this.
	InPlace bool `json:"in_place,omitempty"`
	// UnitMetrics are reported for each unit, unless nil.
	UnitMetrics *model.RuntimeMetrics `json:"unit_metrics,omitempty"`
}

// clusterStatuses are the values of Vitals.Status.
var clusterStatuses = []string{model.ClusterHealthy, model.ClusterDegraded, model.ClusterUnhealthy, model.ClusterUnknown}

// Validate returns all problems, joined.
func (v Vitals) Validate() error {
	var errs []error
	if !slices.Contains(clusterStatuses, v.Status) {
		errs = append(errs, fmt.Errorf("status: %q is not one of %v", v.Status, clusterStatuses))
	}
	if v.Capacity < 0 {
		errs = append(errs, errors.New("capacity must not be negative"))
	}
	for name, share := range map[string]*float64{"availability": v.Availability, "cpu": v.CPU, "memory": v.Memory} {
		if share != nil && !(*share >= 0 && *share <= 1) {
			errs = append(errs, fmt.Errorf("%s must be between 0 and 1", name))
		}
	}
	if v.UnitMetrics != nil && !v.UnitMetrics.Valid() {
		errs = append(errs, errors.New("unit_metrics must not be negative"))
	}
	return errors.Join(errs...)
}

func vitalsOf(c Config) Vitals {
	availability := c.Availability
	return Vitals{
		Version: c.Version, Status: model.ClusterHealthy, Nodes: c.Nodes, ReadyNodes: c.Nodes,
		Availability: &availability, Capacity: c.Capacity, InPlace: c.InPlace,
	}
}

// Vitals returns what the cluster reports about itself.
func (s *Sim) Vitals() Vitals {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.vitals
}

// SetVitals replaces what the cluster reports about itself. Existing units stay, even if they
// exceed the capacity. It panics on invalid vitals.
func (s *Sim) SetVitals(v Vitals) {
	if err := v.Validate(); err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vitals = v
}

// health returns the response to a health call.
func (s *Sim) health() model.ClusterHealth {
	s.mu.Lock()
	v, units := s.vitals, uint32(len(s.units))
	s.mu.Unlock()
	if s.platform != nil {
		units = uint32(len(s.platform.Units()))
	}
	health := model.ClusterHealth{
		ClusterName: s.cfg.Name, Status: v.Status, CRMVersion: &v.Version, LastSeen: s.cfg.Now().UTC(),
		NodeCount: counted(v.Nodes), ReadyNodes: counted(v.ReadyNodes), Availability: v.Availability, InPlace: v.InPlace,
	}
	if v.Capacity > 0 || v.CPU != nil || v.Memory != nil {
		health.Load = &model.ClusterLoad{Units: &units, CPU: v.CPU, Memory: v.Memory}
		if v.Capacity > 0 {
			health.Load.Capacity = counted(v.Capacity)
		}
	}
	return health
}

// counted returns n for a report, or nil if n is negative.
func counted(n int) *uint32 {
	if n < 0 {
		return nil
	}
	return new(uint32(n))
}
