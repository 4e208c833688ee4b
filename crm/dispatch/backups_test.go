package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// backupLog stands in for the archive. Each cluster's backup takes another time, and that of failing fails.
type backupLog struct {
	w       *world
	mu      sync.Mutex
	failing string
	// made has an entry for each backup: its cluster, its revision and the images there at its end.
	made []string
}

func (l *backupLog) backUp(ctx context.Context, _, cluster string, revision uint64) error {
	if !wait.For(ctx, time.Duration(cluster[0]-'a'+1)*20*time.Minute) {
		return ctx.Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if cluster == l.failing {
		return errors.New("the share is full")
	}
	l.made = append(l.made, fmt.Sprintf("%s before %d with %s", cluster, revision, l.w.imagesIn(cluster)))
	return nil
}

func (l *backupLog) fail(cluster string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failing = cluster
}

// has checks the backups that were made since the last call.
func (l *backupLog) has(want ...string) {
	l.w.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.made, want) {
		l.w.t.Errorf("got the backups %q, want %q", l.made, want)
	}
	l.made = nil
}

// withBackupsFirst is withSites for a deployment with backup.before_change. The backups of a, b and c take 20, 40 and
// 60 minutes. That is within the deadline, unless the rollout has one of its own.
func withBackupsFirst(t *testing.T, rollout *model.Rollout, test func(t *testing.T, w *world, l *backupLog)) {
	withFleet(t, persistent("img:1"), func(t *testing.T, w *world) {
		l := &backupLog{w: w}
		w.backUpBefore = l.backUp
		w.stopLeader = w.lead(1)
		d := atEdge("edge", rollout)
		d.ChangeRollout(func(r *model.Rollout) { r.ProgressDeadline = cmp.Or(r.ProgressDeadline, new(model.Duration("90m"))) })
		d.Backup = &model.BackupPolicy{Interval: "24h", BeforeChange: true}
		w.runWithObjects(d)
		l.has()
		test(t, w, l)
	})
}

func TestAWaveWaitsForAllItsBackups(t *testing.T) {
	withBackupsFirst(t, &model.Rollout{Wave: new(model.Share("2")), MaxUnavailable: new(model.Share("2")), OnFailure: model.OnFailureRollback}, func(t *testing.T, w *world, l *backupLog) {
		w.putPackage(persistent("img:2"))
		w.pass(30 * time.Minute)
		if d := w.settlesAt("DEPLOYING Progressing 0 of 3 sites; 3 waiting"); d.RolloutStatus.Text() != "held in a, b: its objects are being backed up first" {
			t.Errorf("the rollout says %q", d.RolloutStatus.Text())
		}
		w.pass(10 * time.Minute)
		w.haveOwnObjects("img:2", "a", "b")
		w.pass(time.Hour)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		l.has("a before 2 with img:1", "b before 2 with img:1", "c before 2 with img:1")
	})
}

// Fault: The backup of one site fails.
// Expected: The rollout completes without it, and needs attention. The site catches up once a backup succeeds.
func TestASiteWhoseBackupFailsIsBehind(t *testing.T) {
	withBackupsFirst(t, &model.Rollout{Wave: new(model.Share("1"))}, func(t *testing.T, w *world, l *backupLog) {
		l.fail("a")
		w.putPackage(persistent("img:2"))
		w.pass(3 * time.Hour)
		d := w.settlesAt("RUNNING Complete 2 of 3 sites; 1 waiting")
		if s := d.Summary(); s.State != model.StateDegraded || !strings.Contains(s.Why, "held in a: its backup before the change failed, and will be repeated: the share is full") {
			t.Errorf("got %+v", s)
		}
		w.haveOwnObjects("img:1", "a")
		l.fail("")
		w.pass(time.Hour)
		if d = w.settlesAt("RUNNING Complete 3 of 3 sites"); d.Summary().State != model.StateRunning {
			t.Errorf("got %+v", d.Summary())
		}
		l.has("b before 2 with img:1", "c before 2 with img:1", "a before 2 with img:1")
	})
}

// Fault: A window closes during a backup, a site is offline, and the leader changes during another backup.
// Expected: Each site is backed up just before it changes, and never again for that revision.
func TestABackupComesJustBeforeItsChange(t *testing.T) {
	withBackupsFirst(t, &model.Rollout{ProgressDeadline: new(model.Duration("10m"))}, func(t *testing.T, w *world, l *backupLog) {
		w.setWindow("b", "01:00-01:30 UTC")
		w.setOffline("c", true)
		w.pass(5 * time.Minute)
		w.putPackage(persistent("img:2", "more"))
		w.pass(10 * time.Minute)
		w.stopLeader()
		w.lead(2)
		w.passUntil("12:00")
		l.has("a before 2 with img:1")
		if w.haveOwnObjects("img:1", "b"); !strings.Contains(new(w.deployment()).Summary().Why, "held in b: it was not prepared within 10m") {
			t.Errorf("got %+v", new(w.deployment()).Summary())
		}
		w.setWindow("b", "01:00-02:00 UTC")
		w.setOffline("c", false)
		w.passUntil("03:00")
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		l.has("c before 2 with img:1", "b before 2 with img:1")
	})
}

// Fault: A release fails its check. Then a unit is down, and an operator hurries a fix.
// Expected: The return, the unit that is down and the hurried release wait for no backup.
func TestWhatWaitsForNoBackup(t *testing.T) {
	withBackupsFirst(t, failsAtFirstSite(), func(t *testing.T, w *world, l *backupLog) {
		w.throwsIn("a")
		w.putPackage(persistent("img:bad"))
		w.pass(20 * time.Minute)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:1", "a", "b", "c")
		l.has("a before 2 with img:1")

		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:1", WaitingReason: "CrashLoopBackOff"}}})
		w.must(w.sims["a"].DeleteObject("deployments", platform.ResourceName(w.onlyUnitIn("a"))))
		w.pass(5 * time.Minute)
		d := atEdge("edge", nil)
		d.Backup = &model.BackupPolicy{Interval: "24h", BeforeChange: true}
		w.putPackage(persistent("img:3"))
		w.put(d)
		w.pass(5 * time.Minute)
		w.haveOwnObjects("img:3", "a")
		w.haveOwnObjects("img:1", "b", "c")
		w.liftWindows()
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		l.has()
	})
}
