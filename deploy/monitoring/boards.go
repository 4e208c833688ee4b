package main

// Colors, by their names in Grafana.
const green, yellow, orange, red, blue = "green", "yellow", "orange", "red", "semi-dark-blue"

// Probes and scrapes are not user requests.
const asked = `route!~"health|livez|readyz|metrics"`

var boards = []board{controlPlane, clustersAndDeployments, sharedEtcd}

var controlPlane = board{
	file: "control-plane.json", title: "oprc-pm: Control plane", about: "The nodes themselves: requests, replication, disks.",
	rows: []row{
		{"At this moment", []panel{
			{title: "Leader", look: number, queries: []query{{`max(oprc_cluster_is_leader{@} or oprc_etcd_is_leader{@})`, ""}},
				says: []saying{{0, "none", red}, {1, "there is one", green}}},
			{title: "May fail", look: number, about: "Voters that may fail before nothing can be written.",
				queries: []query{{`max(oprc_cluster_failure_tolerance{@})`, ""}}, says: []saying{{0, "none", orange}}},
			{title: "Voters that are dead", look: number, queries: []query{{`max(oprc_cluster_dead_voters{@})`, ""}}, bad: 1},
			{title: "Disks", look: number, about: "The fullest of them.", queries: []query{{`max(oprc_disk_state{@})`, ""}},
				says: []saying{{0, "have space", green}, {1, "short", orange}, {2, "full", red}}},
			{title: "Newest backup", look: number, unit: "s", about: "How long ago this control plane made one.",
				queries: []query{{`time() - max(oprc_backup_last_success_seconds{@} > 0)`, ""}}},
			{title: "Certificates end in", look: number, unit: "s", about: "The first of them.",
				queries: []query{{`min(oprc_tls_expiry_seconds{@})`, ""}}},
		}},
		{"Requests", []panel{
			{title: "Requests by outcome", look: areas, unit: "reqps", paint: map[string]string{"2xx": green, "3xx": blue, "4xx": yellow, "5xx": red},
				queries: []query{{`sum by (code) (rate(oprc_http_requests_total{@,code!="1xx",` + asked + `}[$__rate_interval]))`, "{{code}}"}}},
			{title: "Time of reads and writes", unit: "s", about: "Writes of packages: those of deployments may be asked to wait for clusters. Reads of objects wait for a data grid, and are left out.",
				queries: []query{
					{quantile("0.99", `oprc_http_request_duration_seconds_bucket{@,route=~"(create|update|put|delete)Package"}`, "le"), "writes, 99 %"},
					{quantile("0.5", `oprc_http_request_duration_seconds_bucket{@,route=~"(create|update|put|delete)Package"}`, "le"), "writes, half"},
					{quantile("0.99", `oprc_http_request_duration_seconds_bucket{@,route=~"(get|list).*",route!~"getObject|listObjects|listObjectBackups"}`, "le"), "reads, 99 %"},
					{quantile("0.5", `oprc_http_request_duration_seconds_bucket{@,route=~"(get|list).*",route!~"getObject|listObjects|listObjectBackups"}`, "le"), "reads, half"},
				}},
			{title: "Most frequent operations", unit: "reqps",
				queries: []query{{`topk(8, sum by (route) (rate(oprc_http_requests_total{@,` + asked + `}[$__rate_interval]))) > 0`, "{{route}}"}}},
			{title: "Open at once", queries: []query{
				{`sum(oprc_http_requests_in_flight{@})`, "requests"},
				{`sum(oprc_http_waiters{@})`, "that wait for an outcome"},
				{`sum(oprc_http_watchers{@})`, "watch streams"},
				{`sum(oprc_http_connections_open{@})`, "connections"},
			}},
			{title: "Turned away", unit: "reqps", queries: []query{
				{`sum(rate(oprc_http_overloads_total{@}[$__rate_interval]))`, "too many at once"},
				{`sum by (why) (rate(oprc_http_auth_refusals_total{@}[$__rate_interval]))`, "{{why}}"},
				{`sum(rate(oprc_http_watch_refusals_total{@}[$__rate_interval]))`, "too many watch streams"},
			}},
			{title: "Events to watch streams", unit: "cps", queries: []query{{`sum(rate(oprc_http_watch_events_total{@}[$__rate_interval]))`, "sent"}}},
		}},
		{"Replication", []panel{
			{title: "Commands", unit: "cps", queries: []query{
				{`sum(rate(oprc_cluster_proposals_total{@}[$__rate_interval]))`, "taken by the leader"},
				{`sum(rate(oprc_cluster_proposals_forwarded_total{@}[$__rate_interval]))`, "sent to it by others"},
				{`sum(rate(oprc_cluster_entry_commands_count{@}[$__rate_interval]))`, "entries they are packed in"},
			}},
			{title: "Entries behind", about: "What each node knows to be committed and has not applied.",
				queries: []query{{`oprc_cluster_commit_index{@} - oprc_cluster_applied_index{@}`, "{{instance}}"}}},
			{title: "Who leads", look: states, queries: []query{{`oprc_cluster_is_leader{@} or oprc_etcd_is_leader{@}`, "{{instance}}"}},
				says: []saying{{0, "follows", blue}, {1, "leads", green}}},
			{title: "Writes that wait", queries: []query{{`sum(oprc_cluster_write_queue_commands{@})`, "commands"}}},
			{title: "Trouble with writes", unit: "cps", queries: []query{
				{`sum(rate(oprc_cluster_unknown_outcomes_total{@}[$__rate_interval]))`, "unknown outcome"},
				{`sum(rate(oprc_cluster_proposal_retries_total{@}[$__rate_interval]))`, "tried again"},
				{`sum(rate(oprc_disk_writes_refused_total{@}[$__rate_interval]))`, "refused: disk full"},
			}},
			{title: "A server catches up", unit: "bytes", about: "Log that the leader keeps for it.", queries: []query{
				{`max(oprc_cluster_kept_log_bytes{@})`, "log that is kept"},
			}},
		}},
		{"Machines", []panel{
			{title: "Free space", unit: "percentunit", queries: []query{{`oprc_disk_available_bytes{@} / oprc_disk_total_bytes{@}`, "{{instance}}"}}},
			{title: "Files", look: areas, unit: "bytes", about: "The largest of any node.", queries: []query{{`max by (file) (oprc_disk_file_bytes{@})`, "{{file}}"}}},
			{title: "Writes that the disk kept waiting", queries: []query{{`increase(oprc_disk_stalls_total{@}[$__rate_interval])`, "{{instance}}"}}},
			{title: "Processors in use", queries: []query{{`rate(process_cpu_seconds_total{@}[$__rate_interval])`, "{{instance}}"}}},
			{title: "Memory", unit: "bytes", queries: []query{{`process_resident_memory_bytes{@}`, "{{instance}}"}}},
			{title: "Goroutines", queries: []query{{`go_goroutines{@}`, "{{instance}}"}}},
		}},
	},
}

var clustersAndDeployments = board{
	file: "clusters-and-deployments.json", title: "oprc-pm: Clusters and deployments", about: "What runs where, and how the clusters answer.",
	rows: []row{
		{"At this moment", []panel{
			{title: "Clusters that are healthy", look: number, queries: []query{{`count(max by (cluster) (oprc_crm_cluster_status{@}) == 1) or vector(0)`, ""}}},
			{title: "Clusters in trouble", look: number, bad: 1, queries: []query{{`count(max by (cluster) (oprc_crm_cluster_status{@}) > 1) or vector(0)`, ""}}},
			{title: "Units that run", look: number, queries: []query{{`sum(oprc_crm_units{@,phase="RUNNING"})`, ""}}},
			{title: "Units that are down", look: number, bad: 1, queries: []query{{`sum(oprc_crm_units{@,phase="DOWN"})`, ""}}},
			{title: "Failover", look: number, about: "Braked: most clusters look lost, and nothing is moved.", queries: []query{{`max(oprc_failover_braked{@})`, ""}},
				says: []saying{{0, "works", green}, {1, "braked", red}}},
			{title: "Moves that wait", look: number, about: "Deployments that are to leave a cluster.", queries: []query{{`sum(oprc_failover_waiting_moves{@})`, ""}}},
		}},
		{"Calls of classes", []panel{
			{title: "Calls, the ten busiest methods", unit: "reqps", about: "This row needs the collector of docs/calls.md. It counts the requests to the platform's gateways.",
				queries: []query{{`topk(10, sum by (class, method) (rate(oaas_class_calls_total[$__rate_interval])))`, "{{class}} {{method}}"}}},
			{title: "Calls that fail at the gateway", unit: "reqps", about: "The gateway answers 200 if a method itself reports an error, so such errors are missing here.",
				queries: []query{{`topk(10, sum by (cluster, class, method, code) (rate(oaas_class_calls_total{code=~"5..|none"}[$__rate_interval])))`, "{{cluster}} {{class}} {{method}} {{code}}"}}},
			{title: "Latency, 99 %, the ten slowest", unit: "s", about: "From the request to the answer, at the gateway.",
				queries: []query{{"topk(10, " + quantile("0.99", `oaas_class_duration_seconds_bucket`, "cluster, class, method, le") + ")", "{{cluster}} {{class}} {{method}}"}}},
		}},
		{"Clusters", []panel{
			{title: "Health", look: states, queries: []query{{`max by (cluster) (oprc_crm_cluster_status{@})`, "{{cluster}}"}},
				says: []saying{{1, "Healthy", green}, {2, "Degraded", yellow}, {3, "Unknown", orange}, {4, "Unhealthy", red}}},
			{title: "Time of calls, 99 %", unit: "s", queries: []query{{quantile("0.99", `oprc_crm_call_duration_seconds_bucket{@}`, "cluster, le"), "{{cluster}}"}}},
			{title: "Calls by outcome", look: areas, unit: "cps", paint: map[string]string{"ok": green, "retryable": orange, "terminal": red}, queries: []query{{`sum by (class) (rate(oprc_crm_calls_total{@}[$__rate_interval]))`, "{{class}}"}}},
			{title: "Probes by outcome", look: areas, unit: "cps", paint: map[string]string{"answered": green, "missed": red, "refused": orange, "unusable": yellow}, queries: []query{{`sum by (result) (rate(oprc_crm_probes_total{@}[$__rate_interval]))`, "{{result}}"}}},
			{title: "Probes, 99 %", unit: "s", queries: []query{
				{quantile("0.99", `oprc_crm_probe_duration_seconds_bucket{@}`, "le"), "time they take"},
				{quantile("0.99", `oprc_crm_probe_lag_seconds_bucket{@}`, "le"), "begin too late by"},
			}},
			{title: "Calls are held back", look: states, about: "After a row of failures a cluster gets nothing but probes.",
				queries: []query{{`max by (cluster) (oprc_crm_cluster_circuit{@})`, "{{cluster}}"}},
				says:    []saying{{0, "no", green}, {1, "is tried again", yellow}, {2, "yes", red}}},
		}},
		{"Deployments", []panel{
			{title: "Units by phase", look: areas,
				paint: map[string]string{"RUNNING": green, "DEPLOYING": blue, "PENDING": yellow, "DELETING": orange, "DOWN": red}, queries: []query{{`sum by (phase) (oprc_crm_units{@})`, "{{phase}}"}}},
			{title: "Deployments that wait for the dispatcher", queries: []query{{`sum(oprc_crm_queue_depth{@})`, "waiting"}}},
			{title: "Work on deployments", unit: "cps", queries: []query{
				{`sum(rate(oprc_crm_reconciles_total{@}[$__rate_interval]))`, "looks"},
				{`sum(rate(oprc_crm_reconcile_errors_total{@}[$__rate_interval]))`, "of them failed"},
				{`sum(rate(oprc_crm_records_total{@}[$__rate_interval]))`, "changes recorded"},
			}},
			{title: "Moved and taken back", queries: []query{
				{`sum by (reason) (increase(oprc_failover_evictions_total{@}[$__rate_interval]))`, "left a cluster: {{reason}}"},
				{`sum(increase(oprc_crm_rollbacks_total{@}[$__rate_interval]))`, "returned to an earlier revision"},
			}},
			{title: "Found in clusters", queries: []query{
				{`sum(increase(oprc_drift_lost_units_total{@}[$__rate_interval]))`, "lost"},
				{`sum(increase(oprc_drift_changed_units_total{@}[$__rate_interval]))`, "changed"},
				{`sum(oprc_drift_orphan_units{@})`, "recorded by nobody"},
			}},
			{title: "Time to list a cluster, 99 %", unit: "s", queries: []query{{quantile("0.99", `oprc_drift_look_duration_seconds_bucket{@}`, "le"), "all pages"}}},
		}},
	},
}

var sharedEtcd = board{
	file: "etcd.json", title: "oprc-pm: etcd", about: "The etcd that the nodes share, where storage.type is etcd.",
	rows: []row{
		{"At this moment", []panel{
			{title: "Servers that answer", look: number, queries: []query{{`sum(max by (endpoint) (oprc_etcd_server_reachable{@}))`, ""}}},
			{title: "Servers that don't", look: number, bad: 1, queries: []query{{`sum(1 - max by (endpoint) (oprc_etcd_server_reachable{@}))`, ""}}},
			{title: "Alarms", look: number, about: "Such as NOSPACE: nothing can be written.", bad: 1, queries: []query{{`sum(max by (endpoint) (oprc_etcd_server_alarms_count{@}))`, ""}}},
			{title: "Fullest database", look: number, unit: "percentunit", about: "Of its quota.", bad: 0.8,
				queries: []query{{`max(` + fullness + `)`, ""}}},
			{title: "Last answer", look: number, unit: "s", about: "Of the node that has waited for one the longest.", bad: 10,
				queries: []query{{`max(oprc_etcd_last_contact_seconds{@})`, ""}}},
			{title: "Keys", look: number, queries: []query{{`max(oprc_etcd_keys_count{@})`, ""}}},
		}},
		{"Operations", []panel{
			{title: "Time of writes", unit: "s", about: "Transactions that commit an entry.", queries: []query{
				{quantile("0.99", `oprc_etcd_commit_seconds_bucket{@}`, "le"), "99 %"},
				{quantile("0.5", `oprc_etcd_commit_seconds_bucket{@}`, "le"), "half"},
			}},
			{title: "Time of linearizable reads", unit: "s", queries: []query{
				{quantile("0.99", `oprc_etcd_read_index_seconds_bucket{@}`, "le"), "99 %"},
				{quantile("0.5", `oprc_etcd_read_index_seconds_bucket{@}`, "le"), "half"},
			}},
			{title: "Operations", unit: "cps", queries: []query{
				{`sum(rate(oprc_etcd_commit_seconds_count{@}[$__rate_interval]))`, "writes"},
				{`sum(rate(oprc_etcd_read_index_seconds_count{@}[$__rate_interval]))`, "linearizable reads"},
			}},
		}},
		{"Servers", []panel{
			{title: "Do they answer?", look: states, about: "Any node.", queries: []query{{`max by (endpoint) (oprc_etcd_server_reachable{@})`, "{{endpoint}}"}},
				says: []saying{{0, "no", red}, {1, "yes", green}}},
			{title: "Databases", unit: "bytes", queries: []query{{`max by (endpoint) (oprc_etcd_server_database_size_bytes{@})`, "{{endpoint}}"}}},
			{title: "How full they are", unit: "percentunit", about: "Of their quota: at 100 % nothing can be written.", queries: []query{{`max by (endpoint) (` + fullness + `)`, "{{endpoint}}"}}},
		}},
		{"Trouble", []panel{
			{title: "Writes made again", unit: "cps", queries: []query{
				{`sum(rate(oprc_etcd_conflicts_total{@}[$__rate_interval]))`, "another node was faster"},
				{`sum(rate(oprc_etcd_retries_total{@}[$__rate_interval]))`, "etcd did not take them, or did not say"},
			}},
			{title: "Changed by others", about: "Keys of ours that something else changed, and that were put back.", queries: []query{
				{`sum(increase(oprc_etcd_foreign_changes_total{@}[$__rate_interval]))`, "keys"},
			}},
			{title: "State loaded again", about: "By nodes that etcd was out of reach of for too long.", queries: []query{
				{`increase(oprc_etcd_reloads_total{@}[$__rate_interval])`, "{{instance}}"},
			}},
		}},
	},
}

// fullness is the fraction of its quota that each database uses, if etcd reports it.
const fullness = `oprc_etcd_server_database_size_bytes{@} / (oprc_etcd_server_database_quota_bytes{@} > 0)`

// quantile returns the query for a quantile of a histogram, grouped by the labels other than le.
func quantile(q, buckets, by string) string {
	return "histogram_quantile(" + q + ", sum by (" + by + ") (rate(" + buckets + "[$__rate_interval])))"
}
