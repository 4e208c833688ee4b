package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// unused lists the environment variables of the platform's legacy package manager that oprc-pm does not support. It
// maps each to the value that describes what oprc-pm does anyway, and that therefore needs no warning.
var unused = map[string]string{
	"OBSERVABILITY_ENABLED": "true", "METRICS_ENABLED": "true",
	"TRACING_ENABLED": "false", "TRACING_ENDPOINT": "",
	"OTEL_LOGS_ENABLED": "false",
}

// warnOfUnused gives a single warning that lists each variable in the map unused whose value in the environment differs
// from its value in that map.
func (c *Config) warnOfUnused(env environment) {
	var set []string
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		if value := env.text(name); value != "" && !strings.EqualFold(value, unused[name]) {
			set = append(set, name)
		}
	}
	if len(set) > 0 {
		c.warn("these variables have no effect: %s", strings.Join(set, ", "))
	}
}

// warnOfUnknown warns about environment variables that seem meant for oprc-pm but are unknown: they are misspelled, or
// refer to a cluster that does not exist. The user who set them expects them to work.
func (c *Config) warnOfUnknown(env environment) {
	known := slices.Sorted(maps.Keys(env.used))
	var names []string
	for _, name := range slices.Sorted(maps.Keys(env.values)) {
		if env.used[name] || slices.Contains(others, name) || strings.HasPrefix(name, "OTEL_") {
			continue // OpenTelemetry has many, and its library reads them
		}
		_, crm := strings.CutPrefix(name, "CRM_")
		switch near := model.Nearest(name, known); {
		case crm && (strings.HasPrefix(name, "CRM_CLUSTER_") || strings.HasSuffix(name, "_URL")):
			names = append(names, name+" (for none of the clusters)")
		case near != "":
			names = append(names, name+" (did you mean "+near+"?)")
		case strings.HasPrefix(name, "OPRC_"):
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		c.warn("these variables are not known and have no effect: %s", strings.Join(names, ", "))
	}
}

// others lists the environment variables of oprc-pm that are not settings of a node. Most configure the commands that
// call a node. OPRC_PROFILE selects a predefined set of settings, such as production, and OPRC_COMMAND names a command
// to run.
var others = []string{
	"OPRC_SERVER", "OPRC_PROFILE", "OPRC_COMMAND", "OPRC_CA_FILE", "OPRC_CERT_FILE", "OPRC_KEY_FILE", "OPRC_TOKEN", "OPRC_TOKEN_FILE",
}

func (c *Config) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}
