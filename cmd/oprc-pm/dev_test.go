package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/internal/config"
)

// tell says something to a simulated cluster.
func tell(t *testing.T, s *serve.Simulators, cluster, faults string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, s.Controls[cluster]+"/sim/faults", strings.NewReader(faults))
	if err != nil {
		t.Fatal(err)
	}
	response, err := httpClient(t).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("tell %s %s: got %s", cluster, faults, response.Status)
	}
}

// TestStoppedClusterShows: in a development node, a simulated cluster that is
// stopped shows as unhealthy, and as healthy again once it is started.
//
// A node does not count the time in which it gets no processor, so a clock can't test the limit of
// ten seconds. TestDeadClusterIsUnhealthyWithinTenSeconds in crm/health does that for the defaults.
func TestStoppedClusterShows(t *testing.T) { inBubble(t, testStoppedClusterShows) }

func testStoppedClusterShows(t *testing.T) {
	s, sims := startNodeWith(t, func(c *config.Config) {
		if got, limit := c.CRM.HealthCheckInterval, config.DefaultConfig().CRM.HealthCheckInterval; got > limit {
			t.Errorf("a development node probes every %v, want at most the default of %v", got, limit)
		}
	})
	url := "http://" + s.Addresses().HTTPAddr
	shows := func(status string) func() bool {
		return func() bool {
			for line := range strings.Lines(oprc(t, url, "", "get", "clusters").out) {
				if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "oaas-2" {
					return fields[1] == status
				}
			}
			return false
		}
	}
	within(t, patience, "oaas-2 is healthy", shows("Healthy"))
	tell(t, sims, "oaas-2", `{"refuse":true}`)
	within(t, patience, "oaas-2 is unhealthy", shows("Unhealthy"))
	tell(t, sims, "oaas-2", `{}`)
	within(t, patience, "oaas-2 is healthy again", shows("Healthy"))
	out := oprc(t, url, "", "get", "events").out
	for _, reason := range []string{"ClusterUnhealthy", "ClusterRecovered"} {
		if !strings.Contains(out, reason) {
			t.Errorf("events do not tell of %s:\n%s", reason, out)
		}
	}
}

// TestDevHasAnExample covers a user who has the binary but no checkout.
func TestDevHasAnExample(t *testing.T) {
	t.Parallel()
	text := oprc(t, "", "", "dev", "--print-example").want(t, cli.ExitOK).out
	oprc(t, "", text, "apply", "--dry-run=client", "--strict", "-f", "-").want(t, cli.ExitOK)
	dir := t.TempDir()
	dev := inBackground(t, nil, "dev", "--data-dir", dir, "--http-addr", "127.0.0.1:0")
	waitForText(t, &dev.out, "Nothing is stored yet", "oprc-pm dev --print-example > echo.yml", "oprc-pm apply -f echo.yml --wait --server http://127.0.0.1:")
	dev.end(t)
	dev = inBackground(t, nil, "dev", "--data-dir", dir, "--http-addr", "127.0.0.1:0", "--example")
	waitForText(t, &dev.out, `'{"refuse":true}'`+"\n", "The files are applied again", "package/example created", "deployment/Record created", "The node is up", "oprc-pm get deployments --server")
	if strings.Contains(dev.out.String(), "Nothing is stored yet") {
		t.Errorf("got\n%s", dev.out.String())
	}
	dev.end(t)
	oprc(t, "", "", "dev", "--example", "--apply", "-").want(t, cli.ExitUsage)
}

// within waits for a condition for so long.
func within(t *testing.T, limit time.Duration, what string, condition func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("waited in vain for %v for: %s", limit, what)
		}
	}
}

func TestDevNamesWhatItIgnores(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := writeBelow(t, dir, "p.yml", fmt.Sprintf(counterPackage, writeBelow(t, dir, "m.wasm", wasmHeader)))
	first := inBackground(t, []string{"OPRC_AUTH_MODE=enforce"}, "dev", "--data-dir", dir, "--http-addr", "127.0.0.1:0", "--apply", file)
	waitForText(t, &first.out, "The node is up")
	waitForText(t, &first.err, "dev reads no settings from the environment", "OPRC_AUTH_MODE")
	first.end(t)
	if got := first.err.String(); strings.Contains(got, "no longer listens") {
		t.Errorf("the first run warns of its own address:\n%s", got)
	}
	second := inBackground(t, nil, "dev", "--data-dir", dir, "--http-addr", "127.0.0.1:0")
	waitForText(t, &second.err, "where the node no longer listens")
	second.end(t)
}
