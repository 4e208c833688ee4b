package plan

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// UnitsIn returns the records of one cluster from a slice that is sorted by cluster.
func UnitsIn(have []model.UnitStatus, cluster string) []model.UnitStatus {
	start, found := sort.Find(len(have), func(i int) int { return strings.Compare(cluster, have[i].Cluster) })
	end := start
	for found && end < len(have) && have[end].Cluster == cluster {
		end++
	}
	return have[start:end]
}

// CouldServe reports whether the CRM has accepted a unit, and the unit is not being deleted.
func CouldServe(unit model.UnitStatus) bool {
	return unit.CRMID != "" && unit.Phase != model.UnitPending && unit.Phase != model.UnitDeleting
}

// IsRefused reports whether a cluster refused a unit, or a change to it, with a permanent error.
func IsRefused(unit model.UnitStatus) bool {
	if unit.Phase == model.UnitDown {
		return unit.CRMID == "" || unit.Runs != ""
	}
	return unit.Phase == model.UnitDeploying && unit.Runs != "" && unit.Reason == model.ReasonRefused
}

// NeverRanIn reports whether the unit records of a site show no unit that has run there. have is sorted by cluster.
func NeverRanIn(have []model.UnitStatus, cluster string) bool {
	return !slices.ContainsFunc(UnitsIn(have, cluster), func(u model.UnitStatus) bool { return !u.Untried })
}

// OldVersionMayAnswer reports whether old pods or an old unit may still answer calls beside a running unit, as far as
// the records show. The parameter there holds the deployment's units in the same cluster. An old unit that is kept on
// purpose, for example for its objects, does not count.
func (p Plan) OldVersionMayAnswer(unit model.UnitStatus, there []model.UnitStatus) bool {
	return unit.OldPods || slices.ContainsFunc(there, func(old model.UnitStatus) bool {
		is := func(s UnitAtStake) bool { return s.Cluster == old.Cluster && s.Unit == old.ID }
		machineLost := old.Phase == model.UnitDeleting && old.Reason == model.ReasonMachineLost
		if old.ID == unit.ID || old.CRMID == "" || machineLost {
			return false
		}
		stays := old.Adoption != "" || p.LeavesUnchanged(old.Cluster) || slices.ContainsFunc(p.UnitsAtStake, is) || slices.ContainsFunc(p.AwaitingHandover, is)
		return !stays
	})
}

// ServedOnVolume reports whether a unit has served from a volume.
func ServedOnVolume(u model.UnitStatus) bool { return u.Volume != nil && u.Served }

// IsPlaced reports whether places has an entry for the cluster.
func IsPlaced(places []model.PlacedCluster, cluster string) bool {
	return slices.ContainsFunc(places, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
}

// ClustersOf returns the clusters of records that are sorted by cluster.
func ClustersOf(units []model.UnitStatus) []string {
	clusters := make([]string, 0, len(units))
	for _, unit := range units {
		clusters = append(clusters, unit.Cluster)
	}
	return slices.Compact(clusters)
}

// NewestWanted is given a deployment's unit records at one site. Of those that are not being deleted, it returns the
// one with the highest revision, or nil.
func NewestWanted(there []model.UnitStatus) (newest *model.UnitStatus) {
	for i := range there {
		if u := &there[i]; u.Phase != model.UnitDeleting && (newest == nil || u.Revision > newest.Revision) {
			newest = u
		}
	}
	return newest
}

// TroubleOf returns why the deployment does not work at a site, or "". It is the first Trouble that is set in the
// site's unit records.
func TroubleOf(there []model.UnitStatus) (trouble string) {
	for i := range there {
		trouble = cmp.Or(trouble, there[i].Trouble)
	}
	return trouble
}
