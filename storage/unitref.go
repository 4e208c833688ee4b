package storage

import (
	"cmp"
	"sort"
	"strings"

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
	// A search by index copies no records, which are large.
	i, found := sort.Find(len(records), func(i int) int {
		if order := strings.Compare(ref.Cluster, records[i].Cluster); order != 0 {
			return order
		}
		return strings.Compare(ref.Unit, records[i].ID)
	})
	if !found {
		return model.UnitStatus{}, false
	}
	return records[i], true
}
