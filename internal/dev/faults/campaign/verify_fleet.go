//go:build linux

package campaign

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/oprc/oprc-pm/model"
)

// verifyFleet checks that the control plane has exactly the deployments that the test clients expect, that all of them
// are running, and that each simulated cluster holds exactly the units that the control plane has recorded for it.
func (l *load) verifyFleet(ctx context.Context) error {
	c := l.cluster
	wanted, units := map[string]bool{}, map[string]int{}
	for _, s := range c.sites {
		wanted[s.name], units[s.name] = true, 1 // site.verify has called that unit
		wanted[everywhereKey], units[everywhereKey] = true, len(c.sites)
		wanted[salesKey], units[salesKey] = true, len(c.sites)
		wanted[ledgerKey], units[ledgerKey] = true, 1
	}
	for _, d := range l.deployments {
		for key := range d.present {
			wanted[key] = true
		}
	}
	var deployments []model.Deployment
	if err := c.getJSON(ctx, c.servers[0], "/api/v1/deployments", &deployments); err != nil {
		return err
	}
	for _, d := range deployments {
		switch {
		case !wanted[d.Key]:
			return fmt.Errorf("deployment %s was deleted and is still there", d.Key)
		case d.Condition != model.DeploymentRunning || d.ObservedGeneration != d.Generation:
			return fmt.Errorf("deployment %s is %s at generation %d of %d", d.Key, d.Condition, d.ObservedGeneration, d.Generation)
		}
	}
	if len(deployments) != len(wanted) {
		return fmt.Errorf("%d deployments are stored, want %d", len(deployments), len(wanted))
	}
	for _, s := range c.sims {
		if err := l.verifyCluster(ctx, s, units); err != nil {
			return err
		}
	}
	for key := range wanted {
		if units[key] == 0 {
			return fmt.Errorf("deployment %s has no units", key)
		}
	}
	return nil
}

// verifyCluster checks that a simulated cluster holds exactly the units that the control plane has recorded for it, and
// at most one per deployment. It adds them to the counts in units, by deployment.
func (l *load) verifyCluster(ctx context.Context, s *sim, units map[string]int) error {
	c := l.cluster
	var held []struct {
		Unit model.DeploymentUnit `json:"unit"`
	}
	if err := s.control(ctx, c.http, http.MethodGet, "/sim/units", "", &held); err != nil {
		return err
	}
	var recorded []model.UnitStatus
	if err := c.getJSON(ctx, c.servers[0], "/api/v1/clusters/"+s.name+"/units", &recorded); err != nil {
		return err
	}
	there := map[string]string{}
	for _, u := range held {
		there[u.Unit.ID] = u.Unit.DeploymentKey
	}
	here := map[string]bool{}
	for _, u := range recorded {
		switch {
		case u.Phase != model.UnitRunning:
			return fmt.Errorf("unit %s of deployment %s in %s is %s: %s", u.ID, u.DeploymentKey, s.name, u.Phase, u.LastError)
		case here[u.DeploymentKey]:
			return fmt.Errorf("deployment %s has two units in %s", u.DeploymentKey, s.name)
		case there[u.ID] != u.DeploymentKey:
			return fmt.Errorf("%s does not hold unit %s of deployment %s", s.name, u.ID, u.DeploymentKey)
		}
		here[u.DeploymentKey] = true
		units[u.DeploymentKey]++
		delete(there, u.ID)
	}
	for id, deployment := range there {
		return fmt.Errorf("%s holds unit %s of deployment %q, which nobody wants there", s.name, id, deployment)
	}
	return nil
}

// journal summarizes the CRM calls that have been read so far from a simulated cluster's call log.
type journal struct {
	// run is how often the simulator's process had been started when seq and running were recorded. Both are valid only
	// for that process.
	run       int
	seq, term uint64
	// running marks the units that were started and not deleted.
	running map[string]bool
}

// of resets the journal if the simulator's process has restarted; run is how often it has been started. A restarted
// simulator has lost its call log, and numbers its calls from 1 again. The lost calls may include the deletion of a
// unit, so a second start of that unit must not count as an error.
func (j *journal) of(run int) {
	if j.run != run {
		*j = journal{run: run, term: j.term}
	}
}

// verifyJournals checks that no cluster obeyed an older leader after a newer one, or started a unit
// twice.
func (l *load) verifyJournals(ctx context.Context) error {
	var err error
	for _, s := range l.cluster.sims {
		var calls []simCall
		s.journal.of(s.runs())
		if e := s.control(ctx, l.cluster.http, http.MethodGet, fmt.Sprintf("/sim/calls?since=%d", s.journal.seq), "", &calls); e != nil {
			return errors.Join(err, e)
		}
		if e := s.journal.read(calls); e != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", s.name, e))
		}
	}
	return err
}

func (j *journal) read(calls []simCall) (err error) {
	if j.running == nil {
		j.running = map[string]bool{}
	}
	for _, call := range calls {
		j.seq = call.Seq
		if call.Effect == "refused" || call.Status == http.StatusConflict {
			continue
		}
		if call.Term == 0 && (call.Effect == "created" || call.Effect == "deleted") {
			err = errors.Join(err, fmt.Errorf("call %d, %s of %s, names no leader", call.Seq, call.Name, call.Unit))
		}
		if call.Term > 0 && call.Term < j.term {
			err = errors.Join(err, fmt.Errorf("call %d, %s of %s, was heeded in term %d after one of term %d", call.Seq, call.Name, call.Unit, call.Term, j.term))
		}
		j.term = max(j.term, call.Term)
		switch call.Effect {
		case "created":
			if j.running[call.Unit] {
				err = errors.Join(err, fmt.Errorf("call %d started unit %s a second time", call.Seq, call.Unit))
			}
			j.running[call.Unit] = true
		case "deleted":
			delete(j.running, call.Unit)
		}
	}
	return err
}
