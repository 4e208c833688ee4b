package config

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// YAML renders the settings as a file that reproduces them, except that secrets are masked.
func (c Config) YAML() ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(c); err != nil {
		return nil, fmt.Errorf("encode configuration: %w", err)
	}
	if err := encoder.Close(); err != nil {
		return nil, fmt.Errorf("encode configuration: %w", err)
	}
	return []byte(MaskURLs(out.String())), nil
}

// IneffectiveSettings lists the settings that were given but have no effect. They are accepted for
// compatibility with existing files and environments. The program should report them at startup.
func (c Config) IneffectiveSettings() []string {
	var keys []string
	for _, s := range c.settings() {
		unsaid := s
		unsaid.value = reflect.New(s.value.Type()).Elem()
		if s.tag.Get("ignored") != "" && (unsaid.set(s.tag.Get("default")) != nil || !s.value.Equal(unsaid.value)) {
			keys = append(keys, s.key)
		}
		if o := c.Observability; s.key == "observability.jaeger_endpoint" && o.JaegerEndpoint != "" && o.TracingEnabled && c.TraceCollectorURL() == "" {
			keys = append(keys, s.key) // not a URL
		}
		if e := c.Storage.Etcd; s.key == "storage.etcd.endpoints" && c.Storage.Type == StorageEtcd && e.IsPlaintext() && e.TLS != (TLS{}) {
			keys = append(keys, "storage.etcd.tls")
		}
		if s.key != "crm.clusters" {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(c.CRM.Clusters)) {
			// Only https:// in the URL turns TLS on.
			if cluster := c.CRM.Clusters[name]; cluster.TLS != (TLS{}) && strings.HasPrefix(cluster.BaseURL, "http://") {
				keys = append(keys, s.key+"."+name+".tls")
				if cluster.PlaintextDespiteTLS() && cluster.Authentication != (Authentication{}) && cluster.Authentication.AuthType != AuthNone {
					keys = append(keys, s.key+"."+name+".authentication")
				}
			}
		}
	}
	return keys
}
