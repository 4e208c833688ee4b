package node

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/drift"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// What the reference file calls the default is what the HTTP interface runs with.
func TestHTTPDefaults(t *testing.T) {
	t.Parallel()
	if diff := cmp.Diff(httpapi.DefaultConfig(), httpConfig(config.DefaultConfig())); diff != "" {
		t.Errorf("defaults differ (-httpapi +config):\n%s", diff)
	}
	c := config.DefaultConfig()
	c.Packages.DeleteCascade = true
	c.Server.MaxInFlight = 2
	got := httpConfig(c)
	if !got.DeleteCascade {
		t.Error("packages.delete_cascade does not reach the API")
	}
	if err := got.Validate(); err != nil {
		t.Errorf("with the least max_in_flight: %v", err)
	}
}

// Every setting of a cluster reaches its client, and the public ones also reach its document.
func TestCRMConfig(t *testing.T) {
	t.Parallel()
	cfg := config.DefaultConfig()
	cfg.CRM.DefaultCluster, cfg.CRM.SecretsDir = "edge", "/secrets"
	cfg.CRM.Tokens = map[string]config.Secret{"LATER": "canary-1"}
	cfg.CRM.Clusters = map[string]config.CRMCluster{"edge": {
		BaseURL: "https://edge", Protocol: config.ProtocolGRPC, Timeout: time.Second, RetryAttempts: 2, MaxConcurrency: 3,
		Labels: map[string]string{"zone": "z"}, Environments: []string{"eu"}, Weight: 0, Capacity: 9,
		Authentication: config.Authentication{AuthType: config.AuthBasic, Username: "u", Password: "canary-2", Token: "canary-3", CertificatePath: "/both"},
		TLS:            config.TLS{CACertPath: "/ca", ClientKeyPath: "/key", ServerName: "crm", Insecure: true},
	}}
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	got, err := CRMConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	weight, capacity := uint32(0), uint32(9)
	want := crm.DefaultConfig()
	want.DefaultCluster, want.SecretsDir, want.Tokens = "edge", "/secrets", map[string]crm.Secret{"LATER": "canary-1"}
	want.Clusters["edge"] = crm.ClusterConfig{
		Name: "edge", BaseURL: "https://edge", Protocol: model.ProtocolGRPC, Timeout: time.Second, RetryAttempts: 2, MaxConcurrency: 3,
		MaxResponseBytes: crm.DefaultClusterConfig("", "").MaxResponseBytes,
		Auth:             crm.AuthConfig{Type: crm.AuthBasic, Username: "u", Password: "canary-2", Token: "canary-3"},
		TLS:              crm.TLSConfig{CAFile: "/ca", CertFile: "/both", KeyFile: "/key", ServerName: "crm", Insecure: true},
		Labels:           map[string]string{"zone": "z"}, Environments: []string{"eu"}, Weight: &weight, Capacity: &capacity,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestCVE202015136CredentialsInClear: if TLS is configured but the address is http://, the CRM is
// still called but gets no credentials, however the node learned of it.
func TestCVE202015136CredentialsInClear(t *testing.T) {
	t.Parallel()
	var got atomic.Pointer[string]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		authorization := r.Header.Get("Authorization")
		got.Store(&authorization)
		_, _ = io.WriteString(w, `{}`)
	}))
	t.Cleanup(server.Close)
	secrets := t.TempDir()
	if err := os.MkdirAll(filepath.Join(secrets, "a"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(secrets, "a", "token"), []byte("canary"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		file string
		env  []string
	}{
		"file":                {file: "crm: {clusters: {a: {base_url: 'URL', authentication: {auth_type: Bearer, token: canary}, tls: {enabled: TLS}}}}"},
		"password":            {file: "crm: {clusters: {a: {base_url: 'URL', authentication: {auth_type: Basic, username: u, password: canary}, tls: {enabled: TLS}}}}"},
		"folder of secrets":   {file: "crm: {secrets_dir: '" + secrets + "', clusters: {a: {base_url: 'URL', tls: {enabled: TLS}}}}"},
		"names":               {env: []string{"CRM_CLUSTERS=a", "CRM_CLUSTER_A_URL=URL", "CRM_CLUSTER_A_API_KEY=canary", "CRM_CLUSTER_A_TLS_ENABLED=TLS"}},
		"token of a variable": {file: "crm: {clusters: {a: {base_url: 'URL', tls: {enabled: TLS}}}}", env: []string{"CRM_A_TOKEN=canary"}},
		"json":                {env: []string{`CRM_CLUSTERS_JSON={"a":{"url":"URL","api_key":"canary","tls":{"enabled":TLS}}}`}},
	} {
		for _, wanted := range []string{"false", "true"} {
			fill := strings.NewReplacer("URL", server.URL, "TLS", wanted)
			env := slices.Clone(tt.env)
			for i := range env {
				name, value, _ := strings.Cut(env[i], "=")
				env[i] = name + "=" + fill.Replace(value)
			}
			cfg, err := config.Load("pm.yaml", []byte(fill.Replace(tt.file)), env)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			cc, err := CRMConfig(cfg)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			fleet, err := crm.NewFleet(cc, metrics.NewSet(), slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			if err := fleet.Sync(cc.LocalClusters()); err != nil {
				t.Fatal(err)
			}
			client, known := fleet.Client("a")
			if !known {
				t.Fatalf("%s: the cluster has no client", name)
			}
			_, err = client.Health(t.Context())
			fleet.Close()
			if err != nil {
				t.Errorf("%s, tls.enabled %s: %v", name, wanted, err)
			} else if sent := *got.Load(); (sent == "") != (wanted == "true") {
				t.Errorf("%s, tls.enabled %s: %q was sent", name, wanted, sent)
			}
		}
	}
}

func TestControlConfig(t *testing.T) {
	t.Parallel()
	if diff := cmp.Diff(control.DefaultConfig(), ControlConfig(config.DefaultConfig(), nil)); diff != "" {
		t.Errorf("defaults differ (-control +config):\n%s", diff)
	}
	cfg := config.DefaultConfig()
	cfg.CRM.HealthCheckInterval = 2 * time.Second
	cfg.CRM.CircuitBreaker = config.Breaker{FailureThreshold: 3, Timeout: 4 * time.Second, RetryTimeout: 5 * time.Second}
	cfg.CRM.Planning = config.Planning{Availability: 0.6, ClusterAvailability: 0.7, MaxClusters: 8, ReplicaThroughput: 9}
	cfg.CRM.Failover = config.Failover{Toleration: 10 * time.Second, MaxEvictionsPerMinute: 11, Recovery: 12 * time.Second}
	cfg.CRM.Drift = config.Drift{Interval: 13 * time.Second, OrphanPolicy: "remove", OrphanGrace: 14 * time.Second}
	cfg.CRM.Deploy.RollbackOnPartial = true
	local := []model.Cluster{{Name: "edge"}}
	want := control.DefaultConfig()
	want.LocalClusters = local
	want.Health.Interval, want.Health.Timeout, want.Health.FailureThreshold = 2*time.Second, 4*time.Second, 3
	want.Health.OpenTimeout, want.Health.RetryTimeout = 4*time.Second, 5*time.Second
	want.Policy.Availability, want.Policy.ClusterAvailability, want.Policy.MaxClusters, want.Policy.ReplicaThroughput = 0.6, 0.7, 8, 9
	want.Failover.Toleration, want.Failover.MaxEvictionsPerMinute, want.Failover.RecoveryPeriod = 10*time.Second, 11, 12*time.Second
	want.Drift.Interval, want.Drift.OrphanPolicy, want.Drift.OrphanGrace = 13*time.Second, drift.OrphanRemove, 14*time.Second
	want.Dispatch.RollbackOnPartial = true
	if diff := cmp.Diff(want, ControlConfig(cfg, local)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The defaults that the reference file shows are those of the parts.
func TestDefaultsAreThoseOfTheParts(t *testing.T) {
	t.Parallel()
	got, want := clusterConfig(config.DefaultConfig(), "", ""), cluster.DefaultConfig()
	want.DataDir, want.Version, want.Auth, want.OpenHTTP = got.DataDir, got.Version, got.Auth, got.OpenHTTP
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("cluster (-its default +ours):\n%s", diff)
	}
	if diff := cmp.Diff(httpapi.DefaultConfig(), httpConfig(config.DefaultConfig())); diff != "" {
		t.Errorf("httpapi (-its default +ours):\n%s", diff)
	}
	cfg := config.DefaultConfig()
	one := config.DefaultCRMCluster()
	one.BaseURL = "http://edge"
	cfg.CRM.Clusters = map[string]config.CRMCluster{"edge": one}
	gotCRM, err := CRMConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	wantCRM := crm.DefaultConfig()
	wantCRM.Clusters = map[string]crm.ClusterConfig{"edge": crm.DefaultClusterConfig("edge", "http://edge")}
	if !reflect.DeepEqual(gotCRM, wantCRM) {
		t.Errorf("crm: got %+v, want %+v", gotCRM, wantCRM)
	}
}

func TestAdvertisedHTTP(t *testing.T) {
	t.Parallel()
	bound := func(text string) net.Addr {
		addr, err := net.ResolveTCPAddr("tcp", text)
		if err != nil {
			t.Fatal(err)
		}
		return addr
	}
	for name, test := range map[string]struct{ bound, advertise, cluster, want string }{
		"bound to one":        {"127.0.0.1:80", "pm-0.pm", "0.0.0.0:7000", "127.0.0.1:80"},
		"advertised name":     {"0.0.0.0:80", "pm-0.pm", "127.0.0.1:7000", "pm-0.pm:80"},
		"advertised name, v6": {"[::]:80", "pm-0.pm", "0.0.0.0:7000", "pm-0.pm:80"},
		"as the cluster port": {"0.0.0.0:80", "", "127.0.0.1:7000", "127.0.0.1:80"},
	} {
		cfg := config.DefaultConfig()
		cfg.Cluster.AdvertiseHost, cfg.Cluster.ClusterAddr = test.advertise, test.cluster
		if got := advertisedHTTP(cfg, bound(test.bound)); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
	if got := advertisedHTTP(config.DefaultConfig(), bound("0.0.0.0:80")); strings.HasPrefix(got, "0.0.0.0") {
		t.Errorf("all interfaces are advertised: %q", got)
	}
}
