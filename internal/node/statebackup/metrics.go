package statebackup

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

// Names of the metrics of this package; docs/metrics.md describes them.
const (
	metricRuns        = "oprc_backup_runs_total"
	metricRemoved     = "oprc_backup_removed_total"
	metricUnremoved   = "oprc_backup_removal_failures_total"
	metricSeconds     = "oprc_backup_seconds"
	metricLastSuccess = "oprc_backup_last_success_seconds"
	metricLastSize    = "oprc_backup_last_size_bytes"
	metricOverdue     = "oprc_backup_overdue"
)

type managerMetrics struct {
	ok, failed, removed, unremoved *metrics.Counter

	seconds           *metrics.PrometheusHistogram
	lastSuccess, size atomic.Int64
	// newest is the time of the newest scheduled backup, in nanoseconds since 1970. With several destinations, it is
	// the oldest of their times. Until the leader knows that time, it is when the leader started its work. It is 0 if
	// this node creates no scheduled backups.
	newest atomic.Int64
}

// intervalsUntilOverdue is the age, in backup intervals, above which the newest backup is reported as overdue. It is
// more than 1 because a full interval has always passed by the time the next backup starts.
const intervalsUntilOverdue = 2

func newManagerMetrics(set *metrics.Set, interval func() time.Duration, now func() time.Time) *managerMetrics {
	set = cmp.Or(set, metrics.NewSet())
	m := &managerMetrics{
		ok:      set.NewCounter(metricRuns + `{result="ok"}`),
		failed:  set.NewCounter(metricRuns + `{result="failed"}`),
		removed: set.NewCounter(metricRemoved), unremoved: set.NewCounter(metricUnremoved),
		seconds: telemetry.JobBuckets.Histogram(set, metricSeconds),
	}
	set.NewGauge(metricLastSuccess, func() float64 { return float64(m.lastSuccess.Load()) })
	set.NewGauge(metricLastSize, func() float64 { return float64(m.size.Load()) })
	set.NewGauge(metricOverdue, func() float64 {
		newest := m.newest.Load()
		if newest != 0 && now().Sub(time.Unix(0, newest)) > intervalsUntilOverdue*interval() {
			return 1
		}
		return 0
	})
	return m
}

func (m *managerMetrics) count(err error, size int64, at time.Time, took time.Duration) {
	m.seconds.Update(took.Seconds())
	if err != nil {
		m.failed.Inc()
		return
	}
	m.ok.Inc()
	m.lastSuccess.Store(at.Unix())
	m.size.Store(size)
}
