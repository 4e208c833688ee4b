package etcd_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// TestMetricsOfServers: what etcd's servers say of themselves is among the metrics of a node: size
// and quota of the database, alarms, and whether they answer.
func TestMetricsOfServers(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	cfg, set := config(servers, "/metrics"), metrics.NewSet()
	cfg.Endpoints = append(cfg.Endpoints, cfg.Endpoints...) // a duplicate endpoint counts once
	cfg.SessionTTL = shortLease                             // servers are checked twice per TTL
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	s, err := etcd.Open(ctx, cfg, etcd.Deps{Machine: fsm.NewMachine(), Logger: slog.New(slog.DiscardHandler), Metrics: set})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	value := func(name string) (value float64) {
		var text strings.Builder
		set.WritePrometheus(&text)
		for line := range strings.Lines(text.String()) {
			if rest, found := strings.CutPrefix(line, fmt.Sprintf("oprc_etcd_server_%s{endpoint=%q} ", name, cfg.Endpoints[0])); found {
				if _, err := fmt.Sscan(rest, &value); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
			}
		}
		return value
	}
	eventually(t, "a server that answers, with its database", func() bool {
		return value("reachable") == 1 && value("database_size_bytes") > 0 && value("database_quota_bytes") > value("database_size_bytes")
	})
	if got := value("alarms_count"); got != 0 {
		t.Errorf("%v alarms", got)
	}
	client := servers.Client()
	status, err := client.Status(ctx, cfg.Endpoints[0])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := etcdserverpb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx, &etcdserverpb.AlarmRequest{
		Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: status.Header.MemberId, Alarm: etcdserverpb.AlarmType_NOSPACE,
	}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "its alarm", func() bool { return value("alarms_count") == 1 })
	servers.Kill(0)
	eventually(t, "that it does not answer", func() bool { return value("reachable") == 0 })
}
