package main

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"
)

// Series are written as promtool's tests have them, a value a minute: three hours, with the
// fault after the first.
const (
	length = 180 * time.Minute
	begins = 60 * time.Minute
)

// healthy is a control plane of three nodes with load, of which a leads.
var healthy = strings.Split(strings.ReplaceAll(strings.TrimSpace(`
oprc_http_connections_open{instance="a"} 5x180
oprc_http_connections_open{instance="b"} 5x180
oprc_writes_refused{instance="a"} 0x180
oprc_writes_refused{instance="b"} 0x180
oprc_cluster_is_leader{instance="a"} 1x180
oprc_cluster_is_leader{instance="b"} 0x180
oprc_cluster_leader_changes_total{instance="a"} 1x180
oprc_cluster_leader_changes_total{instance="b"} 0x180
oprc_cluster_failure_tolerance{instance="a"} 1x180
oprc_cluster_failure_tolerance{instance="b"} 0x180
oprc_cluster_peers_alive{instance="a"} 3x180
oprc_cluster_peers_alive{instance="b"} 3x180
oprc_cluster_dead_voters{instance="a"} 0x180
oprc_cluster_commit_index{instance="b"} 0+5000x180
oprc_cluster_applied_index{instance="b"} 0+5000x180
oprc_cluster_digest_mismatch_total{instance="a"} 0x180
oprc_disk_state{instance="b"} 0x180
oprc_disk_stalls_total{instance="b"} 0x180
oprc_http_requests_total{instance="a",route="putPackage",code="2xx"} 0+6000x180
oprc_http_requests_total{instance="a",route="putPackage",code="5xx"} 0x180
oprc_http_requests_total{instance="a",route="readyz",code="5xx"} 0x180
oprc_http_request_duration_seconds_bucket{instance="a",route="putPackage",le="1.0"} 0+6000x180
oprc_http_request_duration_seconds_bucket{instance="a",route="putPackage",le="2.5"} 0+6000x180
oprc_http_request_duration_seconds_bucket{instance="a",route="putPackage",le="+Inf"} 0+6000x180
oprc_crm_cluster_status{instance="a",cluster="edge"} 1x180
oprc_crm_leader_lag_seconds_total{instance="a"} 0+1x180
oprc_crm_calls_queued{instance="a",priority="begin"} 0x180
oprc_failover_braked{instance="a"} 0x180
oprc_backup_overdue{instance="a"} 0x180
oprc_object_backups_overdue{instance="a"} 0x180
oprc_object_deliveries_stuck{instance="a"} 0x180
oprc_modules_missing{instance="b"} 0x180
oprc_modules_bytes{instance="b"} 700x180
oprc_modules_limit_bytes{instance="b"} 1000x180
oprc_webhook_waiting_seconds{instance="a",webhook="chat"} 0x180
oprc_tls_expiry_seconds{instance="b",use="api"} 8000000-60x180
oprc_audit_failing{instance="b"} 0x180
oprc_http_panics_total{instance="b"} 0x180
oprc_inventory_unreadable_documents_total{instance="b"} 0x180
`), `{instance=`, `{job="pm",instance=`), "\n")

// faults lists series that replace healthy ones, and the alerts that they cause. A fault is named
// after its first alert. If it lists none, no alert may fire.
var faults = []struct {
	name   string
	series []string
	alerts []string
}{
	{"all is well", nil, nil},
	{"no node answers", silent(), []string{"OprcSilent"}},
	{"nobody leads", []string{`oprc_cluster_is_leader{instance="a"} 1x59 0x120`}, []string{"OprcNoLeader"}},
	{"nobody leads over etcd", []string{`oprc_cluster_is_leader{instance="a"} _x180`, `oprc_cluster_is_leader{instance="b"} _x180`, `oprc_etcd_is_leader{instance="a"} 1x59 0x120`}, []string{"OprcNoLeader"}},
	{"all nodes refuse writes", []string{`oprc_writes_refused{instance="a"} 0x59 1x120`, `oprc_writes_refused{instance="b"} 0x59 1x120`}, []string{"OprcWritesRefused"}},
	{"one node is cut off", []string{`oprc_writes_refused{instance="b"} 0x59 1x120`}, nil},
	{"an election", []string{`oprc_cluster_is_leader{instance="a"} 1x59 0 1x119`}, nil},
	{"leaders come and go", []string{`oprc_cluster_leader_changes_total{instance="a"} 1x59 1+1x9 10x110`}, []string{"OprcLeaderChanges"}},
	{"leaders over etcd come and go", []string{`oprc_cluster_leader_changes_total{instance="a"} _x180`, `oprc_cluster_leader_changes_total{instance="b"} _x180`,
		`oprc_etcd_is_leader{instance="a"} 1x59 0 1 0 1 0 1 0 1 0 1x110`, `oprc_etcd_is_leader{instance="b"} 0x59 1 0 1 0 1 0 1 0 1 0x110`}, []string{"OprcLeaderChanges"}},
	{"an etcd server dies", []string{`oprc_etcd_server_reachable{instance="a",endpoint="e:2379"} 1x59 0x120`, `oprc_etcd_server_reachable{instance="b",endpoint="e:2379"} 1x59 0x120`,
		`oprc_etcd_server_reachable{instance="a",endpoint="f:2379"} 1x180`}, []string{"OprcEtcdSilent"}},
	{"an etcd server is restarted", []string{`oprc_etcd_server_reachable{instance="a",endpoint="e:2379"} 1x59 0 1x119`}, nil},
	{"one node does not reach an etcd server", []string{`oprc_etcd_server_reachable{instance="a",endpoint="e:2379"} 1x59 0x120`, `oprc_etcd_server_reachable{instance="b",endpoint="e:2379"} 1x180`}, nil},
	{"an etcd gets full", []string{`oprc_etcd_server_database_size_bytes{instance="a",endpoint="e:2379"} 1000x59 1700x120`, `oprc_etcd_server_database_quota_bytes{instance="a",endpoint="e:2379"} 2000x180`}, []string{"OprcEtcdShort"}},
	{"an etcd does not tell its quota", []string{`oprc_etcd_server_database_size_bytes{instance="a",endpoint="e:2379"} 1700x180`, `oprc_etcd_server_database_quota_bytes{instance="a",endpoint="e:2379"} 0x180`}, nil},
	{"an etcd raises an alarm", []string{`oprc_etcd_server_alarms_count{instance="a",endpoint="e:2379"} 0x59 1x120`}, []string{"OprcEtcdAlarm"}},
	{"all nodes are restarted, one by one", []string{`oprc_cluster_leader_changes_total{instance="a"} 1x59 2x120`, `oprc_cluster_leader_changes_total{instance="b"} 0x60 1x4 2x114`,
		`oprc_cluster_dead_voters{instance="a"} 0x59 1 0x119`, `oprc_cluster_failure_tolerance{instance="a"} 1x59 0x2 1x117`}, nil},
	{"a voter of five dies", []string{`oprc_cluster_dead_voters{instance="a"} 0x59 1x4 0x115`}, []string{"OprcVoterDead"}},
	{"a voter of three dies", []string{`oprc_cluster_dead_voters{instance="a"} 0x59 1x120`, `oprc_cluster_failure_tolerance{instance="a"} 1x59 0x120`}, []string{"OprcVoterDead", "OprcNoFaultTolerance"}},
	{"two nodes are left", []string{`oprc_cluster_failure_tolerance{instance="a"} 1x59 0x120`}, []string{"OprcNoFaultTolerance"}},
	{"there is one node", []string{`oprc_cluster_failure_tolerance{instance="a"} 0x180`, `oprc_cluster_peers_alive{instance="a"} 1x180`, `oprc_cluster_peers_alive{instance="b"} _x180`}, nil},
	{"a node falls behind", []string{`oprc_cluster_applied_index{instance="b"} 0+5000x59 300000+2000x120`}, []string{"OprcNodeBehind"}},
	{"nodes differ", []string{`oprc_cluster_digest_mismatch_total{instance="a"} 0x59 1x120`}, []string{"OprcNodesDiffer"}},
	{"a disk is short of space", []string{`oprc_disk_state{instance="b"} 0x59 1x120`}, []string{"OprcDiskShort"}},
	{"a disk is full", []string{`oprc_disk_state{instance="b"} 0x59 2x120`}, []string{"OprcDiskFull"}},
	{"a disk stalls", []string{`oprc_disk_stalls_total{instance="b"} 0x59 1x120`}, []string{"OprcDiskStalls"}},
	{"requests fail", []string{`oprc_http_requests_total{instance="a",route="putPackage",code="5xx"} 0x59 0+100x120`}, []string{"OprcErrors"}},
	{"a request fails", []string{`oprc_http_requests_total{instance="a",route="putPackage",code="5xx"} 0x59 1x120`, `oprc_http_requests_total{instance="a",route="putPackage",code="2xx"} 0x180`}, nil},
	{"probes of a node that is not ready", []string{`oprc_http_requests_total{instance="a",route="readyz",code="5xx"} 0+900x180`}, nil},
	{"exports fail because a data grid is down", []string{`oprc_http_requests_total{instance="a",route="exportObjects",code="5xx"} 0x59 0+100x120`}, nil},
	{"writes are slow", []string{`oprc_http_request_duration_seconds_bucket{instance="a",route="putPackage",le="1.0"} 0+6000x59 360000+5000x120`}, []string{"OprcSlowWrites"}},
	{"somebody waits for a deployment", []string{`oprc_http_request_duration_seconds_bucket{instance="a",route="putDeployment",le="1.0"} 0x180`,
		`oprc_http_request_duration_seconds_bucket{instance="a",route="putDeployment",le="+Inf"} 0+6000x180`}, nil},
	{"a cluster is lost", []string{`oprc_crm_cluster_status{instance="a",cluster="edge"} 1x59 4x120`}, []string{"OprcClusterUnhealthy"}},
	{"a cluster is lost while another node begins to lead", []string{`oprc_crm_cluster_status{instance="a",cluster="edge"} 1x59 4x2 stale _x117`,
		`oprc_crm_cluster_status{instance="b",cluster="edge"} _x61 4x118`}, []string{"OprcClusterUnhealthy"}},
	{"a site is offline", []string{`oprc_crm_cluster_status{instance="a",cluster="edge"} 1x59 4x120`, `oprc_crm_agent_connected{instance="a",cluster="edge"} 1x59 0x120`}, []string{"OprcAgentAway"}},
	{"an agent can't reach its CRM", []string{`oprc_crm_cluster_status{instance="a",cluster="edge"} 1x59 4x120`, `oprc_crm_agent_connected{instance="a",cluster="edge"} 1x180`}, []string{"OprcClusterUnhealthy"}},
	{"a site's disk fills up", []string{`oprc_crm_site_disk_used_ratio{instance="a",cluster="edge"} 0.79x59 0.8x120`}, []string{"OprcSiteDiskLow"}},
	{"a volume is full", []string{`oprc_crm_full_volumes{instance="a"} 0x59 1x120`}, []string{"OprcVolumeFull"}},
	{"a site's clock is behind", []string{`oprc_crm_site_clock_ahead_seconds{instance="a",cluster="edge"} 0x59 -3600x120`}, []string{"OprcSiteClockWrong"}},
	{"a unit stays down", []string{`oprc_crm_units{instance="a",phase="DOWN"} 0x59 1x120`}, []string{"OprcUnitsDown"}},
	{"a unit is down until its rollback", []string{`oprc_crm_units{instance="a",phase="DOWN"} 0x59 1x10 0x109`}, nil},
	{"a cluster is degraded", []string{`oprc_crm_cluster_status{instance="a",cluster="edge"} 1x59 2x120`}, nil},
	{"the leader gets a tenth of a processor for five minutes", []string{`oprc_crm_leader_lag_seconds_total{instance="a"} 0x59 40+40x4 200x115`}, []string{"OprcLeaderBusy"}},
	{"releases wait for the leader", []string{`oprc_crm_calls_queued{instance="a",priority="begin"} 0x59 900x120`}, []string{"OprcLeaderBusy"}},
	{"a large release takes five minutes", []string{`oprc_crm_calls_queued{instance="a",priority="begin"} 0x59 900x4 0x115`}, nil},
	{"most clusters look lost", []string{`oprc_failover_braked{instance="a"} 0x59 1x120`}, []string{"OprcFailoverBraked"}},
	{"a node lacks a module", []string{`oprc_modules_missing{instance="b"} 0x59 1x120`}, []string{"OprcModulesMissing"}},
	{"modules fill their room", []string{`oprc_modules_bytes{instance="b"} 700x59 850x120`}, []string{"OprcModuleRoomLow"}},
	{"no backup is made", []string{`oprc_backup_overdue{instance="a"} 0x59 1x120`}, []string{"OprcBackupOverdue"}},
	{"objects are not backed up", []string{`oprc_object_backups_overdue{instance="a"} 0x59 2x120`}, []string{"OprcObjectBackupOverdue"}},
	{"the sales of a site do not arrive", []string{`oprc_object_changes_lag_seconds{instance="a",cluster="s1"} 60x59 90000x120`}, []string{"OprcChangesBehind"}},
	{"prices do not reach a site", []string{`oprc_object_deliveries_stuck{instance="a"} 0x59 1x120`}, []string{"OprcDeliveryStuck"}},
	{"a receiver of events is gone", []string{`oprc_webhook_waiting_seconds{instance="a",webhook="chat"} 0x59 960+60x120`}, []string{"OprcWebhookWaits"}},
	{"a receiver of events is away for ten minutes", []string{`oprc_webhook_waiting_seconds{instance="a",webhook="chat"} 0x59 0+60x10 0x109`}, nil},
	{"a certificate ends soon", []string{`oprc_tls_expiry_seconds{instance="b",use="api"} 1213200-60x180`}, []string{"OprcCertificateEnds"}},
	{"the audit record finds no room", []string{`oprc_audit_failing{instance="b"} 0x59 1x120`}, []string{"OprcAuditFailing"}},
	{"a handler panics", []string{`oprc_http_panics_total{instance="b"} 0x59 1x120`}, []string{"OprcDefect"}},
	{"a document cannot be read", []string{`oprc_inventory_unreadable_documents_total{instance="b"} 0x59 1x120`}, []string{"OprcDefect"}},
}

// silent ends all series of healthy, as Prometheus does when it cannot scrape.
func silent() (series []string) {
	for _, line := range healthy {
		name, _, _ := strings.Cut(line, "} ")
		value := "0"
		if strings.Contains(name, "is_leader") || strings.Contains(name, "tolerance") || strings.Contains(name, "status") {
			value = "1"
		}
		if strings.Contains(name, "expiry") {
			value = "8000000"
		}
		series = append(series, name+"} "+value+"x59 stale _x119")
	}
	return series
}

// TestFaults: each alert fires on the fault it names, not before its time, and on nothing else.
func TestFaults(t *testing.T) {
	t.Parallel()
	rules := alerts(t)
	covered := map[string]bool{}
	for _, fault := range faults {
		for _, name := range fault.alerts {
			covered[name] = true
		}
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			data, start := newRecorded(), time.Unix(1_700_000_000, 0)
			for _, line := range append(fault.series, healthy...) {
				data.describe(t, line, start)
			}
			for _, rule := range rules {
				matrix, err := data.ask(t.Context(), rule.Expr, start, start.Add(length), time.Minute)
				if err != nil {
					t.Fatal(err)
				}
				at, firing := firstAlert(matrix, time.Duration(rule.For), time.Minute)
				wanted := strings.Contains(strings.Join(fault.alerts, " ")+" ", rule.Alert+" ")
				since := at.Sub(start) - begins
				switch {
				case (firing != nil) != wanted:
					t.Errorf("%s: fires %v, want %v (after %s)", rule.Alert, firing != nil, wanted, since)
				case wanted && (since < time.Duration(rule.For) || since > time.Duration(rule.For)+10*time.Minute):
					t.Errorf("%s fires %s after the fault, want %s or little more", rule.Alert, since, time.Duration(rule.For))
				case wanted:
					checkText(t, rule, *firing)
				}
			}
		})
	}
	for _, rule := range rules {
		if !covered[rule.Alert] {
			t.Errorf("no fault is there for %s", rule.Alert)
		}
	}
}

// describe adds a series, a value a minute, unless there is one with the same labels.
func (r *recorded) describe(t *testing.T, line string, start time.Time) {
	t.Helper()
	l, values, err := promQL.ParseSeriesDesc(line)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	l = labels.NewBuilder(l).Set("job", "pm").Labels()
	if r.series[l.String()] != nil {
		return
	}
	r.series[l.String()] = &recordedSeries{labels: l}
	for i, v := range values {
		if !v.Omitted {
			r.add(l, start.Add(time.Duration(i)*time.Minute), v.Value)
		}
	}
}

// firstAlert returns when a rule starts to fire, given the matrix of its expression: once the
// expression has held at every step for hold.
func firstAlert(matrix promql.Matrix, hold, step time.Duration) (time.Time, *promql.Sample) {
	var first time.Time
	var firing *promql.Sample
	for _, s := range matrix {
		var since, before int64
		for _, p := range s.Floats {
			if before == 0 || p.T-before > step.Milliseconds() {
				since = p.T
			}
			before = p.T
			if p.T-since < hold.Milliseconds() {
				continue
			}
			if at := time.UnixMilli(p.T); firing == nil || at.Before(first) {
				first, firing = at, &promql.Sample{T: p.T, F: p.F, Metric: s.Metric}
			}
			break
		}
	}
	return first, firing
}

// checkText expands what people read of an alert.
func checkText(t *testing.T, rule rulefmt.Rule, firing promql.Sample) {
	t.Helper()
	data := template.AlertTemplateData(firing.Metric.Map(), nil, "", firing)
	text := `{{$labels := .Labels}}{{$value := .Value}}` + rule.Annotations["summary"]
	got, err := template.NewTemplateExpander(t.Context(), text, rule.Alert, data, model.Time(firing.T), nil, nil, nil).Expand()
	if err != nil || strings.Contains(got, "no value") || strings.Contains(got, "  ") || strings.HasPrefix(got, " ") {
		t.Errorf("%s says %q, %v", rule.Alert, got, err)
	}
}
