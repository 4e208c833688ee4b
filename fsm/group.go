package fsm

import (
	"encoding/binary"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// recordGroup applies the records of all members, or none.
func (a *applier) recordGroup(c storage.EncodedGroup) (storage.Result, error) {
	trial := overlay.New(a.tx)
	b := applier{tx: trial, index: a.index, term: a.term, maxEvents: a.maxEvents, from: a.from, leads: a.leads}
	all := storage.Result{Index: a.index, Outcome: storage.Unchanged}
	for _, member := range c.Members {
		result, err := b.recordUnitStatus(member)
		if err != nil || result.Code != "" {
			return result, err
		}
		if result.Outcome != storage.Unchanged {
			all.Outcome = storage.Updated
		}
	}
	a.events = append(a.events, b.events...)
	return all, trial.Write(a.tx)
}

// group checks that a RecordGroup names each deployment only once, because a resource version must identify one content.
func (c *storableCheck) group(command storage.RecordGroup) {
	seen := map[string]bool{}
	for _, member := range command.Members {
		if seen[member.Deployment] {
			c.fail("deployment %q is changed twice", member.Deployment)
		}
		seen[member.Deployment] = true
		c.record(member)
	}
	if len(command.Members) == 0 {
		c.fail("there is no change")
	}
}

// appendGroup appends, for each member, the kind of its record, its key and its payload.
func appendGroup(b []byte, c storage.EncodedGroup) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Members)))
	for _, member := range c.Members {
		k, payload := appendAnyRecord(nil, member)
		b = appendText(appendText(append(b, byte(k)), member.Deployment), payload)
	}
	return b
}

func (d *decoder) group() storage.Command {
	var c storage.EncodedGroup
	for n := d.count(3); n > 0 && d.err == nil; n-- {
		if member, isRecord := d.part(kindRecordUnitStatus, kindRecordDeployment, kindRecordCreated, kindRecordDrops).(storage.EncodedRecord); isRecord {
			c.Members = append(c.Members, member)
		}
	}
	return c
}
