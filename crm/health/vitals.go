package health

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// vitalsIntervals is the minimum time between requests for a site's vitals (disk usage, clock offset and pod
	// evictions), as a multiple of Config.Interval. So every fourth probe of a healthy site asks for them: once a
	// minute, by default.
	vitalsIntervals = 18
	// An alarm begins at the From limit, and ends when the value is back at the Until limit. So a value that hovers
	// around one limit causes no writes to the store. The disk limits are percentages; the kubelet evicts pods at 85 to
	// 95 %.
	diskLowFrom, diskLowUntil       = 80, 75
	clockWrongFrom, clockWrongUntil = 5 * time.Minute, 4 * time.Minute
)

// vitalAlarm is one way in which the vitals of a site need attention.
type vitalAlarm struct {
	// text returns the alarm's message, or "" if the alarm is off.
	text func(*model.SiteVitals) string
	// begins and ends are the reasons of the events for the start and the end of the alarm. relief is the message of
	// the event for the end.
	begins, ends, relief string
}

var vitalAlarms = []vitalAlarm{
	{(*model.SiteVitals).EvictionText, model.ReasonPodsEvicted, "EvictionEnded", "the evicted pods can start again"},
	{diskAdvice, "DiskLow", "DiskHasRoom", "no disk is known to be almost full any more"},
	{clockAdvice, "ClockWrong", "ClockRight", "its clock is right again"},
}

func diskAdvice(v *model.SiteVitals) string {
	switch {
	case !v.DiskLow:
		return ""
	case v.Disk.Shared:
		return fmt.Sprintf("the machine's disk is %d %% full: free some space on it; a larger claim does not help with this storage class", v.Disk.Percent())
	}
	return fmt.Sprintf("the disk of claim %[1]s is %[2]d %% full: raise its size at the site, with kubectl edit pvc %[1]s", v.Disk.Claim, v.Disk.Percent())
}

func clockAdvice(v *model.SiteVitals) string {
	if !v.ClockWrong {
		return ""
	}
	return "its clock is " + v.ClockText() + ": check the machine's time service"
}

// evaluateVitals converts what an agent has reported into the site's vitals, and sets the alarms. before holds the
// previous vitals, and may be nil.
func evaluateVitals(before *model.SiteVitals, found kube.Vitals, at time.Time) *model.SiteVitals {
	before = cmp.Or(before, &model.SiteVitals{})
	v := &model.SiteVitals{At: at, ClockAhead: int64(found.ClockAhead / time.Second), EvictedFor: printable(found.EvictedFor, maxVersion)}
	v.Images = model.SiteImages{CRM: printable(found.Images.CRM, maxName), Guard: printable(found.Images.Guard, maxName)}
	if found.Disk != nil {
		v.Disk = &model.SiteDisk{DiskSpace: found.Disk.DiskSpace, Claim: printable(found.Disk.Claim, maxName), Shared: found.Disk.Shared}
		v.DiskLow = v.Disk.Percent() >= diskLowFrom || before.DiskLow && v.Disk.Percent() > diskLowUntil
	}
	if before.DiskLow && !v.DiskLow && found.Partial && !sameDisk(before.Disk, v.Disk) {
		v.Disk, v.DiskLow = before.Disk, true // the guard of the full disk may be the silent one
	}
	off := found.ClockAhead.Abs()
	v.ClockWrong = off > clockWrongFrom || before.ClockWrong && off > clockWrongUntil
	var texts []string
	for _, alarm := range vitalAlarms {
		if text := alarm.text(v); text != "" {
			texts = append(texts, text)
		}
	}
	v.Attention = strings.Join(texts, "; ")
	return v
}

func sameDisk(a, b *model.SiteDisk) bool { return a != nil && b != nil && a.Claim == b.Claim }

// vitalEvents returns an event for each alarm that has begun or ended. Either vitals may be nil.
func vitalEvents(before, now *model.SiteVitals, name string) (events []model.Event) {
	before, now = cmp.Or(before, &model.SiteVitals{}), cmp.Or(now, &model.SiteVitals{})
	for _, alarm := range vitalAlarms {
		text := alarm.text(now)
		if (text == "") == (alarm.text(before) == "") {
			continue
		}
		event := model.Event{At: now.At, Kind: model.EventAboutCluster, Name: name, Cluster: name, Type: model.EventWarning, Reason: alarm.begins, Message: text}
		if text == "" {
			event.Type, event.Reason, event.Message = model.EventNormal, alarm.ends, alarm.relief
		}
		events = append(events, event)
	}
	return events
}

// askVitals requests a site's vitals if they are due. It is called after each probe that has found the agent connected,
// whether or not the CRM has answered.
func (r *run) askVitals(ctx context.Context, e *entry, cluster string) {
	r.mu.Lock()
	isDue := time.Since(e.vitalsAsked) >= vitalsIntervals*r.m.cfg.Interval
	if isDue {
		e.vitalsAsked = time.Now()
	}
	r.mu.Unlock()
	if !isDue {
		return
	}
	client, _ := r.m.deps.Fleet.Client(cluster)
	if kubernetes := crm.AccessOf(client).Kubernetes; kubernetes != nil {
		// An error is ignored: the previous vitals stay, and their timestamp shows that they are old.
		if found, err := kubernetes.SiteVitals(ctx); err == nil && r.takeVitals(e, found) {
			r.m.deps.VolumesChanged(cluster)
		}
	}
}

// takeVitals stores a site's new vitals, and queues events for the alarms that have begun or ended. It reports whether
// the site's units must be polled, because of a change at a guard (the sidecar in a data grid's pod).
func (r *run) takeVitals(e *entry, found kube.Vitals) (guardsChanged bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &e.state
	if r.entries[s.name] != e || s.health.Agent == nil {
		return false
	}
	before := s.health.Vitals
	e.written, e.writtenAt = found.WriteFingerprints, e.vitalsAsked
	s.health.Vitals = evaluateVitals(before, found, r.m.now())
	if events := vitalEvents(before, s.health.Vitals, s.name); len(events) > 0 {
		r.events, r.dirty[s.name] = append(r.events, events...), true
		wait.Wake(r.record)
	}
	r.m.metrics.showVitals(s.name, s.health.Vitals)
	return e.guards.update(found)
}

// guardDigests is what the last vitals of a site said about its guards.
type guardDigests struct {
	// findings and silent are GuardsDigest and SilentDigest of the last vitals. confirmedSilent is the last value of
	// silent that came twice in a row.
	findings, silent, confirmedSilent uint64
}

// update stores the digests of new vitals, and reports whether a guard has changed. A finding counts at once. Silence
// counts only if the same guards miss two requests in a row, because guards are late when a site or its link is
// overloaded, and polls would add to that load.
func (g *guardDigests) update(found kube.Vitals) (changed bool) {
	before := *g
	g.findings, g.silent = found.GuardsDigest, found.SilentDigest
	if g.silent == before.silent {
		g.confirmedSilent = g.silent
	}
	return g.findings != before.findings || g.confirmedSilent != before.confirmedSilent
}

// Vitals returns the vitals of all sites by name. The map is empty on a node that is not the leader. The caller must
// not change the values.
func (m *Monitor) Vitals() map[string]*model.SiteVitals {
	all := map[string]*model.SiteVitals{}
	if r := m.running.Load(); r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		for name, e := range r.entries {
			if e.state.health.Vitals != nil {
				all[name] = e.state.health.Vitals
			}
		}
	}
	return all
}

// WriteMarker returns the last write marker that a site has reported for a PersistentVolumeClaim, and when that report
// was requested. The marker (tunnel.GuardReport.WriteFingerprint) is a fingerprint that stays the same only while the
// data grid writes nothing to the volume. Only the leader knows it.
func (m *Monitor) WriteMarker(cluster, claim string) (written string, at time.Time) {
	if r := m.running.Load(); r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if e := r.entries[cluster]; e != nil {
			return e.written[claim], e.writtenAt
		}
	}
	return "", time.Time{}
}

// SiteClocks returns how far the clock of each site is ahead of this node's now. It has the sites that this node has
// measured since it leads, in no order.
func (m *Monitor) SiteClocks() (ahead []time.Duration) {
	r, now := m.running.Load(), time.Now()
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if vitals := e.state.health.Vitals; vitals != nil && !e.writtenAt.IsZero() {
			// Our wall clock may have been set since. The monotonic clock, which Round(0) strips, shows by how much.
			jump := now.Round(0).Sub(e.writtenAt.Round(0)) - now.Sub(e.writtenAt)
			ahead = append(ahead, time.Duration(vitals.ClockAhead)*time.Second-jump)
		}
	}
	return ahead
}

// LearnVitals is called on a follower with what Monitor.Vitals returned on the leader. It keeps those vitals, so that
// View can show current values on the follower too.
func (m *Monitor) LearnVitals(all map[string]*model.SiteVitals) { m.learned.Store(&all) }

// newerVitals returns the newer of two, either of which may be nil.
func newerVitals(a, b *model.SiteVitals) *model.SiteVitals {
	if a == nil || b != nil && b.At.After(a.At) {
		return b
	}
	return a
}
