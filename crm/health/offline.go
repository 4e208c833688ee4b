package health

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Reasons of the events that say whether a site would start offline.
const (
	EventNeedsUplink   = "SiteNeedsUplink"
	EventStartsOffline = "SiteStartsOffline"
)

// offlineStart returns whether a site would start offline, or nil if that is unknown. inspected is what the leader
// has found outside the units; until it has, the recorded obstacles stay.
func (m *Monitor) offlineStart(cluster string, inspected *model.OfflineStart) *model.OfflineStart {
	view, _ := m.deps.Inventory.Cluster(cluster)
	if inspected == nil {
		inspected = view.Health.OfflineStart
	}
	if inspected == nil || view.Units == 0 { // a site without units is not inspected
		return nil
	}
	start := &model.OfflineStart{Obstacles: inspected.Obstacles}
	for _, unit := range m.deps.Inventory.UnitsOn(cluster) {
		if unit.NeedsUplink {
			start.Units++
		}
	}
	return start
}

func offlineStartDiffers(a, b *model.OfflineStart) bool {
	if a == nil || b == nil {
		return a != b
	}
	return a.Units != b.Units || !slices.Equal(a.Obstacles, b.Obstacles)
}

// offlineEvents reports that a site has begun to need its uplink, or has ceased to.
func offlineEvents(before, now *model.OfflineStart, name string, at time.Time) []model.Event {
	event := model.Event{At: at, Kind: model.EventAboutCluster, Name: name, Cluster: name}
	switch {
	case now == nil, before.NeedsUplink() == now.NeedsUplink():
		return nil
	case now.NeedsUplink():
		event.Type, event.Reason, event.Message = model.EventWarning, EventNeedsUplink, model.NeedsUplinkText(name)
	default:
		event.Type, event.Reason, event.Message = model.EventNormal, EventStartsOffline, "its classes would start after a power cut without the uplink"
	}
	return []model.Event{event}
}
