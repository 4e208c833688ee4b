package trend

import (
	"testing"
	"time"
	"unsafe"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// run plays a node for whole minutes after noon. work runs before each sample.
func run(from, to int, work func(r *Recorder, read *Reading)) *Recorder {
	now := noon.Add(time.Duration(from)*time.Minute - Interval)
	r, read := NewRecorder(now), Reading{Ready: true}
	for range (to - from) * int(time.Minute/Interval) {
		now = now.Add(Interval)
		work(r, &read)
		r.Sample(now, read)
	}
	return r
}

func leader(r *Recorder, read *Reading) {
	read.IsLeader, read.Units, read.CRMCalls = true, 7, read.CRMCalls+50
	for range 20 {
		r.CountWrite()
	}
	for range 98 {
		r.ObserveRequest(400 * time.Microsecond)
	}
}

func follower(r *Recorder, read *Reading) {
	read.Units = 7
	for range 10 {
		r.CountWrite()
	}
	r.CountEdit()
	r.ObserveRequest(60 * time.Millisecond)
	r.ObserveRequest(60 * time.Millisecond)
}

func TestSum(t *testing.T) {
	t.Parallel()
	unready := func(_ *Recorder, read *Reading) { read.Ready, read.Units = false, 9 }
	stalled := func(r *Recorder, _ *Reading) { r.ObserveRequest(time.Minute) }
	for name, c := range map[string]struct {
		rings [][]Minute
		// minute is the one to compare; the hour ends in minute 69.
		minute int
		want   model.TrendMinute
	}{
		"rates add up and units do not": {
			[][]Minute{run(0, 70, leader).Minutes(), run(0, 70, follower).Minutes()}, 10,
			model.TrendMinute{UnitsRunning: new(7), ChangesPerSecond: new(3.0), LatencyMS: new(75.0), CRMCallsPerSecond: new(5.0), Edits: 6},
		},
		"nodes have counted for different times": {
			[][]Minute{{{UnixMinute: noon.Unix()/60 + 69, Seconds: 10, WasLeader: true, CRMCalls: 50}}, {{UnixMinute: noon.Unix()/60 + 69, Seconds: 20, Changes: 20}}}, 69,
			model.TrendMinute{UnitsRunning: new(0), ChangesPerSecond: new(1.0), CRMCallsPerSecond: new(5.0)},
		},
		"before the start": {[][]Minute{run(30, 70, leader).Minutes()}, 29, model.TrendMinute{}},
		"the leader is gone with its ring": {
			[][]Minute{nil, run(0, 70, follower).Minutes()}, 69,
			model.TrendMinute{UnitsRunning: new(7), ChangesPerSecond: new(1.0), LatencyMS: new(99.5), Edits: 6, Partial: true},
		},
		"a node has not sampled the current minute yet": {
			[][]Minute{run(0, 69, leader).Minutes(), run(0, 70, follower).Minutes()}, 69,
			model.TrendMinute{UnitsRunning: new(7), Edits: 6},
		},
		"a node without a leader":   {[][]Minute{run(0, 70, unready).Minutes()}, 40, model.TrendMinute{ChangesPerSecond: new(0.0)}},
		"slower than the buckets":   {[][]Minute{run(0, 70, stalled).Minutes()}, 40, model.TrendMinute{UnitsRunning: new(0), ChangesPerSecond: new(0.0), LatencyMS: new(10_000.0)}},
		"figures of an hour ago":    {[][]Minute{run(0, 5, leader).Minutes()}, 62, model.TrendMinute{}},
		"a clock that is far ahead": {[][]Minute{run(100, 170, leader).Minutes()}, 50, model.TrendMinute{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := Sum(noon.Add(69*time.Minute+55*time.Second), c.rings)
			c.want.At = noon.Add(time.Duration(c.minute) * time.Minute)
			if diff := cmp.Diff(got[c.minute-10], c.want); diff != "" {
				t.Errorf("(-got +want):\n%s", diff)
			}
		})
	}
}

func TestRingIsSmall(t *testing.T) {
	t.Parallel()
	if size := unsafe.Sizeof(Recorder{}); size > 6<<10 {
		t.Errorf("a recorder has %d bytes, want at most 6 KiB", size)
	}
}
