package tracing

import (
	"encoding/pem"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/client/pings"
)

func TestTheExporterPingsAndHonorsItsVariables(t *testing.T) {
	collector := httptest.NewUnstartedServer(http.NotFoundHandler())
	collector.EnableHTTP2 = true
	collector.StartTLS()
	defer collector.Close()
	authority := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: collector.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	variables := map[string]string{"CERTIFICATE": authority, "TIMEOUT": "60000"}
	client := newHTTPClient(func(name string) string { return variables[name] }, slog.New(slog.DiscardHandler))
	defer client.CloseIdleConnections()
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, collector.URL, nil)
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if after := client.Transport.(*http.Transport).HTTP2.SendPingTimeout; response.ProtoMajor != 2 || after != pings.After || client.Timeout != time.Minute {
		t.Errorf("got %s, pings after %v, and the timeout %v", response.Proto, after, client.Timeout)
	}
}
