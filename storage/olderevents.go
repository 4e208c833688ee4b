package storage

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// KeepOlderEvents raises the state to OlderEventsFormat. From then on, an event that leaves the newest MaxEvents stays
// until MaxOlderEvents more of the same reason have left them. So frequent events, such as the connections of a fleet
// that is off at night, push out only events of their own reason.
type KeepOlderEvents struct{}

func (KeepOlderEvents) command() {}

// MaxOlderEvents is how many events of each reason are kept beyond the newest MaxEvents.
const MaxOlderEvents = 5_000

// OlderEventPrefix is the prefix of the keys that list the older events. They are never announced to watchers.
const OlderEventPrefix = "older_events/"

// OlderEventCountKey is the key that counts the older events of a reason, including those that were dropped.
func OlderEventCountKey(reason string) []byte { return []byte(OlderEventPrefix + "count/" + reason) }

// OlderEventKey is the key of one slot in the ring of a reason's older events.
func OlderEventKey(reason string, slot uint64) []byte {
	return fmt.Appendf(nil, "%s%d/%s", OlderEventPrefix, slot, reason)
}

// eventsShouldLast is the time for which operators expect to find an event.
const eventsShouldLast = 30 * 24 * time.Hour

// NeedsOlderEvents reports whether it is time for KeepOlderEvents, because events arrive so fast that the newest
// MaxEvents would cover less than 30 days. It judges by half of them, so that none has been dropped yet. A quieter
// state keeps its format.
func NeedsOlderEvents(r Reader, now time.Time) (bool, error) {
	format, err := FormatOfContent(r)
	if err != nil || format >= OlderEventsFormat {
		return false, err
	}
	newest, err := NewestEvent(r)
	if err != nil || newest <= MaxEvents/2 {
		return false, err
	}
	document, err := r.Get(StoredEventKey(newest - MaxEvents/2))
	if err != nil || document == nil {
		return false, err
	}
	event, err := model.ParseEvent(document)
	return err == nil && now.Sub(event.At) < eventsShouldLast/2, err
}

// BeforeNewestEvents returns the sequence that precedes the newest MaxEvents. Up to it, events may be missing.
func BeforeNewestEvents(newest uint64) uint64 { return newest - min(newest, MaxEvents) }
