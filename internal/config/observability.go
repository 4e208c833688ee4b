package config

import (
	"net"
	"net/url"
	"regexp"
	"strings"
)

// Observability is what a node tells about itself.
type Observability struct {
	// debug, info, warn or error. RUST_LOG counts with its bare level only.
	LogLevel LogLevel `yaml:"log_level" default:"info" must:"debug|info|warn|error" env:"LOG_LEVEL,RUST_LOG" reread:"true"`
	// text or json.
	LogFormat LogFormat `yaml:"log_format" also:"structured_logging" default:"text" must:"text|json" env:"LOG_FORMAT"`
	// A further port, on all addresses, for /metrics, /livez and /readyz alone. It answers
	// from the first moment of a start on, and however busy the API is. 0: there is none.
	MetricsPort int `yaml:"metrics_port" also:"metrics.port" default:"0" must:">=0 <=65535" env:"METRICS_PORT"`
	// The collector that gets traces by OTLP over HTTP, as http://collector:4318. Port 4317,
	// where collectors take gRPC, stands for 4318 of the same host. Empty: nothing is traced.
	// OTEL_EXPORTER_OTLP_ENDPOINT, and further variables of OpenTelemetry (docs/operations.md).
	OTLPEndpoint string `yaml:"otlp_endpoint" default:"" must:"public"`
	// The share of requests that are traced, of those that come without a trace context. One
	// that has it says itself whether it is. OTEL_TRACES_SAMPLER and its _ARG.
	TraceRatio float64 `yaml:"trace_ratio" default:"0.01" must:">=0 <=1" reread:"true"`
	// A Jaeger, where otlp_endpoint is empty: traces go to port 4318 of its host.
	JaegerEndpoint string `yaml:"jaeger_endpoint" also:"jaeger.endpoint" default:""`
	// false: nothing is traced, whatever stands above.
	TracingEnabled bool `yaml:"tracing_enabled" also:"jaeger.enabled" default:"true"`
	// Accepted, without effect: there are always metrics.
	MetricsEnabled bool `yaml:"metrics_enabled" also:"metrics.enabled" default:"true" ignored:"true"`
}

const (
	// portOTLP is where collectors take OTLP over HTTP, and portOTLPGRPC over gRPC.
	portOTLP, portOTLPGRPC = "4318", "4317"
	// pathOTLP is where they take traces.
	pathOTLP = "/v1/traces"
)

// tracesPath matches paths that name an API for traces, as /v1/traces and /v2/trace/otlp. Others,
// as /otlp, are the base for all signals.
var tracesPath = regexp.MustCompile(`/v\d+/traces?(/|$)`)

// Collector is the URL that traces are sent to; empty: nothing is traced.
func (c Config) Collector() string {
	o := c.Observability
	text, jaeger := o.OTLPEndpoint, false
	if text == "" {
		text, jaeger = o.JaegerEndpoint, true
	}
	if !o.TracingEnabled || checkURL(text) != nil {
		return ""
	}
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	if jaeger {
		u.Path = "" // that of its own protocol
	}
	if jaeger || u.Port() == portOTLPGRPC {
		u.Host = net.JoinHostPort(u.Hostname(), portOTLP)
	}
	whole := c.Sources["observability.otlp_endpoint"] == tracesEndpoint && strings.Trim(u.Path, "/") != ""
	if !whole && !tracesPath.MatchString(u.Path) {
		u = u.JoinPath(pathOTLP)
	}
	return u.String()
}

// LogLevel is the least important level that is logged.
type LogLevel string

// UnmarshalText accepts any case, warning for warn, trace for debug, and of directives as
// in hyper=info,warn the one that is for everything: the others name what is not here.
func (l *LogLevel) UnmarshalText(text []byte) error {
	for _, directive := range splitList(string(text)) {
		if strings.Contains(directive, "=") {
			continue
		}
		switch level := strings.ToLower(directive); level {
		case "warning":
			*l = "warn"
		case "trace":
			*l = "debug"
		default:
			*l = LogLevel(level)
		}
	}
	return nil
}

// LogFormat is the form of a log line.
type LogFormat string

const (
	LogText LogFormat = "text"
	LogJSON LogFormat = "json"
)

// UnmarshalText accepts any case, plain for text, and the answer to whether logs are
// structured.
func (f *LogFormat) UnmarshalText(text []byte) error {
	switch format := strings.ToLower(string(text)); format {
	case "plain", "false":
		*f = LogText
	case "true":
		*f = LogJSON
	default:
		*f = LogFormat(format)
	}
	return nil
}
