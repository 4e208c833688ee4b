package config

import (
	"cmp"
	"os"
	"strconv"
	"strings"
)

// tracesEndpoint names the environment variable that holds the full URL for traces. In contrast,
// OTEL_EXPORTER_OTLP_ENDPOINT holds a base URL, to which a path is appended.
const tracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"

// applyOTel reads the standard OpenTelemetry environment variables. The OPRC_ variables for the same settings take
// precedence, and an invalid value never stops a node from starting. The exporter library reads the remaining
// OpenTelemetry variables, such as those for headers and certificates.
func (c *Config) applyOTel(env environment) {
	o := &c.Observability
	for _, name := range []string{"OTEL_EXPORTER_OTLP_ENDPOINT", tracesEndpoint} {
		text := env.text(name)
		if text == "" {
			continue
		}
		if !strings.Contains(text, "://") {
			text = "http://" + text
		}
		if err := checkURL(text); err != nil {
			c.warn("%s has no effect: it %v", name, err)
			continue
		}
		o.OTLPEndpoint = text
		c.note("observability.otlp_endpoint", name)
	}
	for name, off := range map[string]bool{"OTEL_TRACES_ENABLED": false, "OTEL_SDK_DISABLED": true} {
		if value, err := parseBool(env.text(name)); err == nil && value == off {
			o.TracingEnabled = false
			c.note("observability.tracing_enabled", name)
		}
	}
	if strings.EqualFold(env.text("OTEL_TRACES_EXPORTER"), "none") {
		o.TracingEnabled = false
		c.note("observability.tracing_enabled", "OTEL_TRACES_EXPORTER")
	}
	c.applySampler(env)
}

// applySampler reads the sampling ratio. It ignores the prefix parentbased_ of the sampler's name, because a node
// always follows the sampling decision in a request's trace context.
func (c *Config) applySampler(env environment) {
	const name, argument = "OTEL_TRACES_SAMPLER", "OTEL_TRACES_SAMPLER_ARG"
	sampler, share := strings.ToLower(env.text(name)), env.text(argument)
	ratio := 1.0
	switch strings.TrimPrefix(sampler, "parentbased_") {
	case "":
		return
	case "always_on":
	case "always_off":
		ratio = 0
	case "traceidratio":
		if share == "" {
			break
		}
		given, err := strconv.ParseFloat(share, 64)
		if err != nil || !(given >= 0 && given <= 1) {
			c.warn("%s has no effect: %q is not a ratio from 0 to 1, so all requests are traced", argument, share)
			break
		}
		ratio = given
	default:
		c.warn("%s has no effect: %q is not known", name, sampler)
		return
	}
	c.Observability.TraceRatio = ratio
	c.note("observability.trace_ratio", name)
}

// TraceExporterVariable returns one of OpenTelemetry's settings of an exporter, such as TIMEOUT. The variable for traces
// wins over that for all signals.
func TraceExporterVariable(name string) string {
	return cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name))
}
