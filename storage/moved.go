package storage

import (
	"bytes"

	"github.com/oprc/oprc-pm/model"
)

// A move to another project is announced twice: as a put to watchers that see the new project, and
// as a delete to watchers that see only the old one. The deletes are separate events, because all
// watchers share the same events.

// Moved returns the events that announce a put which moved a document out of the project from. They
// may include the records that belong to the document and did not change themselves, which are read
// from r.
func Moved(put Event, from string, r Reader) ([]Event, error) {
	events := []Event{goneFrom(from, put), put}
	if put.Kind != KindDeployment {
		return events, nil
	}
	for _, hangs := range []struct {
		kind   Kind
		prefix string
	}{{KindUnit, UnitPrefix}, {KindRevision, RevisionPrefix}} {
		err := ScanPrefix(r, []byte(hangs.prefix+put.Key+"/"), func(key, value []byte) (bool, error) {
			e := put
			e.Kind, e.Key, e.Document = hangs.kind, string(key[len(hangs.prefix):]), bytes.Clone(value)
			events = append(events, goneFrom(from, e), e)
			return true, nil
		})
		if err != nil {
			return nil, err
		}
	}
	return events, nil
}

// goneFrom returns the event for watchers that can no longer see a moved document.
func goneFrom(project string, put Event) Event {
	to := put.Project
	if to == "" {
		to = model.DefaultProject
	}
	return Event{Index: put.Index, Type: EventDelete, Kind: put.Kind, Key: put.Key, Project: project, MovedTo: to}
}

// EventsOf returns the events that announce c as part of the change from one state to the next, for
// drivers that learn of changes by their keys.
func EventsOf(index uint64, c Change, before, after Reader) ([]Event, error) {
	e, ok := EventOf(index, c)
	if !ok {
		return nil, nil
	}
	if err := e.FindProject(after, before); err != nil {
		return nil, err
	}
	if c.Old != nil && c.Value != nil && e.Kind != KindUnit && e.Kind != KindRevision {
		if from := projectOfValue(e.Kind, c.Old); from != e.Project {
			return Moved(e, from, after)
		}
	}
	return []Event{e}, nil
}
