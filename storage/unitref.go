package storage

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// RefOf returns the reference to a record.
func RefOf(record model.UnitStatus) UnitRef {
	return UnitRef{Cluster: record.Cluster, Unit: record.ID}
}

// CompareUnits orders records by cluster, then id.
func CompareUnits(a, b model.UnitStatus) int {
	return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.ID, b.ID))
}

// FindUnit finds a record in a sorted slice.
func FindUnit(records []model.UnitStatus, ref UnitRef) (model.UnitStatus, bool) {
	i, found := slices.BinarySearchFunc(records, model.UnitStatus{Cluster: ref.Cluster, ID: ref.Unit}, CompareUnits)
	if !found {
		return model.UnitStatus{}, false
	}
	return records[i], true
}
