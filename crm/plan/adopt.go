package plan

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Adopt says of units that an earlier package manager made what they stand for: the unit
// that the plan wants in their cluster, registered or not. It is the first plan after they
// were taken over that decides; from then on they are units like any other. Those that their clusters have
// lost are left out, so that a new unit takes the place under an id of ours. The records
// that are given stay as they are.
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
			// Its cluster may be one that nobody knows yet; but no other kind has such units.
			record.Grid, record.Stateful, record.Copies = GridOf(wanted[at]), p.Stateful, Copies(&wanted[at])
		}
	}
	return adopted
}

// lost tells that a cluster does not have a unit any more that an earlier package manager
// made.
func lost(record model.UnitStatus) bool {
	return record.CRMID == "" && record.Phase != model.UnitDeleting && (record.Adoption != "" || record.StandsFor != "" && !OwnID(record.ID))
}

// OwnID tells whether an id is of the form that unitID gives.
func OwnID(id string) bool {
	hash := id[strings.LastIndexByte(id, '-')+1:]
	return len(hash) == idHashLength && strings.Trim(hash, "abcdefghijklmnopqrstuvwxyz234567") == ""
}
