//go:build linux && !quick

package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
)

// BenchmarkReleaseToAThousandSites compares a promotion with the same release by apply. An operation is one release, until
// --wait ends. cpu-s/op counts the node, the command and the simulated sites, which share the process.
func BenchmarkReleaseToAThousandSites(b *testing.B) {
	const prod = "{key: web-prod, class_key: Page, placement: {everywhere: true, selector: {env: production}}, rollout: {wave: 250}}"
	const dev = "{key: web-dev, class_key: Page, target_envs: [dev]}"
	lib := strings.NewReplacer("web", "lib", "Page", "Lib").Replace(webWith("1", prod, dev)) + "version: 1.2.0"
	for _, way := range []struct{ name, dependency string }{{"apply", "lib"}, {"promote", "lib"}, {"promote with a constraint", "lib@^1.2"}} {
		b.Run(way.name, func(b *testing.B) {
			run, usesVersions := startThousandSites(b), way.name != "apply"
			web := func(i int, deployments ...string) string {
				return webWith(fmt.Sprint(i), deployments...) + "dependencies: [" + way.dependency + "]"
			}
			run(lib, "apply -f - --wait")
			if usesVersions {
				run(web(0, dev, prod), "apply -f - --wait --version 1.0.0")
			} else {
				run(web(0, prod), "apply -f - --wait")
			}
			var cpu time.Duration
			for i := 1; b.Loop(); i++ {
				file, line := web(i, prod), "apply -f - --wait"
				if usesVersions {
					b.StopTimer()
					run(web(i, dev), fmt.Sprintf("apply -f - --wait --version 1.%d.0", i))
					file, line = "", "promote web --from dev --to web-prod --wait"
					b.StartTimer()
				}
				before := cpuTime(b)
				run(file, line)
				cpu += cpuTime(b) - before
			}
			b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-s/op")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// startThousandSites starts a node with a cluster dev and 1,000 clusters in production. It returns a function that runs a
// command there, which must succeed.
func startThousandSites(b *testing.B) func(file, line string) {
	network := new(testnet.Network)
	cfg := serve.DevConfig(serve.DevOptions{DataDir: b.TempDir(), HTTPAddr: "127.0.0.1:0", LogLevel: "error"})
	cfg.Storage.Type = config.StorageMemory
	logger, err := node.NewLog(io.Discard, cfg.Observability)
	if err != nil {
		b.Fatal(err)
	}
	var clusters []string
	for i := range 1001 {
		name, env := fmt.Sprint("site-", i), "production"
		if i == 0 {
			name, env = "dev", "dev"
		}
		site := sim.StartForTest(b, sim.Config{Name: name, Network: network, JournalSize: 1})
		clusters = append(clusters, fmt.Sprintf("clusters: [{name: %s, url: %q, labels: {env: %s}}]", name, site.URL(), env))
	}
	service, err := serve.StartService(b.Context(), network, cfg, logger)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = service.Stop(patience) })
	run := func(file, line string) {
		var out bytes.Buffer
		environ := []string{"OPRC_SERVER=http://" + service.Addresses().HTTPAddr}
		if code := runOn(b.Context(), network, strings.Fields(line), strings.NewReader(file), &out, &out, environ); code != cli.ExitOK {
			b.Fatalf("oprc-pm %s: exit code %d:\n%s", line, code, &out)
		}
	}
	run(strings.Join(clusters, "\n---\n"), "apply -f - --wait")
	return run
}
