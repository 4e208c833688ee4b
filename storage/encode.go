package storage

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Encode converts a command to the form in which it is replicated and applied, with its documents
// as bytes. Replicas store those bytes and never re-encode them, so a field that only a newer
// proposer knows is the same on all replicas. Commands from the builders (NewPutPackage and so on)
// and commands decoded from a log already have that form.
func Encode(command Command) (Command, error) {
	switch c := command.(type) {
	case RecordUnitStatus:
		return encodeRecord(c)
	case RecordGroup:
		return encodeGroup(c)
	case TakeOver:
		c.Deployment.KeepOwner = false // a deployment that is taken over is new here
		units, err := encodeRecord(c.Units)
		return EncodedTakeOver{Deployment: c.Deployment, Units: units}, err
	case RecordClusterHealth:
		return encodeClusterHealth(c)
	case RecordEvents:
		events, err := EncodeEvents(c.Events)
		return EncodedEvents{Events: events}, err
	default:
		return command, nil
	}
}

// EncodedRecord is the encoded form of a RecordUnitStatus.
type EncodedRecord struct {
	Deployment string
	Generation uint64
	Created    time.Time
	Put        []EncodedUnit
	Remove     []UnitRef
	// Observed holds the members of the observed state; nil: unchanged.
	Observed []byte
	Forget   bool
	// Revision is nil when there is none.
	Revision          *EncodedRevision
	KeepRevisionsFrom uint64
	DropRevisions     []uint64
	Events            []EncodedEvent
}

// EncodedGroup is the encoded form of a RecordGroup.
type EncodedGroup struct{ Members []EncodedRecord }

// EncodedUnit is a unit record.
type EncodedUnit struct {
	UnitRef
	Document []byte
}

// EncodedRevision is a revision under its number.
type EncodedRevision struct {
	Number   uint64
	Document []byte
}

// EncodedTakeOver is the encoded form of a TakeOver.
type EncodedTakeOver struct {
	Deployment PutDeployment
	Units      EncodedRecord
}

// EncodedClusterHealth is the encoded form of a RecordClusterHealth.
type EncodedClusterHealth struct {
	Clusters []EncodedHealth
	Events   []EncodedEvent
}

// EncodedHealth is the health of a cluster.
type EncodedHealth struct {
	Name     string
	Document []byte
}

// EncodedEvents is the encoded form of a RecordEvents.
type EncodedEvents struct{ Events []EncodedEvent }

// EncodedEvent is an event without its sequence, which the store assigns.
type EncodedEvent struct {
	Kind, Name string
	// Members of the JSON object that follow the sequence.
	Members []byte
}

func (EncodedRecord) command()        {}
func (EncodedGroup) command()         {}
func (EncodedTakeOver) command()      {}
func (EncodedClusterHealth) command() {}
func (EncodedEvents) command()        {}

func encodeRecord(c RecordUnitStatus) (EncodedRecord, error) {
	encoded := EncodedRecord{
		Deployment: c.Deployment, Generation: c.Generation, Created: c.Created, Remove: c.Remove, Forget: c.Forget, KeepRevisionsFrom: c.KeepRevisionsFrom,
		DropRevisions: c.DropRevisions,
	}
	for _, unit := range c.Put {
		document, err := json.Marshal(unit)
		if err != nil {
			return encoded, model.Errorf(model.CodeInvalid, "encode unit %s: %v", unit.ID, err)
		}
		encoded.Put = append(encoded.Put, EncodedUnit{UnitRef: UnitRef{Cluster: unit.Cluster, Unit: unit.ID}, Document: document})
	}
	if c.Observed != nil {
		observed := *c.Observed
		observed.DeletionRequestedAt = nil
		object, err := json.Marshal(observed)
		if err != nil {
			return encoded, model.Errorf(model.CodeInvalid, "encode observed state of %s: %v", c.Deployment, err)
		}
		encoded.Observed = object[1 : len(object)-1]
		if by := SenderMembers(c.ChangedBy); by != nil {
			encoded.Observed = append(append(by, ','), encoded.Observed...)
		}
	}
	if c.Revision != nil {
		document, err := model.EncodeRevision(*c.Revision)
		if err != nil {
			return encoded, model.Errorf(model.CodeInvalid, "revision %d of %s: %v", c.Revision.Revision, c.Deployment, err)
		}
		encoded.Revision = &EncodedRevision{Number: c.Revision.Revision, Document: document}
	}
	var err error
	encoded.Events, err = EncodeEvents(c.Events)
	return encoded, err
}

func encodeGroup(c RecordGroup) (encoded EncodedGroup, err error) {
	encoded.Members = make([]EncodedRecord, len(c.Members))
	for i, member := range c.Members {
		if encoded.Members[i], err = encodeRecord(member); err != nil {
			break
		}
	}
	return encoded, err
}

func encodeClusterHealth(c RecordClusterHealth) (EncodedClusterHealth, error) {
	var encoded EncodedClusterHealth
	for _, cluster := range c.Clusters {
		document, err := model.EncodeClusterHealth(cluster.Health)
		if err != nil {
			return encoded, model.Errorf(model.CodeInvalid, "cluster %s: %v", cluster.Name, err)
		}
		encoded.Clusters = append(encoded.Clusters, EncodedHealth{Name: cluster.Name, Document: document})
	}
	events, err := EncodeEvents(c.Events)
	encoded.Events = events
	return encoded, err
}

// unsequenced is how the encoding of an event without a sequence begins.
const unsequenced = `{"sequence":0,`

// EncodeEvents encodes events for storing.
func EncodeEvents(events []model.Event) ([]EncodedEvent, error) {
	var encoded []EncodedEvent
	for _, event := range events {
		if event.At.IsZero() { // no filter by time would ever show it
			return nil, model.Errorf(model.CodeInvalid, "event %.64q about %s %.64q has no time", event.Reason, event.Kind, event.Name)
		}
		event.Sequence = 0
		event.At = event.At.UTC()
		document, err := model.EncodeEvent(event)
		if err != nil {
			return nil, model.Errorf(model.CodeInvalid, "event about %s %.64q: %v", event.Kind, event.Name, err)
		}
		if len(document) <= len(unsequenced) || string(document[:len(unsequenced)]) != unsequenced {
			return nil, fmt.Errorf("encode event: the sequence is not the first member of %.40s", document)
		}
		encoded = append(encoded, EncodedEvent{
			Kind: strings.ToValidUTF8(event.Kind, "\uFFFD"), Name: strings.ToValidUTF8(event.Name, "\uFFFD"), Members: document[len(unsequenced) : len(document)-1],
		})
	}
	return encoded, nil
}

// Document is the stored form of the event. It shares no memory with the entry
// that the event came in.
func (e EncodedEvent) Document(sequence uint64) []byte {
	b := make([]byte, 0, len(e.Members)+36)
	b = append(b, `{"sequence":`...)
	b = strconv.AppendUint(b, sequence, 10)
	b = append(b, ',')
	b = append(b, e.Members...)
	return append(b, '}')
}
