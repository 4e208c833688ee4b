package config

import (
	"slices"
	"testing"
)

// TestCollector: where traces go, and how many, by what existing files and environments say.
func TestCollector(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		file        string
		env         []string
		want        string
		ratio       float64
		ineffective []string
		warnings    int
	}{
		"nothing":     {ratio: 0.01},
		"ours":        {file: "otlp_endpoint: 'http://c:4318', trace_ratio: 0.5", want: "http://c:4318/v1/traces", ratio: 0.5},
		"a whole URL": {file: "otlp_endpoint: 'https://c/insert/v1/traces'", want: "https://c/insert/v1/traces", ratio: 0.01},
		"a prefix":    {file: "otlp_endpoint: 'https://c/otel/'", want: "https://c/otel/v1/traces", ratio: 0.01},
		"the port of gRPC": {
			env:  []string{"OTEL_EXPORTER_OTLP_ENDPOINT=http://c.ns:4317", "OTEL_SERVICE_NAME=pm", "OTEL_TRACES_ENABLED=true", "OTEL_TRACES_SAMPLER=always_on"},
			want: "http://c.ns:4318/v1/traces", ratio: 1,
		},
		"without a scheme":     {env: []string{"OTEL_EXPORTER_OTLP_ENDPOINT=[::1]:4317"}, want: "http://[::1]:4318/v1/traces", ratio: 0.01},
		"two variables":        {env: []string{"OTEL_EXPORTER_OTLP_ENDPOINT=http://a", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://b/v1/traces"}, want: "http://b/v1/traces", ratio: 0.01},
		"our variable":         {env: []string{"OTEL_EXPORTER_OTLP_ENDPOINT=http://a", "OPRC_OBSERVABILITY_OTLP_ENDPOINT=http://b"}, want: "http://b/v1/traces", ratio: 0.01},
		"another API":          {file: "otlp_endpoint: 'https://c/v2/trace/otlp'", want: "https://c/v2/trace/otlp", ratio: 0.01},
		"the URL for traces":   {env: []string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=https://c/spans"}, want: "https://c/spans", ratio: 0.01},
		"the host for traces":  {env: []string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://c:4317/"}, want: "http://c:4318/v1/traces", ratio: 0.01},
		"the base for all":     {env: []string{"OTEL_EXPORTER_OTLP_ENDPOINT=https://c/otlp"}, want: "https://c/otlp/v1/traces", ratio: 0.01},
		"no exporter":          {file: "otlp_endpoint: 'http://c'", env: []string{"OTEL_TRACES_EXPORTER=none"}, ratio: 0.01},
		"no address":           {env: []string{"OTEL_EXPORTER_OTLP_ENDPOINT=unix:///x"}, ratio: 0.01, warnings: 1},
		"switched off":         {file: "otlp_endpoint: 'http://c'", env: []string{"OTEL_TRACES_ENABLED=false"}, ratio: 0.01},
		"all switched off":     {file: "otlp_endpoint: 'http://c'", env: []string{"OTEL_SDK_DISABLED=true"}, ratio: 0.01},
		"a share":              {env: []string{"OTEL_TRACES_SAMPLER=parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG=0.25"}, ratio: 0.25},
		"a share too much":     {env: []string{"OTEL_TRACES_SAMPLER=traceidratio", "OTEL_TRACES_SAMPLER_ARG=25"}, ratio: 1, warnings: 1},
		"none":                 {env: []string{"OTEL_TRACES_SAMPLER=always_off", "OTEL_TRACES_SAMPLER_ARG=1"}, ratio: 0},
		"another sampler":      {env: []string{"OTEL_TRACES_SAMPLER=jaeger_remote"}, ratio: 0.01, warnings: 1},
		"a Jaeger":             {file: "jaeger_endpoint: 'http://jaeger:14268/api/traces'", want: "http://jaeger:4318/v1/traces", ratio: 0.01},
		"a Jaeger that is off": {file: "jaeger: {enabled: false, endpoint: 'http://jaeger:14268/api/traces'}", ratio: 0.01},
		"no Jaeger":            {file: "jaeger_endpoint: '7'", ratio: 0.01, ineffective: []string{"observability.jaeger_endpoint"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, err := Load("c.yaml", []byte("observability: {"+tt.file+"}"), tt.env)
			if err == nil {
				err = c.Validate()
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := c.TraceCollectorURL(); got != tt.want || c.Observability.TraceRatio != tt.ratio {
				t.Errorf("got %q at %v, want %q at %v", got, c.Observability.TraceRatio, tt.want, tt.ratio)
			}
			if got := c.IneffectiveSettings(); !slices.Equal(got, tt.ineffective) || len(c.Warnings) != tt.warnings {
				t.Errorf("without effect: %v, warnings %q", got, c.Warnings)
			}
		})
	}
	if c, err := Load("c.yaml", []byte("observability: {otlp_endpoint: collector}"), nil); err != nil || c.Validate() == nil {
		t.Errorf("got %v, want a refusal of what is no URL", err)
	}
}
