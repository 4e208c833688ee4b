package tracing

import (
	"cmp"
	"log/slog"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client/pings"
)

// defaultExportTimeout is OpenTelemetry's default for OTEL_EXPORTER_OTLP_TIMEOUT.
const defaultExportTimeout = 10 * time.Second

// newHTTPClient returns the client of the exporter, whose own sends no pings. An exporter that is given a client ignores
// OpenTelemetry's variables for certificates and the timeout, so they are applied here.
func newHTTPClient(logger *slog.Logger) *http.Client {
	client := &http.Client{Timeout: defaultExportTimeout}
	if milliseconds, err := strconv.Atoi(exporterVariable("TIMEOUT")); err == nil {
		client.Timeout = time.Duration(milliseconds) * time.Millisecond
	}
	transport := pings.DefaultTransport()
	files := secretfile.TLSConfig{
		CAFile: exporterVariable("CERTIFICATE"), CertFile: exporterVariable("CLIENT_CERTIFICATE"), KeyFile: exporterVariable("CLIENT_KEY"),
	}
	if state, err := secretfile.NewTLS(files, logger).State(); err != nil {
		logger.Warn("cannot use the certificates of the trace exporter", "err", err)
	} else {
		transport.TLSClientConfig = state.Config.Clone()
	}
	client.Transport = transport
	return client
}

// exporterVariable returns a setting of the exporter. The variable for traces wins over that for all signals.
func exporterVariable(name string) string {
	return cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name))
}
