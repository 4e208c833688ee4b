package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testleak"
	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/internal/node"
)

// patience is how long a test waits for what has to happen.
const patience = time.Minute

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "rehearse" { // a node runs itself for that
		os.Exit(run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Environ()))
	}
	// These tests mostly wait, so more of them run at once than there are CPUs.
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	os.Exit(testleak.Run(m))
}

// result is one run of the program.
type result struct {
	code     int
	out, err string
}

// oprc runs the program against the node at server ("" for none) with stdin.
func oprc(t *testing.T, server, stdin string, args ...string) result {
	t.Helper()
	var environ []string
	if server != "" {
		environ = append(environ, "OPRC_SERVER="+server)
	}
	return runIn(t.Context(), environ, stdin, args...)
}

// runIn runs the program with an environment. In a bubble, ctx must be t.Context() itself.
func runIn(ctx context.Context, environ []string, stdin string, args ...string) result {
	var out, errOut bytes.Buffer
	code := runOn(ctx, networkOf(ctx), args, strings.NewReader(stdin), &out, &errOut, environ)
	return result{code, out.String(), errOut.String()}
}

// want fails the test unless the run ended with code.
func (r result) want(t *testing.T, code int) result {
	t.Helper()
	if r.code != code {
		t.Fatalf("exit code %d, want %d\nstdout:\n%s\nstderr:\n%s", r.code, code, r.out, r.err)
	}
	return r
}

// settled replaces what differs between runs: ages and ids of units. Of ages with two digits the
// column stays as wide as it is.
func settled(text string) string {
	text = regexp.MustCompile(`\b\d+s\b *`).ReplaceAllStringFunc(text, func(age string) string {
		if strings.HasSuffix(age, " ") {
			return fmt.Sprintf("%-*s", len(age), "0s")
		}
		return "0s"
	})
	text = regexp.MustCompile(`\b(record|shop-cart)-[a-z2-7]{16}\b`).ReplaceAllString(text, "$1-xxxxxxxxxxxxxxxx")
	return regexp.MustCompile(`\d{4}-\d\d-\d\dT[0-9:.]+Z`).ReplaceAllString(text, "TIME")
}

// startNode runs a node that keeps its state in memory, with the two simulated
// clusters of a development node, and returns its URL.
func startNode(t *testing.T) string {
	t.Helper()
	s, _ := startNodeWith(t, func(*config.Config) {})
	return "http://" + s.Addresses().HTTPAddr
}

func startNodeWith(t *testing.T, change func(*config.Config)) (*node.Service, *serve.Simulators) {
	t.Helper()
	logger, err := node.NewLog(io.Discard, config.DefaultConfig().Observability)
	if err != nil {
		t.Fatal(err)
	}
	dir, network := t.TempDir(), networkOf(t.Context())
	sims, err := serve.StartSims(t.Context(), network, dir, "127.0.0.1:0", logger.Logger)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sims.Stop)
	cfg := serve.DevConfig(serve.DevOptions{DataDir: dir, HTTPAddr: "127.0.0.1:0", LogLevel: "info"})
	cfg.Storage.Type = config.StorageMemory
	for name, url := range sims.URLs {
		cluster := config.DefaultCRMCluster()
		cluster.BaseURL = url
		cfg.CRM.Clusters[name] = cluster
	}
	change(&cfg)
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	s, err := serve.StartService(t.Context(), network, cfg, logger)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Stop(patience); err != nil {
			t.Error(err)
		}
	})
	waitFor(t, "the clusters of the settings are stored", func() error {
		if got := s.Clusters(); len(got) < len(cfg.CRM.Clusters) {
			return fmt.Errorf("%d are configured, and these known: %q", len(cfg.CRM.Clusters), got)
		}
		return nil
	})
	return s, sims
}

const example = "../../deploy/examples/echo.yml"

// buffer is what a run that is still going on has printed.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// background is a run that goes on until it is told to stop.
type background struct {
	out, err buffer
	stop     context.CancelFunc
	code     chan int
}

func inBackground(t *testing.T, environ []string, args ...string) *background {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	b := &background{stop: stop, code: make(chan int, 1)}
	go func() { // Ends with stop; the cleanup waits for it.
		b.code <- runOn(ctx, networkOf(t.Context()), args, strings.NewReader(""), &b.out, &b.err, environ)
		close(b.code)
	}()
	t.Cleanup(func() {
		stop()
		<-b.code // its code, or closed after it was taken
	})
	return b
}

// end tells the run to stop and returns its exit code.
func (b *background) end(t *testing.T) int {
	t.Helper()
	b.stop()
	select {
	case code := <-b.code:
		return code
	case <-time.After(patience):
		t.Fatalf("the program did not end\nstdout:\n%s\nstderr:\n%s", b.out.String(), b.err.String())
		return -1
	}
}

// waitFor polls until cond returns nil. It polls a slow cond less often, so as not to starve the
// work that it waits for.
func waitFor(t *testing.T, what string, cond func() error) {
	t.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	first := time.Now()
	for {
		begun := time.Now()
		err := cond()
		if err == nil {
			return
		}
		pause := min(max(10*time.Millisecond, 4*time.Since(begun)), 100*time.Millisecond)
		if networkOf(t.Context()) != nil {
			// In a bubble cond seems to take no time, and the polls of a long wait would cost more
			// than the rest of the test.
			pause = max(50*time.Millisecond, time.Since(first)/5)
		}
		select {
		case <-time.After(pause):
		case <-deadline.C:
			t.Fatalf("%s: %v", what, err)
		}
	}
}

func waitForText(t *testing.T, b fmt.Stringer, texts ...string) {
	t.Helper()
	waitFor(t, "output", func() error {
		for _, text := range texts {
			if !strings.Contains(b.String(), text) {
				return fmt.Errorf("%q is not in it:\n%s", text, b.String())
			}
		}
		return nil
	})
}

var contains, equal = testtext.Contains, testtext.Equal

func tempFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := writeFile(path, content); err != nil {
		t.Fatal(err)
	}
	return path
}
