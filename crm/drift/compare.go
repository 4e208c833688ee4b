package drift

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// findings are the differences between a CRM's list and the recorded units, each sorted by id.
type findings struct {
	// missing are the units that the CRM had accepted, but that are not in its list.
	missing []inventory.UnitRef
	// ended are units that the list shows as deleted or terminated.
	ended []inventory.UnitRef
	// changed are units whose phase in the list differs from the recorded one.
	changed []changedUnit
	// unknown holds the listed units that have no record and whose ids have the format that our planner creates.
	// foreign holds the listed units without a record whose ids have another format.
	unknown, foreign []model.DeploymentRecord
}

type changedUnit struct {
	unit               inventory.UnitRef
	condition, message string
}

// compare finds the differences between a CRM's list and the units that were recorded before and
// after the list was fetched. It is pure.
func compare(before, after []inventory.UnitRef, records []model.DeploymentRecord) findings {
	earlier, now := byID(before), byID(after)
	var f findings
	told := map[string]model.DeploymentRecord{}
	for _, record := range records {
		unit, known := find(now, record)
		if !known {
			if _, was := find(earlier, record); !was {
				f.note(record)
			}
			continue // if was is true, the unit has just been removed
		}
		if other, twice := told[unit.Unit]; !twice || better(unit, record, other) {
			told[unit.Unit] = record
		}
	}
	for _, unit := range after {
		was, existed := earlier[unit.Unit]
		record, listed := told[unit.Unit]
		if existed {
			f.compareUnit(was, unit, record, listed)
		}
	}
	byUnit := func(a, b inventory.UnitRef) int { return cmp.Compare(a.Unit, b.Unit) }
	slices.SortFunc(f.missing, byUnit)
	slices.SortFunc(f.ended, byUnit)
	slices.SortFunc(f.changed, func(a, b changedUnit) int { return byUnit(a.unit, b.unit) })
	byRecord := func(a, b model.DeploymentRecord) int { return cmp.Compare(unitID(a), unitID(b)) }
	slices.SortFunc(f.unknown, byRecord)
	slices.SortFunc(f.foreign, byRecord)
	return f
}

// better reports whether record takes precedence over the parameter than, if the CRM lists both for the same unit. That
// happens if it still lists something that it ran earlier under the unit's id. A record that is not deleted or
// terminated wins. On a tie, the record whose id is stored in our unit record wins.
func better(unit inventory.UnitRef, record, than model.DeploymentRecord) bool {
	if ended := unitphase.Gone(record.Status.Condition); ended != unitphase.Gone(than.Status.Condition) {
		return !ended
	}
	return record.ID == unit.CRMID && than.ID != unit.CRMID
}

// compareUnit compares a unit, as recorded before and after the list was fetched, with its entry in the
// list, if any.
func (f *findings) compareUnit(was, unit inventory.UnitRef, record model.DeploymentRecord, listed bool) {
	if !listed {
		if accepted(was) && accepted(unit) {
			f.missing = append(f.missing, unit)
		}
		return
	}
	// Skip a unit in transition, because the dispatcher's own polls are more current than the list.
	if was.Phase != unit.Phase || was.CRMID != unit.CRMID || !settled(unit) {
		return
	}
	phase := unitphase.FromCondition(record.Status.Condition)
	switch {
	case unitphase.Gone(record.Status.Condition):
		f.ended = append(f.ended, unit)
	case phase != "" && phase != unit.Phase:
		f.changed = append(f.changed, changedUnit{unit, record.Status.Condition, text(record.Status.Message)})
	}
}

// note adds a listed unit that we have no record of.
func (f *findings) note(record model.DeploymentRecord) {
	switch {
	case unitphase.Gone(record.Status.Condition):
	case hasOurIDFormat(unitID(record)):
		f.unknown = append(f.unknown, record)
	default:
		f.foreign = append(f.foreign, record)
	}
}

// byID indexes units both by our id and by the CRM's id.
func byID(units []inventory.UnitRef) map[string]inventory.UnitRef {
	ids := make(map[string]inventory.UnitRef, len(units))
	for _, unit := range units {
		if unit.CRMID != "" {
			ids[unit.CRMID] = unit
		}
	}
	for _, unit := range units {
		ids[unit.Unit] = unit // our own id wins over a CRM's id for another unit
	}
	return ids
}

func find(units map[string]inventory.UnitRef, record model.DeploymentRecord) (inventory.UnitRef, bool) {
	if unit, known := units[record.DeploymentUnitID]; known && record.DeploymentUnitID != "" {
		return unit, true
	}
	unit, known := units[record.ID]
	return unit, known && record.ID != ""
}

// accepted reports whether the CRM has confirmed that it has the unit.
func accepted(unit inventory.UnitRef) bool {
	switch unit.Phase {
	case model.UnitDeploying, model.UnitRunning, model.UnitDown:
		return unit.CRMID != ""
	case model.UnitPending, model.UnitDeleting:
	}
	return false
}

func settled(unit inventory.UnitRef) bool {
	return accepted(unit) && unit.Phase != model.UnitDeploying
}

// unitID returns the id under which a record's unit was requested.
func unitID(record model.DeploymentRecord) string {
	return cmp.Or(record.DeploymentUnitID, record.ID)
}

// crmID is the id by which the CRM knows a record's unit.
func crmID(record model.DeploymentRecord) string {
	return cmp.Or(record.ID, record.DeploymentUnitID)
}

// unitIDPattern matches the ids that the planner creates: a readable part and 16 characters of lower-case
// base32.
var unitIDPattern = regexp.MustCompile(`^[a-z][a-z0-9-]*-[a-z2-7]{16}$`)

// maxUnitID is the maximum length of a DNS label. Our ids are DNS labels.
const maxUnitID = 63

func hasOurIDFormat(id string) bool { return len(id) <= maxUnitID && unitIDPattern.MatchString(id) }

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
