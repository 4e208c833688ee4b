package fsm

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"strconv"

	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) recordEvents(c storage.EncodedEvents) (storage.Result, error) {
	if len(c.Events) == 0 {
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, a.keepEvents(c.Events)
}

// keepEvents assigns sequence numbers to events and stores them. The store always holds the newest maxEvents without a
// gap. Each new event retires one, so the cost per event is constant.
func (a *applier) keepEvents(events []storage.EncodedEvent) error {
	if len(events) == 0 {
		return nil
	}
	sequence, err := storage.NewestEvent(a.tx)
	if err != nil {
		return err
	}
	for _, event := range events {
		sequence++
		if err := a.keepEvent(sequence, event); err != nil {
			return err
		}
		if sequence > a.maxEvents {
			if err := a.retireEvent(sequence - a.maxEvents); err != nil {
				return err
			}
		}
	}
	return a.tx.Put(storage.EventSequenceKey, strconv.AppendUint(nil, sequence, 10))
}

func (a *applier) keepEvent(sequence uint64, event storage.EncodedEvent) error {
	key := storage.StoredEventKey(sequence)
	name := eventName(key)
	term := storage.EventSubject(event.Kind, event.Name)
	if err := a.tx.Put(storage.ByEventSubject.Key(term, name), storage.IndexValue); err != nil {
		return err
	}
	document := event.Document(sequence)
	project, err := a.projectOfSubject(event)
	if err != nil {
		return err
	}
	if project != "" {
		document = storage.EventInProject(document, project)
	}
	return a.put(storage.KindEvent, name, key, document)
}

// maxReason bounds the reasons that become part of a key. All real reasons are shorter.
const maxReason = 128

// retireEvent handles an event that is no longer among the newest. See storage.KeepOlderEvents.
func (a *applier) retireEvent(sequence uint64) error {
	format, err := storage.FormatOfContent(a.tx)
	if err != nil {
		return err
	}
	if format < storage.OlderEventsFormat {
		return a.dropEvent(sequence)
	}
	document, err := a.tx.Get(storage.StoredEventKey(sequence))
	if err != nil || document == nil {
		return err
	}
	event, err := readEventHead(document)
	if err != nil {
		return fmt.Errorf("read event %d: %w", sequence, err)
	}
	if len(event.reason) > maxReason {
		return a.dropEvent(sequence)
	}
	count, err := a.swapNumber(storage.OlderEventCountKey(event.reason), func(count uint64) uint64 { return count + 1 })
	if err != nil {
		return err
	}
	replaced, err := a.swapNumber(storage.OlderEventKey(event.reason, count%a.maxOlderEvents()), func(uint64) uint64 { return sequence })
	if err != nil {
		return err
	}
	return a.dropEvent(replaced)
}

// maxOlderEvents is storage.MaxOlderEvents, and shrinks with maxEvents in tests.
func (a *applier) maxOlderEvents() uint64 {
	return max(1, a.maxEvents*storage.MaxOlderEvents/storage.MaxEvents)
}

// swapNumber changes the decimal number under a key, and returns the former one. A missing or damaged number counts as
// 0, because a list of old events is no reason to stop a node.
func (a *applier) swapNumber(key []byte, change func(uint64) uint64) (uint64, error) {
	text, err := a.tx.Get(key)
	if err != nil {
		return 0, err
	}
	former, _ := strconv.ParseUint(string(text), 10, 64)
	return former, a.tx.Put(key, strconv.AppendUint(nil, change(former), 10))
}

// dropEvent removes an event with its index key, if it is there.
func (a *applier) dropEvent(sequence uint64) error {
	key := storage.StoredEventKey(sequence)
	document, err := a.tx.Get(key)
	if err != nil || document == nil {
		return err
	}
	event, err := readEventHead(document)
	if err != nil {
		return fmt.Errorf("read event %d: %w", sequence, err)
	}
	name := eventName(key)
	if err := a.tx.Delete(storage.ByEventSubject.Key(storage.EventSubject(event.kind, event.name), name)); err != nil {
		return err
	}
	a.events = append(a.events, storage.Event{Index: a.index, Type: storage.EventDelete, Kind: storage.KindEvent, Key: name, Project: storage.ProjectOfEvent(document)})
	return a.tx.Delete(key)
}

// eventName is an event's name in the index and for watchers: its sequence in 20 digits.
func eventName(key []byte) string { return string(key[len(storage.StoredEventPrefix):]) }

// eventHead has the members of a stored event that the rules read.
type eventHead struct{ kind, name, reason string }

// readEventHead reads no further than the reason, which follows the kind and the name.
func readEventHead(document []byte) (eventHead, error) {
	var head eventHead
	err := members(document, func(member string, value jsontext.Value) (bool, error) {
		switch member {
		case "kind":
			return true, json.Unmarshal(value, &head.kind)
		case "name":
			return true, json.Unmarshal(value, &head.name)
		case "reason":
			return false, json.Unmarshal(value, &head.reason)
		}
		return true, nil
	})
	return head, err
}
