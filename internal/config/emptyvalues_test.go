package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// protectingChoices are the settings that protect something and have a list of values.
var protectingChoices = []string{"auth.mode", "cluster.security", "storage.type", "audit.on_full"}

// protecting are all settings in which an empty variable could turn a protection off, widen a
// deletion or a right, or select another target. "one" is the name of a section in a map.
var protecting = append(strings.Fields(`
	server.http_addr server.https_addr server.max_conns_per_ip server.rates.reads_per_second server.rates.writes_per_second
	server.cors_allow_origin server.tls_dir auth.grants_file auth.issuers.one.url auth.issuers.one.audiences auth.issuers.one.groups_claim
	auth.issuers.one.jwks_url auth.issuers.one.jwks_file auth.issuers.one.ca_file
	cluster.data_dir cluster.cluster_addr cluster.gossip_addr cluster.name cluster.join cluster.bootstrap_expect
	cluster.autopilot.cleanup_dead_servers cluster.autopilot.dead_server_threshold cluster.autopilot.min_quorum
	storage.etcd.endpoints storage.etcd.key_prefix storage.etcd.tls.enabled storage.etcd.tls.ca_cert_path storage.etcd.tls.client_cert_path
	crm.default_cluster crm.secrets_dir crm.failover.toleration crm.failover.max_evictions_per_minute crm.drift.orphan_grace
	crm.clusters.one.tls.enabled crm.clusters.one.tls.ca_cert_path crm.clusters.one.tls.client_cert_path
	crm.clusters.one.kubernetes.enabled crm.clusters.one.kubernetes.kubeconfig crm.clusters.one.kubernetes.context
	crm.clusters.one.kubernetes.namespace crm.clusters.one.labels crm.clusters.one.environments crm.clusters.one.capacity crm.clusters.one.protected
	gateway.url gateway.urls scripts.artifact_dir
	backup.interval backup.retention.count backup.directory backup.restore_if_empty backup.s3.endpoint backup.s3.bucket backup.s3.prefix
	backup.s3.role_endpoint backup.s3.encryption backup.s3.encryption_key_id backup.s3.tls.ca_cert_path
	audit.dir audit.reads webhooks.one.ca_file webhooks.one.objects`), protectingChoices...)

// everyKey returns the keys of all single settings, also of those in named sections.
func everyKey(section reflect.Value, path string) (keys []string) {
	for _, s := range settingsOf(section, path) {
		if s.named() {
			keys = append(keys, everyKey(reflect.New(s.value.Type().Elem()).Elem(), s.key+".one")...)
		} else {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// Fault: `mode: ${MODE}` with an empty variable started a node that was open to everybody.
// Expected: each setting that protects something refuses an empty variable, and names the setting
// and the variable. In all other settings the variable still sets nothing.
func TestEmptyVariableInEverySetting(t *testing.T) {
	t.Parallel()
	keys := everyKey(reflect.ValueOf(&Config{}).Elem(), "")
	for _, key := range keys {
		if _, err := Load("file", []byte(nested(key, "${X}")), []string{"X="}); err != nil && !slices.Contains(protecting, key) {
			t.Errorf("%s: got %v, want the variable to set nothing", key, err)
		}
	}
	refused := func(key, name, file string) {
		t.Helper()
		for _, empty := range []string{"X=", "X= ", `X=""`} {
			if _, err := Load(name, []byte(file), []string{empty}); err == nil || !strings.Contains(err.Error(), key) || !strings.Contains(err.Error(), "variable X is empty") {
				t.Errorf("%q with %s: got %v, want a refusal that names %s and X", file, empty, err, key)
			}
		}
	}
	for _, key := range protecting {
		for _, value := range []string{"${X}", `"${X}"`, "/var/${X}"} {
			refused(key, "file", nested(key, value))
		}
		refused(key, "file.toml", asTOML(key, `"${X}"`))
		// ${X:-} says that the setting is optional. A setting with a list of values must name one.
		if _, err := Load("file", []byte(nested(key, "${X:-}")), nil); (err != nil) != slices.Contains(protectingChoices, key) {
			t.Errorf("%s: ${X:-}: got %v", key, err)
		}
	}
	refused("server.host", "file", nested("server.host", "${X}"))
	refused("cluster.join[1]", "file", nested("cluster.join", `[a, "${X}"]`))
	refused("gateway.urls.edge", "file", nested("gateway.urls.edge", "${X}"))
	if c, err := Load("file", []byte(nested("auth.mode", "${X:-enforce}")), []string{"X="}); err != nil || c.Auth.Mode != AuthEnforce {
		t.Errorf("a default: got %q, %v, want enforce", c.Auth.Mode, err)
	}
}
