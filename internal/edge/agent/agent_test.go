package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/dev/testleak"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
)

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }

var quiet = slog.New(slog.DiscardHandler)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func serveTLS(t *testing.T, ca *testtls.CA, handler http.HandlerFunc) string {
	server := httptest.NewUnstartedServer(handler)
	server.TLS, server.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{ca.Server(t, "127.0.0.1")}}, log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// namespace returns access to an API server, with the token "own".
func namespace(t *testing.T, handler http.HandlerFunc) *kube.Namespace {
	ca, file := testtls.NewCA(t), t.TempDir()+"/kubeconfig"
	noError(t, sim.WriteKubeconfig(file, sim.KubeAccess{Name: "oaas", Server: serveTLS(t, ca, handler), Auth: sim.Auth{Token: "own"}, CACertificates: []byte(ca.PEM())}))
	n, err := kube.Open(kube.Config{Kubeconfig: file, NoProxy: true})
	noError(t, err)
	t.Cleanup(n.Close)
	return n
}

// Fault: the control plane sends its own credentials to Kubernetes, or asks it to act as another user.
// Expected: Kubernetes sees only the agent's token.
func TestKubernetesSeesOnlyTheAgent(t *testing.T) {
	t.Parallel()
	proxy, err := namespace(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, r.URL.Path, r.Header["Authorization"], r.Header["Impersonate-User"], r.Header["Impersonate-Extra-Scopes"])
	}).Proxy(t.Context())
	noError(t, err)
	request, answer := httptest.NewRequest(http.MethodGet, "/kubernetes/api/v1", nil), httptest.NewRecorder()
	request.Header = http.Header{"Authorization": {"Bearer theirs"}, "Impersonate-User": {"admin"}, "Impersonate-Extra-Scopes": {"all"}}
	new(agent).routes(proxy, place{}).ServeHTTP(answer, request)
	if got, want := answer.Body.String(), "/api/v1[Bearer own] [] []"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Fault: kubectl's --context was wrong, and the namespace already has the agent of another site.
// Expected: the newer agent does not connect.
func TestANamespaceHasOneAgent(t *testing.T) {
	t.Parallel()
	const deployment = `{"metadata":{"name":"agent-%[1]s","creationTimestamp":"%[2]d-01-01T00:00:00Z","labels":{"app.kubernetes.io/name":"oprc-pm-agent"},
		"annotations":{"oprc-pm/cluster":%[1]q}},"spec":{"template":{"spec":{"containers":[{}]}}}}`
	a := &agent{Config: Config{Cluster: "new", Kubernetes: namespace(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"kind":"DeploymentList","items":[%s,%s]}`, fmt.Sprintf(deployment, "new", 2025), fmt.Sprintf(deployment, "old", 2024))
	})}}
	if _, _, err := a.connect(t.Context()); err == nil || !strings.Contains(err.Error(), "belongs to the agent of cluster old") {
		t.Errorf("got %v", err)
	}
}

func TestTrust(t *testing.T) {
	t.Parallel()
	dir, first, second := t.TempDir(), testtls.NewCA(t), testtls.NewCA(t)
	server := serveTLS(t, second, func(http.ResponseWriter, *http.Request) {})
	trust := openTrust(dir, []byte(first.PEM()), quiet)
	connects := func(when string, want bool) {
		t.Helper()
		response, err := (&http.Client{Transport: trust.transport(server)}).Get(server)
		if trust.discardWrongTime(err); (err == nil && response.Body.Close() == nil) != want {
			t.Errorf("%s: got %v, want a connection: %v", when, err, want)
		}
	}
	connects("with an unknown authority", false)
	noError(t, trust.learn(tunnel.Trust{Authorities: second.PEM()}))
	trust = openTrust(dir, nil, quiet)
	connects("after a restart", true)
	noError(t, trust.learn(tunnel.Trust{Time: time.Now().AddDate(50, 0, 0)}))
	connects("after a node has told a late time", false)
	connects("at the next attempt", true)
	noError(t, trust.learn(tunnel.Trust{Authorities: first.PEM()}))
	connects("after the authority was removed", false)
}

// Fault: a download breaks, brings other bytes, or its file is damaged later.
// Expected: only the right module is served. It stays while a Deployment names it or Kubernetes is down.
func TestCache(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		id, pieces := modules.IDOf([]byte("module")), []string{"wrong", "mod", "ule", "module"}
		c, err := openCache(t.TempDir(), func(_ context.Context, _ string, part *os.File, _ func(int)) error {
			piece := pieces[0]
			pieces = pieces[1:]
			if _, err := part.WriteString(piece); err != nil || piece == "mod" {
				return errStalled
			}
			return nil
		}, quiet)
		noError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		began := time.Now()
		running.Go(func() {
			c.run(ctx, func(context.Context) (found kube.NamespaceSummary, err error) {
				if time.Since(began) < 3*time.Hour {
					found.Modules = []string{id}
				} else if time.Since(began) < 6*time.Hour {
					err = errors.New("down")
				}
				return found, err
			})
		})
		servedAt := func(at time.Duration, want bool) {
			t.Helper()
			wait.For(ctx, at-time.Since(began))
			answer := httptest.NewRecorder()
			if c.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, tunnel.CachePath+id, nil)); (answer.Code == http.StatusOK) != want || want && answer.Body.String() != "module" {
				t.Errorf("after %v: got %d %s, want the module: %v", at, answer.Code, answer.Body, want)
			}
		}
		servedAt(time.Millisecond, false)
		servedAt(time.Minute, true)
		noError(t, os.WriteFile(c.dir+"/"+id+".wasm", []byte("rotten"), 0o600))
		servedAt(time.Minute, false)
		servedAt(2*time.Hour, true)
		servedAt(5*time.Hour, true)
		servedAt(8*time.Hour, false)
	})
}

func TestAwait(t *testing.T) {
	t.Parallel()
	statuses := make(chan int, 2)
	statuses <- http.StatusNotFound
	statuses <- http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(<-statuses) }))
	defer server.Close()
	if err := WaitForModule(t.Context(), server.URL, quiet); err != nil || len(statuses) > 0 {
		t.Errorf("got %v, with %d answers left", err, len(statuses))
	}
}

// runCache runs a cache in synthetic time. Its Deployments name one module.
func runCache(t *testing.T, dir, named string, download downloader) *cache {
	c, err := openCache(dir, download, quiet)
	noError(t, err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		c.run(t.Context(), func(context.Context) (kube.NamespaceSummary, error) {
			return kube.NamespaceSummary{Modules: []string{named}}, nil
		})
	})
	return c
}

// Fault: a module's file is damaged while the agent is down, and again while it runs. No data grid asks for it.
// Expected: the agent fetches it again at its start, and within a day.
func TestTheCacheFindsDamageByItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, id := t.TempDir(), modules.IDOf([]byte("module"))
		damage := func() { noError(t, os.WriteFile(dir+"/modules/"+id+".wasm", []byte("rotten"), 0o600)) }
		noError(t, os.Mkdir(dir+"/modules", 0o700))
		damage()
		c := runCache(t, dir, id, func(_ context.Context, _ string, part *os.File, _ func(int)) error {
			_, err := part.WriteString("module")
			return err
		})
		for _, patience := range []time.Duration{time.Second, 25 * time.Hour} {
			if wait.For(t.Context(), patience); !c.folder.Has(id) {
				t.Errorf("the module is still damaged after %v", patience)
			}
			damage()
		}
	})
}

// Fault: the disk is full of a download that nobody wants any more.
// Expected: the wanted module arrives within minutes, and the named one stays.
func TestAFullCacheDropsWhatNothingNeeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, named, abandoned, wanted := t.TempDir(), modules.IDOf([]byte("named")), modules.IDOf([]byte("abandoned")), modules.IDOf([]byte("wanted"))
		c := runCache(t, dir, named, func(_ context.Context, id string, part *os.File, _ func(int)) error {
			if _, err := os.Stat(dir + "/modules/" + abandoned + partSuffix); err == nil {
				return &os.PathError{Op: "write", Err: syscall.ENOSPC}
			}
			_, err := part.WriteString(map[string]string{named: "named", wanted: "wanted"}[id])
			return err
		})
		synctest.Wait()
		c.want(abandoned)
		for range 5 {
			wait.For(t.Context(), time.Minute)
			c.want(wanted)
		}
		if !c.folder.Has(wanted) || !c.folder.Has(named) {
			t.Errorf("the cache has the wanted module: %v, and the named one: %v", c.folder.Has(wanted), c.folder.Has(named))
		}
	})
}

// Fault: A release is replaced while its module is still on a slow line.
// Expected: The download goes on while the leader asks for it or a Deployment names it, and otherwise ends.
func TestADownloadEndsWhenNothingWantsIt(t *testing.T) {
	t.Parallel()
	id := modules.IDOf([]byte("module"))
	for want, named := range map[time.Duration][]string{12 * time.Minute: nil, time.Hour: {id}} {
		synctest.Test(t, func(t *testing.T) {
			c, err := openCache(t.TempDir(), nil, quiet)
			noError(t, err)
			began := time.Now()
			c.download = func(ctx context.Context, _ string, _ *os.File, progress func(int)) error {
				for ; time.Since(began) < time.Hour && wait.For(ctx, time.Minute); progress(1) {
					if time.Since(began) <= 10*time.Minute {
						c.want(id)
					}
				}
				return errStalled
			}
			c.want(id)
			if err := c.fetchMissing(t.Context(), named); time.Since(began) != want || (err == nil) != (named == nil) {
				t.Errorf("the download ended after %s with %v, want %s", time.Since(began), err, want)
			}
		})
	}
}
