package config

import (
	"strconv"
	"strings"
)

// tracesEndpoint is the variable that holds the whole URL for traces, not its base.
const tracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"

// applyOTel reads the variables of OpenTelemetry that existing environments have. They are
// weaker than our own, and what is wrong with them keeps no node from starting. Others of
// them, as for headers and certificates, are read by the library that sends.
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
		if value, err := parseTruth(env.text(name)); err == nil && value == off {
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

// applySampler reads how much is traced. Whether the sender of a request decides is not asked:
// he always does.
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
			c.warn("%s has no effect: %q is no share from 0 to 1, so all requests are traced", argument, share)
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
