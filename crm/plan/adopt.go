package plan

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// UnknownContent is recorded as a unit's content id if we do not know what the unit runs. It matches no planned unit,
// so the unit gets updated or replaced.
const UnknownContent = "unknown"

// AdoptLegacyUnits handles units that were created by the legacy package manager, the program that this one replaces.
// It matches each with the unit that the plan wants in its cluster, whether or not the cluster is registered. It
// returns the updated records, and does not modify the given ones. This happens once, with the first plan after the
// migration; from then on they are ordinary units. Legacy units that no longer exist in their clusters are left out, so
// that a new unit with one of our ids is created instead.
func AdoptLegacyUnits(p Plan, have []model.UnitStatus) []model.UnitStatus {
	if !slices.ContainsFunc(have, func(u model.UnitStatus) bool { return u.Adoption != "" || lost(u) }) {
		return have
	}
	adopted := slices.DeleteFunc(slices.Clone(have), lost)
	wanted := slices.Concat(p.Units, p.VacantUnits)
	for i := range adopted {
		record := &adopted[i]
		at := slices.IndexFunc(wanted, func(u model.DeploymentUnit) bool { return u.TargetCluster == record.Cluster })
		if record.Adoption == model.AdoptionOpen && at >= 0 {
			record.Adoption, record.StandsFor, record.Generation = "", wanted[at].ID, wanted[at].Generation
			// Set these fields without checking the cluster's capabilities, which may still be unknown. They apply only
			// to the platform's CRM, and only clusters with that CRM have legacy units.
			record.Grid, record.Stateful, record.Copies = GridDigestOf(wanted[at]), p.Stateful, ReplicatesObjects(&wanted[at])
			if wanted[at].HasSecrets() {
				record.StandsFor = UnknownContent // the legacy package manager sets no secrets
			}
		}
	}
	return adopted
}

// lost reports whether a cluster no longer has a unit that the legacy package manager created.
func lost(record model.UnitStatus) bool {
	return record.CRMID == "" && record.Phase != model.UnitDeleting && (record.Adoption != "" || record.StandsFor != "" && !IsOwnUnitID(record.ID))
}

// IsOwnUnitID reports whether an id has the form of the unit ids that this planner generates, as opposed to those of
// the legacy package manager.
func IsOwnUnitID(id string) bool {
	hash := id[strings.LastIndexByte(id, '-')+1:]
	return len(hash) == idHashLength && strings.Trim(hash, "abcdefghijklmnopqrstuvwxyz234567") == ""
}
