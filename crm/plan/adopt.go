package plan

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// UnknownContent is recorded when we do not know what a unit runs. No plan wants it.
const UnknownContent = "unknown"

// Adopt matches each unit of the legacy package manager with the unit that the plan wants in its
// cluster, whether or not the cluster is registered. The first plan after the takeover decides;
// from then on they are ordinary units. Units that their clusters have lost are skipped, so that a
// new unit with one of our ids takes the place. The given records are not modified.
func Adopt(p Plan, have []model.UnitStatus) []model.UnitStatus {
	if !slices.ContainsFunc(have, func(u model.UnitStatus) bool { return u.Adoption != "" || lost(u) }) {
		return have
	}
	adopted := slices.DeleteFunc(slices.Clone(have), lost)
	wanted := slices.Concat(p.Units, p.Vacant)
	for i := range adopted {
		record := &adopted[i]
		at := slices.IndexFunc(wanted, func(u model.DeploymentUnit) bool { return u.TargetCluster == record.Cluster })
		if record.Adoption == model.AdoptionOpen && at >= 0 {
			record.Adoption, record.StandsFor, record.Generation = "", wanted[at].ID, wanted[at].Generation
			// The cluster may still be unknown, but only the platform's clusters have such units.
			record.Grid, record.Stateful, record.Copies = GridOf(wanted[at]), p.Stateful, Copies(&wanted[at])
			if wanted[at].HasSecrets() {
				record.StandsFor = UnknownContent // the legacy package manager sets no secrets
			}
		}
	}
	return adopted
}

// lost reports whether a cluster no longer has a unit that the legacy package manager created.
func lost(record model.UnitStatus) bool {
	return record.CRMID == "" && record.Phase != model.UnitDeleting && (record.Adoption != "" || record.StandsFor != "" && !OwnID(record.ID))
}

// OwnID reports whether an id has the form that unitID produces.
func OwnID(id string) bool {
	hash := id[strings.LastIndexByte(id, '-')+1:]
	return len(hash) == idHashLength && strings.Trim(hash, "abcdefghijklmnopqrstuvwxyz234567") == ""
}
