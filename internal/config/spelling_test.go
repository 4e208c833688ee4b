package config

import (
	"slices"
	"testing"
)

// Fault: a node with a port, brackets or a wildcard in advertise_host started, and gave its peers an
// address such as [n1:7000]:7000.
// Expected: it advertises the host, and warns about the part that it does not use.
func TestAdvertiseHostAsPeopleWriteIt(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		given, want string
		warnings    int
	}{
		{"n1.example.com", "n1.example.com", 0},
		{"fd00::7", "fd00::7", 0},
		{"[fd00::7]", "fd00::7", 0},
		{"[fd00::7]:7000", "fd00::7", 1},
		{"n1:7000", "n1", 1},
		{"0.0.0.0", "", 1},
		{"[::]", "", 1},
		{"http://n1", "http://n1", 0}, // Validate refuses it
	} {
		c, err := Load("", nil, []string{"OPRC_ADVERTISE_HOST=" + tt.given})
		if got := c.Cluster.AdvertiseHost; err != nil || got != tt.want || len(c.Warnings) != tt.warnings {
			t.Errorf("%s: got %q, warnings %q, error %v; want %q", tt.given, got, c.Warnings, err, tt.want)
		}
	}
}

// Fault: etcd was called in plaintext without a word, if its endpoint began with HTTPS://, or with
// http:// beside TLS settings.
// Expected: the first is encrypted, and the second is reported.
func TestEtcdEndpointsAndTLS(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		given, want string
		ineffective []string
	}{
		{"HTTPS://Etcd:2379", "https://Etcd:2379", nil},
		{"etcd:2379", "etcd:2379", nil},
		{"http://etcd:2379", "http://etcd:2379", []string{"storage.etcd.tls"}},
	} {
		c, err := Load("", nil, []string{"STORAGE_TYPE=etcd", "ETCD_TLS_ENABLED=true", "ETCD_ENDPOINTS=" + tt.given})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Storage.Etcd.Endpoints[0]; got != tt.want || !slices.Equal(c.IneffectiveSettings(), tt.ineffective) {
			t.Errorf("%s: got %q, without effect %q; want %q, %q", tt.given, got, c.IneffectiveSettings(), tt.want, tt.ineffective)
		}
	}
}
