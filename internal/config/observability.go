package config

import (
	"net"
	"net/url"
	"regexp"
	"strings"
)

// Observability configures a node's logs, metrics and traces.
type Observability struct {
	// The level is debug, info, warn or error. From RUST_LOG, only the global level is used.
	LogLevel LogLevel `yaml:"log_level" default:"info" must:"debug|info|warn|error" env:"LOG_LEVEL,RUST_LOG" reread:"true"`
	// The format is text or json.
	LogFormat LogFormat `yaml:"log_format" also:"structured_logging" default:"text" must:"text|json" env:"LOG_FORMAT"`
	// This additional port serves only /metrics, /livez and /readyz, on all addresses. It responds
	// from the very start of the process, however busy the API is. 0 turns it off.
	MetricsPort int `yaml:"metrics_port" also:"metrics.port" default:"0" must:">=0 <=65535" env:"METRICS_PORT"`
	// Traces are sent to this collector with OTLP over HTTP, for example http://collector:4318.
	// Port 4317, the gRPC port of collectors, is replaced by 4318 on the same host. If empty,
	// nothing is traced. OTEL_EXPORTER_OTLP_ENDPOINT and other OpenTelemetry variables also apply
	// (docs/operations.md).
	OTLPEndpoint string `yaml:"otlp_endpoint" default:"" must:"public"`
	// This fraction of the requests without a trace context is traced. For other requests, the
	// trace context decides. OTEL_TRACES_SAMPLER and OTEL_TRACES_SAMPLER_ARG also set it.
	TraceRatio float64 `yaml:"trace_ratio" default:"0.01" must:">=0 <=1" reread:"true"`
	// If otlp_endpoint is empty, traces go to port 4318 on the host of this Jaeger endpoint.
	JaegerEndpoint string `yaml:"jaeger_endpoint" also:"jaeger.endpoint" default:""`
	// If false, nothing is traced, regardless of the other settings.
	TracingEnabled bool `yaml:"tracing_enabled" also:"jaeger.enabled" default:"true"`
	// This setting is accepted but has no effect: metrics are always on.
	MetricsEnabled bool `yaml:"metrics_enabled" also:"metrics.enabled" default:"true" ignored:"true"`
}

const (
	// portOTLP is the port on which collectors accept OTLP over HTTP, and portOTLPGRPC over gRPC.
	portOTLP, portOTLPGRPC = "4318", "4317"
	// pathOTLP is the path at which collectors accept traces.
	pathOTLP = "/v1/traces"
)

// tracesPath matches URL paths that already name an API for traces, such as /v1/traces and /v2/trace/otlp. Any other
// path, such as /otlp, is a base path to which pathOTLP is appended.
var tracesPath = regexp.MustCompile(`/v\d+/traces?(/|$)`)

// TraceCollectorURL returns the URL that traces are sent to, or "" if tracing is off.
func (c Config) TraceCollectorURL() string {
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
		u.Path = "" // the path is for Jaeger's own protocol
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

// UnmarshalText accepts any letter case, "warning" for warn, and "trace" for debug. From a RUST_LOG value such as
// hyper=info,warn it uses only the global level, because the other directives name Rust modules that oprc-pm does not
// have.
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

// LogFormat is the format of a log line.
type LogFormat string

const (
	LogText LogFormat = "text"
	LogJSON LogFormat = "json"
)

// UnmarshalText accepts any letter case. It also accepts "plain" and "false" for text, and "true" for json, because the
// setting can be given as the boolean structured_logging.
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
