package tracing

import (
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client/pings"
)

// defaultExportTimeout is OpenTelemetry's default for OTEL_EXPORTER_OTLP_TIMEOUT.
const defaultExportTimeout = 10 * time.Second

// newHTTPClient returns the client of the exporter, whose own sends no pings. An exporter that is given a client ignores
// OpenTelemetry's variables for certificates and the timeout, so they are applied here.
func newHTTPClient(variable func(name string) string, logger *slog.Logger) *http.Client {
	if variable == nil {
		variable = func(string) string { return "" }
	}
	client := &http.Client{Timeout: defaultExportTimeout}
	if milliseconds, err := strconv.Atoi(variable("TIMEOUT")); err == nil {
		client.Timeout = time.Duration(milliseconds) * time.Millisecond
	}
	transport := pings.DefaultTransport()
	files := secretfile.TLSConfig{
		CAFile: variable("CERTIFICATE"), CertFile: variable("CLIENT_CERTIFICATE"), KeyFile: variable("CLIENT_KEY"),
	}
	if state, err := secretfile.NewTLS(files, logger).State(); err != nil {
		logger.Warn("cannot use the certificates of the trace exporter", "err", err)
	} else {
		transport.TLSClientConfig = state.Config.Clone()
	}
	client.Transport = transport
	return client
}
