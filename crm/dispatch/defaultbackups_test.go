package dispatch

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestWhichDeploymentsAreBackedUpByDefault(t *testing.T) {
	t.Parallel()
	const none, notShared = model.ReasonNoBackupDestination, model.ReasonDestinationNotShared
	nightly, optOut := &model.BackupPolicy{Interval: "24h"}, &model.BackupPolicy{Enabled: new(false), Interval: "24h"}
	for name, c := range map[string]struct {
		written                           *model.BackupPolicy
		trouble                           string
		older, inMemory, begun, unguarded bool
		wantDefault                       bool
		wantReason                        string
	}{
		"new":                        {wantDefault: true},
		"in memory":                  {inMemory: true, trouble: none},
		"older":                      {older: true, wantReason: model.ReasonBackupNotSet},
		"older, with a policy":       {older: true, written: nightly},
		"older, opted out":           {older: true, written: optOut},
		"opted out after its start":  {begun: true, written: optOut, trouble: none},
		"no destination":             {trouble: none, wantReason: none},
		"written, no destination":    {written: nightly, trouble: none, wantReason: none},
		"the destination is removed": {begun: true, trouble: none, wantDefault: true, wantReason: none},
		"not shared":                 {trouble: notShared, wantReason: notShared},
		"written, not shared":        {written: nightly, trouble: notShared},
		"a node joins later":         {begun: true, trouble: notShared, wantDefault: true},
		"no guard":                   {unguarded: true, wantDefault: true, wantReason: model.ReasonBackupNeedsGuard},
		"written, no guard":          {written: nightly, unguarded: true},
	} {
		x := &backups{scope: &scope{deps: Deps{BackupDestinationProblem: func() string { return c.trouble }}}}
		d := model.Deployment{Backup: c.written}
		d.Defaults.Safe, d.BackupStatus.ByDefault = !c.older, c.begun
		units := []model.UnitStatus{{Phase: model.UnitRunning, UnitProtection: model.UnitProtection{Disk: model.UnitDisk{ServesObjects: !c.unguarded}}}}
		if !c.inMemory {
			d.VolumeClaim, units[0].Volume = "claim", &model.UnitVolume{Claim: "claim"}
		}
		x.addFailures(&d, units)
		status, _ := x.statusOf(&d, units)
		if got := units[0].Verdict().Reason; status.ByDefault != c.wantDefault || got != c.wantReason {
			t.Errorf("%s: got the default %t and the verdict %q, want %t and %q", name, status.ByDefault, got, c.wantDefault, c.wantReason)
		}
	}
}
