package crm

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/internal/sim"
)

// TestHTTPClientRecognisesGRPC: any call detects a gRPC-only CRM, and none counts as successful,
// although a real CRM responds to an HTTP deletion with 200.
func TestHTTPClientRecognisesGRPC(t *testing.T) {
	t.Parallel()
	serve := func(t *testing.T, cfg sim.Config) string {
		t.Helper()
		listener := listen(t)
		ctx, stop := context.WithCancel(context.Background())
		var server sync.WaitGroup
		server.Go(func() {
			if err := sim.New(cfg).Serve(ctx, sim.Endpoints{GRPC: listener}); err != nil {
				t.Errorf("serve: %v", err)
			}
		})
		t.Cleanup(func() { stop(); server.Wait() })
		return listener.Addr().String()
	}
	for name, start := range map[string]func(t *testing.T) (url string){
		"as in the field": func(t *testing.T) string {
			return "http://" + serve(t, sim.Config{Name: "edge", Platform: sim.NewPlatform(sim.PlatformConfig{})})
		},
		"HTTP/2 only": func(t *testing.T) string { return "http://" + serve(t, sim.Config{Name: "edge"}) },
		"HTTP/2 only, with TLS": func(t *testing.T) string {
			secured := &tls.Config{Certificates: []tls.Certificate{testtls.NewCA(t).Server(t, "127.0.0.1")}}
			return "https://" + serve(t, sim.Config{Name: "edge", TLS: secured})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := DefaultClusterConfig("edge", start(t))
			cfg.RetryAttempts, cfg.TLS.Insecure = 1, true
			client, err := NewHTTPClient(cfg, metrics.NewSet(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			_, healthErr := client.Health(t.Context())
			_, deployErr := client.Deploy(t.Context(), Origin{}, testUnit("cart-1"))
			_, statusErr := client.Status(t.Context(), Origin{}, "cart-1")
			_, recordsErr := client.Records(t.Context(), Origin{}, RecordFilter{})
			for call, err := range map[string]error{
				CallHealth: healthErr, CallDeploy: deployErr, CallStatus: statusErr, CallRecords: recordsErr,
				CallDelete: client.Delete(t.Context(), Origin{}, "cart-1"),
			} {
				if ReasonOf(err) != ReasonSpeaksGRPC || ClassOf(err) != ClassRetryable || MayStillTakeEffect(err) {
					t.Errorf("%s: got %v, want that it speaks gRPC and that the call had no effect", call, err)
				}
			}
		})
	}
}

// TestOthersAreNotTakenForGRPC: what is broken or speaks something else is not.
func TestOthersAreNotTakenForGRPC(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]string{
		"HTTP":             "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
		"a page":           "HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/html\r\nContent-Length: 6\r\n\r\n<html>",
		"nothing":          "",
		"another protocol": "220 smtp.example ESMTP\r\n",
		"an alert of TLS":  "\x15\x03\x01\x00\x02\x02\x46",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			listener := listen(t)
			var server sync.WaitGroup
			server.Go(func() {
				for {
					conn, err := listener.Accept()
					if err != nil {
						return
					}
					answerOnce(conn, answer)
				}
			})
			t.Cleanup(func() { _ = listener.Close(); server.Wait() })
			cfg := DefaultClusterConfig("edge", "http://"+listener.Addr().String())
			cfg.RetryAttempts = 1
			client, err := NewHTTPClient(cfg, metrics.NewSet(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if _, err := client.Health(t.Context()); ReasonOf(err) == ReasonSpeaksGRPC {
				t.Errorf("got %v", err)
			}
		})
	}
}

// answerOnce reads a request and answers it with some text.
func answerOnce(conn net.Conn, text string) {
	defer conn.Close()
	_, _ = conn.Read(make([]byte, 4096))
	_, _ = conn.Write([]byte(text))
}
