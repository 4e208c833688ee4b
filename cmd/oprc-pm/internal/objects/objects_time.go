package objects

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// timePattern finds the day, the time of the day, and the zone. Days with slashes or dots are left out, because
// countries order their parts differently.
var timePattern = regexp.MustCompile(`^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$`)

// parseTime returns the zero time for a text that is no time. now has the zone of a text that names none.
func parseTime(text string, now time.Time) (time.Time, error) {
	if age, err := time.ParseDuration(strings.TrimSuffix(text, " ago")); err == nil && age > 0 {
		return now.Add(-age), nil
	}
	parts := timePattern.FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, nil
	}
	day, clock := parts[1], parts[2]
	zone := zoneOf(parts[3], now.Location())
	if zone == nil {
		return time.Time{}, nil
	}
	if day == "" {
		day = now.In(zone).Format(time.DateOnly)
	}
	if strings.Count(clock, ":") == 1 {
		clock += ":00"
	}
	wall, err := time.Parse(time.DateTime, day+" "+clock)
	if err != nil {
		return time.Time{}, nil //nolint:nilerr // The node lists the forms of a time.
	}
	return inZone(wall, zone)
}

// zoneOf takes a zone that timePattern has found, or "" for the local one. It returns nil for an impossible offset.
func zoneOf(text string, local *time.Location) *time.Location {
	if text == "" {
		return local
	}
	for _, layout := range []string{"Z07:00", "Z0700", "Z07", "MST"} {
		if at, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return at.Location()
		}
	}
	return nil
}

// inZone returns the moment at which the clocks of a zone show what wall shows in UTC. time.Date would choose silently in
// an hour that a change of the clocks repeats.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var moments []time.Time
	for _, aside := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wall.Add(aside).In(zone).Zone()
		at := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, itsOffset := at.Zone(); itsOffset == offset {
			moments = append(moments, at)
		}
	}
	if len(moments) == 0 {
		return time.Time{}, fmt.Errorf("the clocks have skipped that time; add an offset, as in %s", wall.In(zone).Format(time.RFC3339))
	}
	if first, last := moments[0], moments[len(moments)-1]; !first.Equal(last) {
		return time.Time{}, fmt.Errorf("the clocks have shown that time twice; add the offset: %s or %s", first.Format(time.RFC3339), last.Format(time.RFC3339))
	}
	return moments[0], nil
}
