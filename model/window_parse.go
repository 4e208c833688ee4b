package model

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // the image has no zones

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// WindowExample is a window as users write it.
const WindowExample = "Mon-Fri 01:00-05:00 Europe/Oslo"

const maxWindowLength = 200

var (
	// windowForm captures the days, the two times and the zone.
	windowForm  = regexp.MustCompile(`^([\pL ,-]*)(\d\d?:\d\d) ?- ?(\d\d?:\d\d)(?: (.*))?$`)
	offsetForm  = regexp.MustCompile(`^(?:UTC|GMT) ?([+-]) ?(\d\d?)(?::([0-5]\d))?$`)
	zoneWord    = regexp.MustCompile(`[a-z]+`)
	plainDashes = strings.NewReplacer("–", "-", "—", "-", "−", "-", "‑", "-")
)

// WindowOf returns the window of a stored cluster. If this node can't read it, the cluster counts as frozen.
func WindowOf(text string) *Window {
	w, err := ParseWindow(text)
	if err != nil {
		return &Window{}
	}
	return w
}

// ParseWindow reads a value of Cluster.Window. The result is nil for "" and WindowAlways.
func ParseWindow(text string) (w *Window, err error) {
	if len(text) > maxWindowLength {
		return nil, fmt.Errorf("must have at most %d bytes", maxWindowLength)
	}
	plain := plainDashes.Replace(strings.Join(strings.Fields(text), " "))
	switch parts := windowForm.FindStringSubmatch(plain); {
	case text == "", strings.EqualFold(plain, WindowAlways):
	case strings.EqualFold(plain, WindowNever):
		w = &Window{}
	case parts == nil:
		err = fmt.Errorf("is %s", decode.Quote(text))
	default:
		w, err = newWindow(parts[1], parts[2], parts[3], parts[4])
	}
	if err != nil {
		return nil, fmt.Errorf("%w; write a window such as %q, or always, or never", err, WindowExample)
	}
	return w, nil
}

func newWindow(days, from, to, zone string) (*Window, error) {
	var w Window
	var errs [4]error
	w.days, errs[0] = parseDays(days)
	w.from, errs[1] = parseTimeOfDay(from)
	w.to, errs[2] = parseTimeOfDay(to)
	w.zone, errs[3] = parseZone(zone)
	switch err := cmp.Or(errs[:]...); {
	case err != nil:
		return nil, err
	case w.from == secondsPerDay:
		return nil, errors.New("begins at 24:00, which is 00:00 of the next day")
	case w.from == w.to:
		return nil, errors.New("ends when it begins; a whole day is 00:00-24:00")
	}
	return &w, nil
}

// parseTimeOfDay returns the seconds after midnight. windowForm has checked the digits.
func parseTimeOfDay(text string) (int, error) {
	hours, minutes, _ := strings.Cut(text, ":")
	hour, _ := strconv.Atoi(hours)
	minute, _ := strconv.Atoi(minutes)
	if second := (hour*60 + minute) * 60; minute < 60 && second <= secondsPerDay {
		return second, nil
	}
	return 0, fmt.Errorf("has %s, which is no time of day", text)
}

// parseDays reads a list of days and ranges of days. An empty list means all days.
func parseDays(text string) (days [7]bool, _ error) {
	items := strings.Fields(strings.NewReplacer(" - ", "-", " -", "-", "- ", "-", ",", " ").Replace(text))
	if len(items) == 0 {
		items = []string{"Mon-Sun"}
	}
	for _, item := range items {
		names := strings.Split(item, "-")
		first, last := weekday(names[0]), weekday(names[len(names)-1])
		if first < 0 || last < 0 || len(names) > 2 {
			return days, fmt.Errorf("has %s, which is no day and no range of days", decode.Quote(item))
		}
		for days[last] = true; first != last; first = (first + 1) % 7 {
			days[first] = true
		}
	}
	return days, nil
}

// weekday returns the day whose name begins with at least three given letters, or -1.
func weekday(name string) time.Weekday {
	for day := range time.Weekday(7) {
		if len(name) >= 3 && strings.HasPrefix(strings.ToLower(day.String()), strings.ToLower(name)) {
			return day
		}
	}
	return -1
}

// zoneAreas are the beginnings of the names that all nodes know. A machine may have further zones of its own.
var zoneAreas = []string{"africa", "america", "antarctica", "arctic", "asia", "atlantic", "australia", "canada", "europe", "indian", "pacific", "us"}

// zonesMeant has the zones that people usually mean by an abbreviation, which names only summer or winter time.
var zonesMeant = map[string]string{
	"CET CEST": "Europe/Berlin", "EET EEST": "Europe/Helsinki", "WET WEST": "Europe/Lisbon", "GMT BST": "Europe/London",
	"ET EST EDT": "America/New_York", "CT CST CDT": "America/Chicago", "MT MST MDT": "America/Denver", "PT PST PDT": "America/Los_Angeles",
	"IST": "Asia/Kolkata", "ICT": "Asia/Bangkok", "JST": "Asia/Tokyo", "AEST AEDT": "Australia/Sydney",
}

func parseZone(name string) (*time.Location, error) {
	upper := strings.ToUpper(name)
	area, _, hasArea := strings.Cut(strings.ToLower(name), "/")
	switch offset := offsetForm.FindStringSubmatch(upper); {
	case name == "":
		return nil, errors.New("needs a time zone")
	case upper == "UTC", upper == "ETC/UTC":
		return time.UTC, nil
	case offset != nil:
		hours, _ := strconv.Atoi(offset[1] + offset[2])
		minutes, _ := strconv.Atoi(offset[1] + cmp.Or(offset[3], "0"))
		if -12 <= hours && hours <= 14 {
			return time.FixedZone(strings.ReplaceAll(upper, " ", ""), (hours*60+minutes)*60), nil
		}
	case area == "etc":
		return nil, fmt.Errorf("has the zone %s, whose sign is the reverse of the usual one; use an offset such as UTC+1, or a city", decode.Quote(name))
	case hasArea && slices.Contains(zoneAreas, area):
		if zone := cmp.Or(loadZone(name), loadZone(zoneSpelling(name))); zone != nil {
			return zone, nil
		}
	}
	for abbreviations, meant := range zonesMeant {
		if slices.Contains(strings.Fields(abbreviations), upper) {
			return nil, fmt.Errorf("has the zone %s, which does not say when clocks change; use the name of a city, such as %s", decode.Quote(name), meant)
		}
	}
	return nil, fmt.Errorf("has the unknown time zone %s", decode.Quote(name))
}

// zoneSpelling returns a zone's name in the letter case that nearly all names have.
func zoneSpelling(name string) string {
	return zoneWord.ReplaceAllStringFunc(strings.ReplaceAll(strings.ToLower(name), " ", "_"), func(word string) string {
		switch word {
		case "au", "es", "of":
			return word
		case "us":
			return "US"
		}
		return strings.ToUpper(word[:1]) + word[1:]
	})
}

// zones holds the zones that were loaded, by name. Loading one reads a file.
var zones sync.Map

// loadZone returns nil if there is no such zone.
func loadZone(name string) *time.Location {
	known, _ := zones.Load(name)
	if zone, is := known.(*time.Location); is {
		return zone
	}
	zone, err := time.LoadLocation(name)
	if err != nil || strings.Contains(name, "//") || strings.Contains(name, ".") { // only a file system would accept those
		return nil
	}
	zones.Store(name, zone)
	return zone
}
