package node

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testleak"
)

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }

// startInMemory starts a node on loopback. The caller stops it.
func startInMemory(t *testing.T) *Service {
	t.Helper()
	cfg := config.DefaultConfig()
	cfg.Storage.Type, cfg.Server.HTTPAddr = config.StorageMemory, "127.0.0.1:0"
	cfg.Cluster.NodeName, cfg.Cluster.DataDir = "n1", t.TempDir()
	log, err := NewLog(io.Discard, cfg.Observability)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Start(t.Context(), cfg, Deps{Log: log})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A stop that runs out of its time says what it waited for.
func TestStopTellsWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	s := startInMemory(t)
	release, closed := make(chan struct{}), make(chan error)
	inner := s.backend.close
	s.backend.close = func(ctx context.Context) error {
		<-release
		closed <- inner(ctx)
		return nil
	}
	s.backend.closing = func() string { return "a disk" }
	var err error
	s.stopOnce.Do(func() { err = s.stopWithin(4 * time.Second) })
	if want := "did not stop within 4s: it waited for the store to close: a disk"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("stop: got %v, want %q", err, want)
	}
	close(release)
	if err := <-closed; err != nil {
		t.Error(err)
	}
}
