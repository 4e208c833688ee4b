package health

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Reasons of the events that say whether a site's classes would start after a power cut without the site's uplink.
const (
	EventNeedsUplink   = "SiteNeedsUplink"
	EventStartsOffline = "SiteStartsOffline"
)

// offlineStart returns what would keep a site's classes from starting without the uplink, or nil if that is unknown.
// inspected holds the site-wide obstacles, which belong to no single unit, from this leader's inspection of the site.
// If inspected is nil, this leader has not inspected the site yet, and the obstacles in the recorded health are kept.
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

// offlineEvents returns an event if a site has begun or ceased to need its uplink for starting its classes.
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
