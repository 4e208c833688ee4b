package fsm

import (
	"encoding/binary"
	"time"

	"github.com/oprc/oprc-pm/storage"
)

// extended reports whether the command uses fields that its original encoding lacks.
func extended(c storage.EncodedRecord) bool {
	return c.Revision != nil || c.KeepRevisionsFrom != 0 || len(c.Events) > 0
}

// appendAnyRecord chooses the encoding that the most releases know.
func appendAnyRecord(b []byte, c storage.EncodedRecord) (kind, []byte) {
	b = appendRecord(b, c)
	switch {
	case len(c.DropRevisions) > 0:
		return kindRecordDrops, appendDrops(appendRecordExtension(b, c), c)
	case !c.Created.IsZero():
		return kindRecordCreated, binary.BigEndian.AppendUint64(appendRecordExtension(b, c), uint64(c.Created.UnixNano()))
	case !extended(c):
		return kindRecordUnitStatus, b
	}
	return kindRecordDeployment, appendRecordExtension(b, c)
}

func appendRecord(b []byte, c storage.EncodedRecord) []byte {
	b = binary.AppendUvarint(b, c.Generation)
	b = binary.AppendUvarint(b, uint64(len(c.Put)))
	for _, unit := range c.Put {
		b = appendText(b, unit.Cluster)
		b = appendText(b, unit.Unit)
		b = appendText(b, unit.Document)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Remove)))
	for _, ref := range c.Remove {
		b = appendText(b, ref.Cluster)
		b = appendText(b, ref.Unit)
	}
	b = appendBool(b, c.Observed != nil)
	b = appendText(b, c.Observed)
	return appendBool(b, c.Forget)
}

// appendRecordExtension appends the additional fields of kindRecordDeployment.
func appendRecordExtension(b []byte, c storage.EncodedRecord) []byte {
	b = appendBool(b, c.Revision != nil)
	if c.Revision != nil {
		b = binary.AppendUvarint(b, c.Revision.Number)
		b = appendText(b, c.Revision.Document)
	}
	b = binary.AppendUvarint(b, c.KeepRevisionsFrom)
	return appendEvents(b, c.Events)
}

func (d *decoder) record(deployment string) storage.EncodedRecord {
	c := storage.EncodedRecord{Deployment: deployment}
	c.Generation = d.uvarint()
	for n := d.count(3); n > 0 && d.err == nil; n-- {
		ref := storage.UnitRef{Cluster: string(d.text()), Unit: string(d.text())}
		c.Put = append(c.Put, storage.EncodedUnit{UnitRef: ref, Document: d.text()})
	}
	for n := d.count(2); n > 0 && d.err == nil; n-- {
		c.Remove = append(c.Remove, storage.UnitRef{Cluster: string(d.text()), Unit: string(d.text())})
	}
	hasObserved, observed := d.bool(), d.text()
	if hasObserved {
		c.Observed = observed
	}
	c.Forget = d.bool()
	return c
}

func (d *decoder) recordExtension(c storage.EncodedRecord) storage.EncodedRecord {
	if d.bool() {
		c.Revision = &storage.EncodedRevision{Number: d.uvarint(), Document: d.text()}
	}
	c.KeepRevisionsFrom = d.uvarint()
	c.Events = d.events()
	return c
}

// recordCreated reads the deployment's creation time.
func (d *decoder) recordCreated(c storage.EncodedRecord) storage.EncodedRecord {
	c.Created = time.Unix(0, int64(d.uint64())).UTC()
	return c
}

// appendDrops appends the additional fields of kindRecordDrops.
func appendDrops(b []byte, c storage.EncodedRecord) []byte {
	b = appendBool(b, !c.Created.IsZero())
	if !c.Created.IsZero() {
		b = binary.BigEndian.AppendUint64(b, uint64(c.Created.UnixNano()))
	}
	b = binary.AppendUvarint(b, uint64(len(c.DropRevisions)))
	for _, number := range c.DropRevisions {
		b = binary.AppendUvarint(b, number)
	}
	return b
}

func (d *decoder) recordDrops(c storage.EncodedRecord) storage.EncodedRecord {
	if d.bool() {
		c = d.recordCreated(c)
	}
	for n := d.count(1); n > 0 && d.err == nil; n-- {
		c.DropRevisions = append(c.DropRevisions, d.uvarint())
	}
	if len(c.DropRevisions) == 0 { // such a record is always written as an earlier kind
		d.fail(errMalformed)
	}
	return c
}

// recordSize estimates the encoded length of a record. A buffer that grew to it would leave as much garbage.
func recordSize(c storage.EncodedRecord) int {
	const names = 128 // of a unit or an event
	size := len(c.Observed) + names*(len(c.Put)+len(c.Remove)+len(c.Events))
	for i := range c.Put {
		size += len(c.Put[i].Document)
	}
	for i := range c.Events {
		size += len(c.Events[i].Members)
	}
	if c.Revision != nil {
		size += len(c.Revision.Document)
	}
	return size
}
