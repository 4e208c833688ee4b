package plan

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// We set secrets through the Kubernetes API, not through the CRM. So a cluster whose Kubernetes we can't access is not
// chosen for a unit with secrets. If the deployment names that cluster or is already placed there, the cluster is
// selected, but its unit waits for access.

// withoutAccess is the text with which Plan.Shortfall describes clusters that were rejected for lack of access to their
// Kubernetes.
const withoutAccess = "without access to Kubernetes, which secrets need"

// lacksAccess reports whether a new unit in a cluster would need secrets that we can't set, for lack of access to
// Kubernetes. A cluster whose access a health probe may still detect counts as having access, so that the choice of
// clusters does not depend on the order in which they are first probed.
func (w *work) lacksAccess(i int) bool {
	switch c := &w.clusters[i]; {
	case !w.secrets || c.Capabilities.HasKubernetesAccess() || c.AccessUndetected:
		return false
	case !w.candidate(i):
		return true // it could only stand in, and would then get the overrides of a target
	}
	unit := model.DeploymentUnit{Functions: w.functions}
	if override, given := settingFor(w, selection{cluster: i}, w.d.EnvOverrides); given {
		unit.Functions = override.Apply(w.functions)
	}
	return unit.HasSecrets()
}

// undetected returns the selected clusters for which a probe may still detect access to Kubernetes. It returns none if
// the deployment has no secrets.
func (w *work) undetected() (names []string) {
	for _, p := range w.places {
		if c := &w.clusters[p.cluster]; w.secrets && c.AccessUndetected {
			names = append(names, c.Name)
		}
	}
	return names
}

// accessWay returns advice for users on how to give the control plane access to a cluster's Kubernetes.
func accessWay(cluster string, of Capabilities) string {
	if !of.Platform {
		return fmt.Sprintf("the CRM of %[1]s must be the platform's, see oprc-pm clusters access %[1]s "+
			"(the simulated clusters of oprc-pm dev have access only with --as platform)", cluster)
	}
	return "see oprc-pm clusters access " + cluster
}

// findBlocked fills in p.Blocked, the clusters whose unit needs secrets that we can't set, and p.BlockedReason. A unit
// that has its secrets already is not blocked. have holds the deployment's unit records, sorted by cluster.
func (p *Plan) findBlocked(have []model.UnitStatus, capabilities func(string) Capabilities) {
	p.Blocked, p.BlockedReason = nil, ""
	var known []string
	for i := range p.Units {
		unit := &p.Units[i]
		taken := func(u model.UnitStatus) bool {
			return u.Content() == unit.Content() && u.CRMID != "" && u.Runs == "" && u.Phase != model.UnitPending && u.Phase != model.UnitDeleting
		}
		if cluster := unit.TargetCluster; unit.HasSecrets() && !capabilities(cluster).HasKubernetesAccess() && !slices.ContainsFunc(UnitsIn(have, cluster), taken) {
			p.Blocked = append(p.Blocked, cluster)
			if !slices.Contains(p.AccessUndetected, cluster) {
				known = append(known, cluster)
			}
		}
	}
	if len(known) > 0 {
		p.BlockedReason = fmt.Sprintf("secrets need access to the Kubernetes of %s, so nothing changes there until it is given; %s",
			model.NameList(known), accessWay(known[0], capabilities(known[0])))
	}
}

// LeavesUnchanged reports whether the units in a cluster must stay as they are. That is the case if their replacement,
// in the same cluster or another one, waits for access to Kubernetes (Plan.Blocked).
func (p Plan) LeavesUnchanged(cluster string) bool {
	return slices.ContainsFunc(p.Blocked, func(blocked string) bool { return blocked == cluster || p.replaces(blocked) == cluster })
}
