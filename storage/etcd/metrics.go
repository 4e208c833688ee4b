package etcd

import (
	"fmt"
	"slices"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

type storeMetrics struct {
	set *metrics.Set
	// own are the names that this store registered.
	own           []string
	commitSeconds *metrics.PrometheusHistogram
	readSeconds   *metrics.PrometheusHistogram
	entryOps      *metrics.PrometheusHistogram
	conflicts     *metrics.Counter
	retries       *metrics.Counter
	reloads       *metrics.Counter
	foreign       *metrics.Counter
	adopted       *metrics.Counter
	turns         *metrics.Counter
}

func newStoreMetrics(set *metrics.Set, s *Store) *storeMetrics {
	if set == nil {
		set = metrics.NewSet()
	}
	before := set.ListMetricNames()
	set.NewGauge("oprc_etcd_applied_index", func() float64 { return float64(s.current.Load().head.Index) })
	set.NewGauge("oprc_etcd_keys_count", func() float64 { return float64(s.current.Load().tree.Len()) })
	set.NewGauge("oprc_etcd_last_contact_seconds", func() float64 { return s.lastContact().Seconds() })
	set.NewGauge("oprc_etcd_is_leader", func() float64 {
		if s.leading.Load() != 0 {
			return 1
		}
		return 0
	})
	for _, endpoint := range slices.Compact(slices.Sorted(slices.Values(s.cfg.Endpoints))) {
		s.tellServer(set, endpoint)
	}
	m := &storeMetrics{
		set:           set,
		commitSeconds: telemetry.CallBuckets.Histogram(set, "oprc_etcd_commit_seconds"),
		readSeconds:   telemetry.CallBuckets.Histogram(set, "oprc_etcd_read_index_seconds"),
		entryOps:      telemetry.CountBuckets.Histogram(set, "oprc_etcd_entry_operations_count"),
		conflicts:     set.NewCounter("oprc_etcd_conflicts_total"),
		retries:       set.NewCounter("oprc_etcd_retries_total"),
		reloads:       set.NewCounter("oprc_etcd_reloads_total"),
		foreign:       set.NewCounter("oprc_etcd_foreign_changes_total"),
		adopted:       set.NewCounter("oprc_etcd_adopted_documents_total"),
		turns:         set.NewCounter("oprc_etcd_turns_total"),
	}
	m.own = slices.DeleteFunc(set.ListMetricNames(), func(name string) bool { return slices.Contains(before, name) })
	return m
}

// tellServer registers the metrics of an etcd server, which show its last observed status.
func (s *Store) tellServer(set *metrics.Set, endpoint string) {
	for name, value := range map[string]func(Server) int64{
		"oprc_etcd_server_reachable": func(found Server) int64 {
			if found.Reachable {
				return 1
			}
			return 0
		},
		"oprc_etcd_server_alarms_count":         func(found Server) int64 { return int64(len(found.Alarms)) },
		"oprc_etcd_server_database_size_bytes":  func(found Server) int64 { return found.DBSizeBytes },
		"oprc_etcd_server_database_quota_bytes": func(found Server) int64 { return found.DBQuotaBytes },
	} {
		set.NewGauge(fmt.Sprintf("%s{endpoint=%q}", name, endpoint), func() float64 {
			servers := s.servers.Load()
			if servers == nil {
				return 0
			}
			if i := slices.IndexFunc(*servers, func(found Server) bool { return found.Endpoint == endpoint }); i >= 0 {
				return float64(value((*servers)[i]))
			}
			return 0
		})
	}
}

// unregister removes the metrics, so that another store can use the same set.
func (m *storeMetrics) unregister() {
	for _, name := range m.own {
		m.set.UnregisterMetric(name)
	}
}
