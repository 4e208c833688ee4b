package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// portsTried makes freePort give each port once.
var portsTried atomic.Int32

// freePort finds a port that is free on all addresses. It avoids ephemeral ports and the range that
// tests use for node addresses, because such a port could be taken before the caller binds it.
func freePort(t *testing.T) string {
	t.Helper()
	const first, count = 32_000, 768
	for range count {
		port := strconv.Itoa(first + (os.Getpid()+int(portsTried.Add(1)))%count)
		if listener, err := net.Listen("tcp", ":"+port); err == nil {
			_ = listener.Close() // only its being possible mattered
			return port
		}
	}
	t.Fatal("no port is free")
	return ""
}

// TestProbesBeforeTheStore: the port for metrics and probes answers while a node waits for its
// data directory, then as the API does; and it keeps no other node from starting.
func TestProbesBeforeTheStore(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	client := &http.Client{Timeout: patience}
	t.Cleanup(client.CloseIdleConnections)
	get := func(path string, status int, text string) error {
		answer, err := client.Get("http://127.0.0.1:" + port + path)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(answer.Body)
		if err = errors.Join(err, answer.Body.Close()); err == nil && (answer.StatusCode != status || !strings.Contains(string(body), text)) {
			err = fmt.Errorf("%s: status %d: %.300s", path, answer.StatusCode, body)
		}
		return err
	}
	dir := t.TempDir()
	before := inBackground(t, nil, serverArgs(dir)...)
	awaitReadyFile(t, filepath.Join(dir, "ready.json"))

	again := filepath.Join(dir, "again.json")
	node := inBackground(t, []string{"METRICS_PORT=" + port}, serverArgs(dir, "--ready-file", again)...)
	waitFor(t, "the port", func() error { return get("/livez", 200, `"alive"`) })
	waitForText(t, &node.err, "another process has the data directory")
	for path, text := range map[string]string{"/readyz": "the node is starting", "/metrics": "process_start_time_seconds"} {
		status := http.StatusOK
		if path == "/readyz" {
			status = http.StatusServiceUnavailable
		}
		if err := get(path, status, text); err != nil {
			t.Error(err)
		}
	}
	// One that finds the port taken starts all the same.
	other := t.TempDir()
	second := inBackground(t, []string{"METRICS_PORT=" + port}, serverArgs(other)...)
	awaitReadyFile(t, filepath.Join(other, "ready.json"))
	waitForText(t, &second.err, "metrics and probes have no port yet")
	if code := second.end(t); code != cli.ExitOK {
		t.Errorf("the second node ended with %d", code)
	}

	if code := before.end(t); code != cli.ExitOK {
		t.Errorf("the first node ended with %d", code)
	}
	awaitReadyFile(t, again)
	waitFor(t, "the node to be ready", func() error { return get("/readyz", 200, `"role":"leader"`) })
	for path, text := range map[string]string{"/livez": "alive", "/metrics": "oprc_cluster_is_leader 1"} {
		if err := get(path, 200, text); err != nil {
			t.Error(err)
		}
	}
	if err := get("/api/v1/packages", 404, "the API has another port"); err != nil {
		t.Error(err)
	}
	if code := node.end(t); code != cli.ExitOK {
		t.Errorf("the node ended with %d", code)
	}
}

// TestMetricsPortOfAnother: a port that another setting has is left to that.
func TestMetricsPortOfAnother(t *testing.T) {
	t.Parallel()
	port, dir := freePort(t), t.TempDir()
	node := inBackground(t, []string{"METRICS_PORT=" + port}, serverArgs(dir, "--http-addr", "127.0.0.1:"+port)...)
	awaitReadyFile(t, filepath.Join(dir, "ready.json"))
	waitForText(t, &node.err, "another setting has this port")
	if code := node.end(t); code != cli.ExitOK {
		t.Errorf("the node ended with %d", code)
	}
}
