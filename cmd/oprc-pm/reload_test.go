package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/internal/node"
)

// configured is a node whose settings are in a file.
type configured struct {
	t     *testing.T
	dir   string
	file  string
	log   buffer
	again *node.Reloader
	// collector is the address of a collector of traces, once there is one.
	collector string
	*node.Service
}

// startConfigured runs a node with the settings of a text, in which DIR is a folder of its own,
// and COLLECTOR takes traces.
func startConfigured(t *testing.T, text string) *configured {
	t.Helper()
	n := &configured{t: t, dir: t.TempDir()}
	n.file = filepath.Join(n.dir, "config.yaml")
	n.write(text)
	p := &cli.Env{Environ: []string{
		"OPRC_HTTP_ADDR=127.0.0.1:0", "OPRC_CLUSTER_ADDR=127.0.0.1:0", "OPRC_GOSSIP_ADDR=127.0.0.1:0",
		"OPRC_NODE_NAME=n1", "OPRC_DATA_DIR=" + filepath.Join(n.dir, "data"),
		"OPRC_INSECURE=true", // some tests play a proxy
	}}
	read := func() (config.Config, error) { return p.Settings("", n.file) }
	cfg, err := read()
	if err != nil {
		t.Fatal(err)
	}
	log, err := node.NewLog(&n.log, cfg.Observability)
	if err != nil {
		t.Fatal(err)
	}
	n.again = node.NewReloader(cfg, log, read)
	if n.Service, err = serve.StartService(t.Context(), nil, cfg, log); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Stop(10 * time.Second) }) // some are told to stop within less
	n.again.Attach(n.Service)
	waitFor(t, "the node serves", func() error {
		if status := n.call(http.MethodGet, "/readyz", ""); status != http.StatusOK {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
	return n
}

func (n *configured) write(text string) {
	n.t.Helper()
	if strings.Contains(text, "COLLECTOR") {
		if n.collector == "" {
			n.collector = testotlp.New(n.t).URL
		}
		text = strings.ReplaceAll(text, "COLLECTOR", n.collector)
	}
	if err := os.WriteFile(n.file, []byte(strings.ReplaceAll(text, "DIR", n.dir)), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// reread changes the file, and has the node read it.
func (n *configured) reread(text string) {
	n.t.Helper()
	n.write(text)
	n.again.Reload()
}

// do sends a request on a connection of its own.
func (n *configured) do(ctx context.Context, method, path, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+n.Addresses().HTTPAddr+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return client.Do(request)
}

// call is do that tells the status only; 0: there was no answer.
func (n *configured) call(method, path, body string) int {
	return n.callWithin(patience, method, path, body)
}

func (n *configured) callWithin(limit time.Duration, method, path, body string) int {
	ctx, cancel := context.WithTimeout(n.t.Context(), limit)
	defer cancel()
	response, err := n.do(ctx, method, path, body)
	if err != nil {
		return 0
	}
	_, _ = io.Copy(io.Discard, response.Body)
	_ = response.Body.Close()
	return response.StatusCode
}

// ask sends a burst of requests as a proxy, each for a different client. It returns the first
// status that signals too many requests, or else the last status.
func (n *configured) ask(method string) (status int) {
	client := &http.Client{Transport: &http.Transport{}, Timeout: patience}
	defer client.CloseIdleConnections()
	for i := range 30 {
		request, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.Addresses().HTTPAddr+"/api/v1/packages/none", http.NoBody)
		if err != nil {
			n.t.Fatal(err)
		}
		request.Header.Set("X-Forwarded-For", fmt.Sprintf("192.0.2.%d", i))
		response, err := client.Do(request)
		if err != nil {
			n.t.Fatal(err)
		}
		_ = response.Body.Close()
		if status = response.StatusCode; status == http.StatusTooManyRequests {
			return status
		}
	}
	return status
}

// metric is the value of a line of /metrics.
func (n *configured) metric(name string) string {
	response, err := n.do(n.t.Context(), http.MethodGet, "/metrics", "")
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	text, _ := io.ReadAll(response.Body)
	found := regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindSubmatch(text)
	if found == nil {
		return ""
	}
	return string(found[1])
}

// hold keeps requests under way until the test ends.
func (n *configured) hold(count int, path, metric string) {
	for range count {
		go func() { // ends with the test
			if response, err := n.do(n.t.Context(), http.MethodGet, path, ""); err == nil {
				_, _ = io.Copy(io.Discard, response.Body)
				_ = response.Body.Close()
			}
		}()
	}
	waitFor(n.t, "requests are under way", func() error {
		if got := n.metric(metric); got < fmt.Sprint(count) {
			return fmt.Errorf("%s of %d", got, count)
		}
		return nil
	})
}

// ended stops the node as a signal does, and gives the log.
func (n *configured) ended() string {
	ctx, stop := context.WithCancel(n.t.Context())
	stop()
	p := &cli.Env{Out: io.Discard, Err: io.Discard}
	_ = serve.Run(ctx, p, n.Service, "", nil)
	return n.log.String()
}

const (
	inMemory    = "storage: {type: memory}\n"
	somePackage = `{"name": "shop", "classes": [{"key": "C"}], "deployments": [{"key": "d", "package_name": "shop", "class_key": "C"}]}`
)

// rereadable lists each setting that SIGHUP reloads, with its old and new value and the effect that
// a user sees.
var rereadable = map[string]struct {
	before, after string
	look          func(n *configured) any
	want          any
}{
	"observability.log_level": {
		"observability: {log_level: info}", "observability: {log_level: debug}",
		func(n *configured) any {
			n.call(http.MethodGet, "/livez", "")
			return strings.Contains(n.log.String(), "level=DEBUG msg=request")
		}, true,
	},
	"observability.trace_ratio": {
		"observability: {otlp_endpoint: COLLECTOR, trace_ratio: 0}", "observability: {otlp_endpoint: COLLECTOR, trace_ratio: 1}",
		func(n *configured) any {
			response, err := n.do(n.t.Context(), http.MethodGet, "/api/v1/packages", "")
			if err != nil {
				return err
			}
			_ = response.Body.Close()
			return response.Header.Get("Traceresponse") != ""
		}, true,
	},
	"server.shutdown_timeout": {
		"", "server: {shutdown_timeout: 7s}",
		func(n *configured) any { return strings.Contains(n.ended(), "msg=stopping timeout=7s") }, true,
	},
	"server.drain_delay": {
		"", "server: {drain_delay: 10ms}",
		func(n *configured) any { return strings.Contains(n.ended(), "delay=10ms") }, true,
	},
	"server.max_body_bytes": {
		"", "server: {max_body_bytes: 1024}",
		func(n *configured) any {
			return n.call(http.MethodPost, "/api/v1/packages", "name: p\ndescription: "+strings.Repeat("x", 2000))
		}, http.StatusRequestEntityTooLarge,
	},
	"server.request_timeout": {
		"", "server: {request_timeout: 10ms}",
		// Before, the answer is the same, and comes after ten seconds.
		func(n *configured) any {
			return n.callWithin(time.Second, http.MethodGet, "/api/v1/packages?min_index=99999", "")
		}, http.StatusServiceUnavailable,
	},
	"server.max_conns": {
		"", "server: {max_conns: 1}",
		func(n *configured) any { n.connect(1); return n.call(http.MethodGet, "/api/v1/packages", "") }, http.StatusServiceUnavailable,
	},
	"server.max_conns_per_ip": {
		"", "server: {max_conns_per_ip: 1}",
		func(n *configured) any { n.connect(1); return n.call(http.MethodGet, "/api/v1/packages", "") }, http.StatusTooManyRequests,
	},
	"server.max_in_flight": {
		"", "server: {max_in_flight: 2}",
		func(n *configured) any {
			n.hold(2, "/api/v1/packages?min_index=99999", "oprc_http_requests_in_flight")
			return n.call(http.MethodGet, "/api/v1/packages", "")
		}, http.StatusServiceUnavailable,
	},
	"server.max_watchers": {
		"", "server: {max_watchers: 1}",
		func(n *configured) any {
			n.hold(1, "/api/v1/watch", "oprc_http_watchers")
			ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
			defer cancel()
			response, err := n.do(ctx, http.MethodGet, "/api/v1/watch", "")
			if err != nil {
				return err
			}
			_ = response.Body.Close()
			return response.StatusCode
		}, http.StatusServiceUnavailable,
	},
	"server.rates.reads_per_second": {
		"", "server: {rates: {reads_per_second: 1}}",
		func(n *configured) any { return n.ask(http.MethodGet) }, http.StatusTooManyRequests,
	},
	"server.rates.writes_per_second": {
		"", "server: {rates: {writes_per_second: 1}}",
		func(n *configured) any { return n.ask(http.MethodDelete) }, http.StatusTooManyRequests,
	},
	"server.trusted_proxies": {
		"server: {rates: {reads_per_second: 1}}", "server: {rates: {reads_per_second: 1}, trusted_proxies: 127.0.0.1}",
		func(n *configured) any { return n.ask(http.MethodGet) }, http.StatusNotFound,
	},
	"packages.apply_deployments": {
		"", "packages: {apply_deployments: true}",
		func(n *configured) any {
			if status := n.call(http.MethodPost, "/api/v1/packages", somePackage); status >= 300 {
				return status
			}
			return n.call(http.MethodGet, "/api/v1/deployments/d", "")
		}, http.StatusOK,
	},
	"packages.delete_cascade": {
		"", "packages: {delete_cascade: true}",
		func(n *configured) any {
			n.call(http.MethodPost, "/api/v1/packages?apply_deployments=true", somePackage)
			return n.call(http.MethodDelete, "/api/v1/packages/shop", "")
		}, http.StatusNoContent,
	},
	"backup.interval": {
		"backup: {directory: DIR/backups}", "backup: {directory: DIR/backups, interval: 1h}",
		func(n *configured) any { return len(n.kept()) }, 1,
	},
	"backup.retention.count": {
		"backup: {directory: DIR/backups}", "backup: {directory: DIR/backups, retention: {count: 1}}",
		func(n *configured) any { n.backUpTwice(); return len(n.kept()) }, 1,
	},
	"backup.retention.age": {
		"backup: {directory: DIR/backups}", "backup: {directory: DIR/backups, retention: {age: 1h}}",
		func(n *configured) any { n.backUpTwice(); return len(n.kept()) }, 1,
	},
	"backup.max_restore_bytes": {
		"", "backup: {max_restore_bytes: 1MiB}",
		func(n *configured) any {
			return n.call(http.MethodPost, "/api/v1/cluster/snapshot", strings.Repeat("x", 1<<20+1))
		}, http.StatusRequestEntityTooLarge,
	},
	// A test can't control the free disk space, but it can set the threshold.
	"disk.alarm_percent": {
		"disk: {alarm_percent: 0, alarm_bytes: 900PB, refuse_percent: 0}", "disk: {alarm_percent: 99.99999, alarm_bytes: 900PB, refuse_percent: 0}",
		func(n *configured) any { return n.metric("oprc_disk_state") }, "1",
	},
	"disk.alarm_bytes": {
		"disk: {alarm_percent: 99.99999, alarm_bytes: 0, refuse_bytes: 0}", "disk: {alarm_percent: 99.99999, alarm_bytes: 900PB, refuse_bytes: 0}",
		func(n *configured) any { return n.metric("oprc_disk_state") }, "1",
	},
	"disk.refuse_percent": {
		"disk: {alarm_percent: 99.99999, alarm_bytes: 900PB, refuse_percent: 0, refuse_bytes: 900PB}",
		"disk: {alarm_percent: 99.99999, alarm_bytes: 900PB, refuse_percent: 99.99999, refuse_bytes: 900PB}",
		func(n *configured) any { return n.metric("oprc_disk_state") }, "2",
	},
	"disk.refuse_bytes": {
		"disk: {alarm_percent: 99.99999, alarm_bytes: 900PB, refuse_percent: 99.99999, refuse_bytes: 0}",
		"disk: {alarm_percent: 99.99999, alarm_bytes: 900PB, refuse_percent: 99.99999, refuse_bytes: 900PB}",
		func(n *configured) any { return n.metric("oprc_disk_state") }, "2",
	},
	// Nothing may be sent to that address, and nothing is.
	"webhooks": {
		"", "webhooks: {chat: {url: 'https://127.0.0.1:1', secret_file: DIR/none}}",
		func(n *configured) any { return n.call(http.MethodPost, "/api/v1/webhooks/chat/test", "") }, http.StatusOK,
	},
	// What these two do is in cluster.TestReconfigure.
	"raft.catch_up_log_bytes": {
		"", "raft: {catch_up_log_bytes: 1MiB}",
		func(n *configured) any { return n.Settings().Raft.LogBytes }, uint64(1 << 20),
	},
}

// kept are the backups in the folder of the settings.
func (n *configured) kept() []string {
	files, err := filepath.Glob(filepath.Join(n.dir, "backups", "*.backup"))
	if err != nil {
		n.t.Fatal(err)
	}
	return files
}

// backUpTwice makes a backup of long ago, and one more.
func (n *configured) backUpTwice() {
	if len(n.kept()) > 0 {
		return // it was looked at before
	}
	run := func() {
		if status := n.call(http.MethodPost, "/api/v1/cluster/snapshots/run", ""); status != http.StatusOK {
			n.t.Errorf("status %d", status)
		}
	}
	run()
	for _, file := range n.kept() {
		if err := os.Rename(file, regexp.MustCompile(`-\d{8}T`).ReplaceAllString(file, "-20200101T")); err != nil {
			n.t.Fatal(err)
		}
	}
	run()
}

// connect opens connections that say nothing.
func (n *configured) connect(count int) {
	for range count {
		c, err := net.Dial("tcp", n.Addresses().HTTPAddr)
		if err != nil {
			n.t.Fatal(err)
		}
		n.t.Cleanup(func() { _ = c.Close() })
	}
}

// Each setting that the reference marks applies while the node runs.
func TestReread(t *testing.T) {
	t.Parallel()
	keys := config.ReloadableKeys()
	if len(keys) != len(rereadable) {
		t.Errorf("%d settings apply at SIGHUP, and %d are tested", len(keys), len(rereadable))
	}
	for _, key := range keys {
		row, tested := rereadable[key]
		if !tested {
			t.Errorf("%s: it is not tested", key)
			continue
		}
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			head := inMemory
			if strings.HasPrefix(key, "disk.") || strings.HasPrefix(key, "raft.") {
				head = ""
			}
			if got := row.look(startConfigured(t, head+row.before)); cmp.Equal(got, row.want) {
				t.Errorf("it is %v before", got)
			}
			n := startConfigured(t, head+row.before)
			n.reread(head + row.after)
			if !strings.Contains(n.log.String(), "changed=["+key+"] need_a_restart=[]") {
				t.Errorf("the log does not name it:\n%s", n.log.String())
			}
			waitFor(t, key, func() error {
				if got := row.look(n); !cmp.Equal(got, row.want) {
					return fmt.Errorf("%v, want %v", got, row.want)
				}
				return nil
			})
		})
	}
}

// A file with a fault changes nothing, whatever else it says, and the log says where it is.
func TestRereadOfABadFile(t *testing.T) {
	t.Parallel()
	n := startConfigured(t, inMemory+"server: {max_in_flight: 9}\n")
	for text, want := range map[string]string{
		"observability:\n  log_level: debug\nserver:\n  max_cons: 1\n":                   "config.yaml: line 5: server.max_cons: unknown key, did you mean max_conns?",
		"observability: {log_level: debug}\nserver: {max_in_flight: many}\n":             `server.max_in_flight: \"many\" is not a valid number`,
		"observability: {log_level: debug}\nserver: {max_in_flight: 0}\n":                "server.max_in_flight",
		"observability: {log_level: debug}\ncrm: {clusters: {a: {base_url: 'ftp://a'}}}": "crm.clusters.a",
		"observability: {log_level: debug}\nserver: [\n":                                 "config.yaml: ",
	} {
		before := len(n.log.String())
		n.reread(inMemory + text)
		if said := n.log.String()[before:]; !strings.Contains(said, "level=ERROR") || !strings.Contains(said, want) || strings.Contains(said, "changed=") || strings.Contains(said, "log level") {
			t.Errorf("%s\nwant %s, the log says\n%s", text, want, said)
		}
		if n.Settings().Observability.LogLevel != "info" || n.Settings().Server.MaxInFlight != 9 {
			t.Errorf("%s\nchanged something", text)
		}
	}
	n.reread(inMemory + "server: {max_in_flight: 9, workers: 3, http_addr: '127.0.0.1:1'}\nobservability: {log_level: warn, log_format: json}\n")
	contains(t, n.log.String(), "changed=[observability.log_level] need_a_restart=\"[server.workers observability.log_format]\"")
}
