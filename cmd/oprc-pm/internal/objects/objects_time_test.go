package objects

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestSpellingsOfATime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 1, 3, 0, 30, 0, 0, berlin)
	const none = "0001-01-01T00:00:00Z"
	for text, want := range map[string]string{
		"2027-01-02 14:05":          "2027-01-02T13:05:00Z",
		"2027-01-02T14:05:06":       "2027-01-02T13:05:06Z",
		"2027-01-02T14:05:06.5Z":    "2027-01-02T14:05:06Z",
		"2027-01-02 14:05:06 UTC":   "2027-01-02T14:05:06Z",
		"2027-01-02 14:05:06-03:30": "2027-01-02T17:35:06Z",
		"2027-01-02 14:05 +0200":    "2027-01-02T12:05:00Z",
		"2027-01-02 14:05:06+02":    "2027-01-02T12:05:06Z",
		"0:15":                      "2027-01-02T23:15:00Z",
		"23:15Z":                    "2027-01-02T23:15:00Z",
		"2h":                        "2027-01-02T21:30:00Z",
		"1h30m ago":                 "2027-01-02T22:00:00Z",
		"2026-10-25 01:59":          "2026-10-24T23:59:00Z",
		"2026-10-25 03:00":          "2026-10-25T02:00:00Z",
		"2026-10-25 02:30+02:00":    "2026-10-25T00:30:00Z",
		"2026-10-25 02:30":          "twice; add the offset: 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00",
		"2026-03-29 02:30":          "skipped that time",
		"2027-01-02 14:05+99":       none,
		"2027-02-30 14:05":          none,
		"02.01.2027 14:05":          none,
		"20270102T140500Z-0f3a91c2": none,
		"latest":                    none,
		"0":                         none,
		"-2h":                       none,
		"":                          none,
	} {
		at, err := parseTime(text, now)
		got := at.UTC().Format(time.RFC3339)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
