package model

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestWaysToWriteAWindow(t *testing.T) {
	t.Parallel()
	saturday := time.Date(2027, 1, 2, 12, 0, 0, 0, time.UTC)
	const monday = "Mon 4 Jan 01:00 CET until Mon 4 Jan 05:00 CET"
	for text, want := range map[string]string{
		WindowExample:                                    monday,
		"mon-fri 1:00-5:00 europe/oslo":                  monday,
		"MONDAY – FRIDAY 01:00 – 05:00 EUROPE/OSLO":      monday,
		" Mon, Wed,Thurs,\u00a001:00—05:00 Europe/Oslo ": monday,
		"Fri-Mon 01:00-05:00 Europe/Oslo":                "Sun 3 Jan 01:00 CET until Sun 3 Jan 05:00 CET",
		"Sat 23:00-02:00 utc":                            "Sat 2 Jan 23:00 UTC until Sun 3 Jan 02:00 UTC",
		"Sun Mon 00:00-24:00 UTC":                        "Sun 3 Jan 00:00 UTC until Tue 5 Jan 00:00 UTC",
		"22:00-00:00 UTC+1":                              "Sat 2 Jan 22:00 UTC+1 until Sun 3 Jan 00:00 UTC+1",
		"08:45-09:00 gmt-3:30":                           "Sat 2 Jan 08:45 GMT-3:30 until Sat 2 Jan 09:00 GMT-3:30",
		"01:00-02:00 america/port-au-prince":             "Sun 3 Jan 01:00 EST until Sun 3 Jan 02:00 EST",
		"01:00-02:00 America/New York":                   "Sun 3 Jan 01:00 EST until Sun 3 Jan 02:00 EST",
	} {
		w, err := ParseWindow(text)
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if span := w.Span(saturday); WindowTime(span.Opens)+" until "+WindowTime(span.Closes) != want {
			t.Errorf("%q: got %+v, want %s", text, span, want)
		}
	}
	if w := WindowOf("13:00-14:00 UTC+1"); !w.IsOpen(saturday) {
		t.Error("UTC+1 is not east of Greenwich")
	}
	for text, open := range map[string]bool{"": true, "Always": true, "00:00-24:00 UTC": true, "NEVER": false, "unreadable": false} {
		if w := WindowOf(text); w.IsOpen(saturday) != open || w.IsFrozen() == open || !w.NextChange(saturday).IsZero() {
			t.Errorf("%q: got %+v, want one that stays open: %v", text, w, open)
		}
	}
}

func TestRefusedWindows(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		" ": `is " "`, "1am-5am UTC": "is", "01:00-05:00": "needs a time zone", "Mo 01:00-05:00 UTC": `"Mo", which is no day`,
		"Mon-Wed-Fri 01:00-05:00 UTC": "no range of days", "01:60-05:00 UTC": "01:60, which is no time", "01:00-24:01 UTC": "24:01",
		"24:00-05:00 UTC": "begins at 24:00", "05:00-05:00 UTC": "00:00-24:00", "01:00-05:00 cet": "such as Europe/Berlin",
		"01:00-05:00 Etc/GMT+1": "UTC+1", "01:00-05:00 Local": "unknown time zone", "01:00-05:00 UTC+15": "unknown time zone",
		"01:00-05:00 Europe/Olso": "unknown time zone", "01:00-05:00 Europe/./Oslo": "unknown time zone", "01:00-05:00 posix/Europe/Oslo": "unknown time zone",
	} {
		if _, err := ParseWindow(text); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), WindowExample) {
			t.Errorf("%q: got %v, want %q and the example", text, err, want)
		}
	}
}

// The zones have half hours, and change their clocks by half an hour, at midnight, or not at all.
func TestWindowsAgreeWithTheWallClock(t *testing.T) {
	t.Parallel()
	// Each pair of times has an end in the hour that its zone leaves out or repeats.
	for zone, times := range map[string][2]int{
		"Europe/Oslo": {150, 300}, "America/St_Johns": {1410, 105}, "Australia/Lord_Howe": {105, 135}, "America/Santiago": {1410, 30}, "Asia/Kathmandu": {0, 30},
	} {
		t.Run(zone, func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(len(zone)), 0))
			day := func() string { return time.Weekday(random.IntN(7)).String()[:3] }
			compareWithWallClock(t, zone, "Sat,Sun", times[0], times[1])
			from := random.IntN(1440)
			compareWithWallClock(t, zone, day()+","+day(), from, (from+1+random.IntN(1439))%1440)
		})
	}
}

// compareWithWallClock reads the clock every minute of a leap year. from and to are minutes after midnight.
func compareWithWallClock(t *testing.T, zone, days string, from, to int) {
	t.Helper()
	text := fmt.Sprintf("%s %d:%02d-%d:%02d %s", days, from/60, from%60, to/60, to%60, zone)
	w := WindowOf(text)
	place, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	reads := func(at time.Time) bool {
		local := at.In(place)
		sinceFrom := (local.Hour()*60 + local.Minute() - from + 1440) % 1440
		began := time.Date(local.Year(), local.Month(), local.Day(), local.Hour(), local.Minute()-sinceFrom, 0, 0, time.UTC)
		return sinceFrom < (to-from+1440)%1440 && strings.Contains(days, began.Weekday().String()[:3])
	}
	first := time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC)
	was, next := reads(first), w.NextChange(first)
	for at := first; at.Before(first.Add(370 * 24 * time.Hour)); at = at.Add(time.Minute) {
		open := reads(at)
		if w.IsOpen(at) != open || (open != was) != at.Equal(next) {
			t.Fatalf("%s at %v: the clock says open: %v, after %v; got %v, and the next change at %v", text, at.In(place), open, was, w.IsOpen(at), next)
		}
		if open != was || at.Unix()%(433*60) == 0 {
			was, next = open, w.NextChange(at.Add(1500*time.Millisecond))
		}
	}
}
