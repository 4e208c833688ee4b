package plan

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// We set secrets through Kubernetes, not through the CRM. So a cluster without access to it is not
// chosen for a unit with secrets. If the cluster is named, or has a place already, the unit waits.

// withoutAccess is how a shortfall describes the clusters that are not used for this reason.
const withoutAccess = "without access to Kubernetes, which secrets need"

// lacksAccess reports whether a cluster could not give a new unit its secrets. Access that is about
// to be detected counts, so that the choice does not depend on the order of the first probes.
func (w *work) lacksAccess(i int) bool {
	switch c := &w.clusters[i]; {
	case !w.secrets || c.Capabilities.Seen() || c.Undetected:
		return false
	case !w.candidate(i):
		return true // it could only stand in, and would then get the overrides of a target
	}
	unit := model.DeploymentUnit{Functions: w.functions}
	if override, given := wordedFor(w, selection{cluster: i}, w.d.EnvOverrides); given {
		unit.Functions = override.Apply(w.functions)
	}
	return unit.HasSecrets()
}

// undetected returns the selected clusters whose access may still be detected.
func (w *work) undetected() (names []string) {
	for _, p := range w.places {
		if c := &w.clusters[p.cluster]; w.secrets && c.Undetected {
			names = append(names, c.Name)
		}
	}
	return names
}

// accessWay tells users how a cluster gets access.
func accessWay(cluster string, of Capabilities) string {
	if !of.Platform {
		return fmt.Sprintf("the CRM of %[1]s must be the platform's, see oprc-pm clusters access %[1]s "+
			"(the simulated clusters of oprc-pm dev have access only with --as platform)", cluster)
	}
	return "see oprc-pm clusters access " + cluster
}

// findBlocked fills in Blocked and NoAccess. A unit that has its secrets already is not blocked.
// have is sorted by cluster.
func (p *Plan) findBlocked(have []model.UnitStatus, capabilities func(string) Capabilities) {
	p.Blocked, p.NoAccess = nil, ""
	var known []string
	for i := range p.Units {
		unit := &p.Units[i]
		taken := func(u model.UnitStatus) bool {
			return u.Content() == unit.Content() && u.CRMID != "" && u.Runs == "" && u.Phase != model.UnitPending && u.Phase != model.UnitDeleting
		}
		if cluster := unit.TargetCluster; unit.HasSecrets() && !capabilities(cluster).Seen() && !slices.ContainsFunc(UnitsIn(have, cluster), taken) {
			p.Blocked = append(p.Blocked, cluster)
			if !slices.Contains(p.Undetected, cluster) {
				known = append(known, cluster)
			}
		}
	}
	if len(known) > 0 {
		p.NoAccess = fmt.Sprintf("secrets need access to the Kubernetes of %s, so nothing changes there until it is given; %s",
			model.NameList(known), accessWay(known[0], capabilities(known[0])))
	}
}

// Spares reports whether the units in a cluster stay as they are, because what should replace them,
// there or elsewhere, is blocked.
func (p Plan) Spares(cluster string) bool {
	return slices.ContainsFunc(p.Blocked, func(blocked string) bool { return blocked == cluster || p.replaces(blocked) == cluster })
}

// someLackAccess reports whether a cluster was passed over because it could not give a unit its secrets.
func (w *work) someLackAccess() bool {
	for i := range w.clusters {
		if w.states[i].last == rejectedNoAccess || w.rejectNew(i, w.states[i].named) == rejectedNoAccess {
			return true
		}
	}
	return false
}
