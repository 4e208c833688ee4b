package backup

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

func TestTheDefaultReadsOnlyThroughGuards(t *testing.T) {
	t.Parallel()
	s := Subject{Units: []model.UnitStatus{
		{Cluster: "a", UnitProtection: model.UnitProtection{Disk: model.UnitDisk{ServesObjects: true}}},
		{Cluster: "b", UnitProtection: model.UnitProtection{Disk: model.UnitDisk{Reason: model.ReasonGuardDropped}}},
		{Cluster: "c", UnitProtection: model.UnitProtection{Disk: model.UnitDisk{Reason: model.ReasonGuardSilent}}},
		{Cluster: "d"},
	}}
	for i := range s.Units {
		s.Units[i].Phase = model.UnitRunning
	}
	s.BackupStatus.ByDefault = true
	if got := model.NameList(s.scheduledClusters()); got != model.NameList([]string{"a", "c"}) {
		t.Errorf("the default backs up %s, want a and c", got)
	}
	s.Backup = &model.BackupPolicy{Interval: "24h"}
	if got := s.scheduledClusters(); len(got) != len(s.Units) {
		t.Errorf("a written policy backs up %v, want all", got)
	}
}

// Fault: Two nodes each have a directory of their own. Later the second one gets that of the first.
// Expected: The destination counts as shared only then, and stays so while the second node is down.
func TestNodesFindEachOtherAtTheDestination(t *testing.T) {
	inWorld(t, 0, 2, func(w *world) {
		var told atomic.Int32
		start := func(own, other string, d Destination) (_ *SharedDestinationCheck, stop func()) {
			s := &SharedDestinationCheck{
				Archive:  &Archive{Destinations: []Destination{d}, Logger: w.Logger, SpareBytes: w.SpareBytes},
				Nodes:    func() (string, []string) { return own, []string{other} },
				OnShared: func(context.Context) { told.Add(1) },
			}
			ctx, cancel := context.WithCancel(w.Context())
			var running sync.WaitGroup
			running.Go(func() { s.Run(ctx) })
			w.pass(time.Minute)
			return s, func() {
				cancel()
				running.Wait()
			}
		}
		first, stopFirst := start("n1", "n2", w.Destinations[0])
		defer stopFirst()
		_, stop := start("n2", "n1", w.Destinations[1])
		stop()
		if got := first.ProblemReason(); got != model.ReasonDestinationNotShared || told.Load() != 0 {
			w.Errorf("with two directories, got %q and %d calls", got, told.Load())
		}
		second, stop := start("n2", "n1", w.Destinations[0])
		stop()
		w.pass(time.Hour)
		if got := first.ProblemReason() + second.ProblemReason(); got != "" || told.Load() != 2 {
			w.Errorf("with one directory, got %q and %d calls, want one for each node", got, told.Load())
		}
	})
}
