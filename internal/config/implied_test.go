package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestInsecureAndTLSDirOnlyChangeDefaults(t *testing.T) {
	t.Parallel()
	const insecure, tlsDir = "OPRC_INSECURE=true", "OPRC_TLS_DIR=/tls"
	tests := []struct {
		name, file, environ string
		// want has auth.mode, cluster.security, whether that is implied, and the API's addresses.
		want string
	}{
		{"neither", "", "", "auto auto false 0.0.0.0:8080"},
		{"insecure", "", insecure, "off off false 0.0.0.0:8080"},
		{"insecure under enforce", "auth: {mode: enforce}", insecure, "enforce auto false 0.0.0.0:8080"},
		{"insecure under auto", "{auth: {mode: auto}, cluster: {security: auto}}", insecure, "auto auto false 0.0.0.0:8080"},
		{"insecure, turned off again", "server: {insecure: true}", "OPRC_INSECURE=false", "auto auto false 0.0.0.0:8080"},
		{"folder", "", tlsDir, "enforce require true 127.0.0.1:8080 0.0.0.0:8443"},
		{"folder in the file", "server: {tls_dir: /tls, port: 9000}", "", "enforce require true 127.0.0.1:9000 0.0.0.0:8443"},
		{"folder, with addresses", "server: {http_addr: '0.0.0.0:8080', https_addr: ':443'}", tlsDir, "enforce require true 0.0.0.0:8080 :443"},
		{"folder, on the way", "{auth: {mode: off}, cluster: {security: accept}}", tlsDir, "off accept false 127.0.0.1:8080 0.0.0.0:8443"},
		{"folder, with a written require", "cluster: {security: require}", tlsDir, "enforce require false 127.0.0.1:8080 0.0.0.0:8443"},
		{"folder over etcd", "storage: {type: etcd}", tlsDir, "enforce require true 0.0.0.0:8080 0.0.0.0:8443"},
		{"folder over a named etcd", "", tlsDir + " ETCD_ENDPOINTS=e:2379", "enforce require true 0.0.0.0:8080 0.0.0.0:8443"},
		{"single files", "cluster: {tls: {cert_file: /c, ca_file: /a}, gossip_keys_file: /g}", "", "auto require true 0.0.0.0:8080"},
	}
	for _, tt := range tests {
		c, err := Load("node.yaml", []byte(tt.file), strings.Fields(tt.environ))
		if err == nil {
			err = c.Validate()
		}
		got := strings.TrimSpace(fmt.Sprintln(c.Auth.Mode, c.Cluster.Security, c.Cluster.SecurityImplied, c.Server.HTTPAddr, c.Server.HTTPSAddr))
		if err != nil || got != tt.want {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
	c, err := Load("", nil, []string{insecure, tlsDir})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Validate(); err == nil || !strings.Contains(err.Error(), "--tls-dir") {
		t.Errorf("both together: %v", err)
	}
}
