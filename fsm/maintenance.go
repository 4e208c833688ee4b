package fsm

import (
	"encoding/json"
	"encoding/json/jsontext"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// service is the degree to which a cluster accepts units; each value is more restrictive than the
// previous one.
type service int

const (
	inService service = iota
	cordonedOff
	beingDrained
)

// serviceOf reads the service level from the user line of a cluster's document. An unreadable line
// restricts nothing, because it must not stop the log.
func serviceOf(userLine []byte) service {
	object := make([]byte, 0, len(userLine)+2)
	object = append(append(append(object, '{'), userLine...), '}')
	var cordoned, draining bool
	err := members(object, func(name string, value jsontext.Value) (bool, error) {
		switch name {
		case "cordoned":
			return json.Unmarshal(value, &cordoned) == nil, nil
		case "draining":
			return json.Unmarshal(value, &draining) == nil, nil
		}
		return true, nil
	})
	switch {
	case err != nil:
		return inService
	case draining:
		return beingDrained
	case cordoned:
		return cordonedOff
	}
	return inService
}

// tellService records an event when a cluster is taken out of service or put back. Only the state
// machine sees each change exactly once, regardless of who makes it and how often it is sent.
func (a *applier) tellService(p storage.Proposal, cluster string, before, now service) error {
	if before == now {
		return nil
	}
	event := model.Event{At: p.At, Type: model.EventNormal, Kind: model.EventAboutCluster, Name: cluster, Cluster: cluster, RequestID: a.from.RequestID, ChangedBy: a.from.By}
	switch now {
	case beingDrained:
		units, err := a.unitsOn(cluster)
		if err != nil {
			return err
		}
		event.Reason, event.Message = model.EventDrainStarted, "the cluster is being drained: nothing is there"
		if len(units) > 0 {
			event.Message = "the cluster is being drained: it has " + countUnits(units) + ", which leave where another cluster fits"
		}
	case cordonedOff:
		event.Reason, event.Message = model.EventCordoned, "the cluster is cordoned: nothing new is placed there"
		if before == beingDrained {
			event.Message = "the cluster is not being drained any more, and stays cordoned: nothing new is placed there"
		}
	case inService:
		event.Reason, event.Message = model.EventUncordoned, "the cluster is not cordoned any more"
		if before == beingDrained {
			event.Message = "the cluster is not being drained any more"
		}
	}
	encoded, err := storage.EncodeEvents([]model.Event{event})
	if err != nil {
		return err
	}
	return a.keepEvents(encoded)
}
