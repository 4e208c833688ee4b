package model

import "time"

// The values of Cluster.Window that name no time.
const (
	// WindowAlways is the same as no window, but it replaces a stored one.
	WindowAlways = "always"
	// WindowNever freezes a cluster.
	WindowNever = "never"
)

const (
	secondsPerDay = 24 * 60 * 60
	// windowHorizon limits the search for the next opening. A weekly window is skipped if it lies in the hour that
	// a change of the clocks leaves out.
	windowHorizon = 16 * 24 * time.Hour
)

// Window is the time in which the serving units of a cluster may change. It goes by the wall clock of its zone.
// A nil Window is always open, and the zero value never. A Window does not change.
type Window struct {
	// days are those on which the window begins, by time.Weekday.
	days [7]bool
	// from and to are seconds after midnight. If to is less than from, it is on the next day.
	from, to int
	zone     *time.Location
}

// WindowSpan is one period in which a window is open.
type WindowSpan struct {
	// Opens is zero if the window is open already. Closes is zero if it does not close.
	Opens  time.Time `json:"opens,omitzero"`
	Closes time.Time `json:"closes,omitzero"`
}

// IsFrozen reports whether the window never opens.
func (w *Window) IsFrozen() bool { return w != nil && w.zone == nil }

// IsOpen reports whether the window is open at a time.
func (w *Window) IsOpen(at time.Time) bool {
	if w == nil || w.IsFrozen() {
		return w == nil
	}
	local := at.In(w.zone)
	second, today := secondOfDay(local), local.Weekday()
	if w.from < w.to {
		return w.days[today] && w.from <= second && second < w.to
	}
	return w.days[today] && second >= w.from || w.days[(today+6)%7] && second < w.to
}

// NextChange returns the first time after at when the window opens or closes, in the window's zone. It returns the
// zero time if there is none.
func (w *Window) NextChange(at time.Time) time.Time {
	if w == nil || w.IsFrozen() {
		return time.Time{}
	}
	wasOpen := w.IsOpen(at)
	for t := at.In(w.zone).Truncate(time.Second); t.Sub(at) < windowHorizon; {
		if t = w.nextEdge(t); w.IsOpen(t) != wasOpen {
			return t
		}
	}
	return time.Time{}
}

// nextEdge returns the next time when the wall clock shows one end of the window, or is changed.
func (w *Window) nextEdge(t time.Time) time.Time {
	until := func(second int) int { return (second-secondOfDay(t)+secondsPerDay-1)%secondsPerDay + 1 }
	edge := t.Add(time.Duration(min(until(w.from), until(w.to))) * time.Second)
	if _, changed := t.ZoneBounds(); changed.After(t) && changed.Before(edge) {
		return changed
	}
	return edge
}

func secondOfDay(t time.Time) int {
	hour, minute, second := t.Clock()
	return (hour*60+minute)*60 + second
}

// Span returns the present or the next period in which the window is open. It returns nil for a window that
// is nil or frozen.
func (w *Window) Span(now time.Time) *WindowSpan {
	switch {
	case w == nil, w.IsFrozen():
		return nil
	case w.IsOpen(now):
		return &WindowSpan{Closes: w.NextChange(now)}
	}
	opens := w.NextChange(now)
	return &WindowSpan{Opens: opens, Closes: w.NextChange(opens)}
}

// WindowTime formats a time at which a window opens or closes, in the time's own zone.
func WindowTime(t time.Time) string { return t.Format("Mon 2 Jan 15:04 MST") }
