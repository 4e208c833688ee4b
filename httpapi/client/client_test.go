package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// fake starts a server, and makes a client of it and others.
func fake(t *testing.T, cfg client.Config, handler http.HandlerFunc) *client.Client {
	t.Helper()
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	cfg.Servers = append(cfg.Servers, s.URL)
	return made(t, cfg)
}

func made(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func answer(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

func TestTokens(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "token")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
	}
	write("first\n")
	calls := 0
	counted := func(context.Context) (string, error) { calls++; return fmt.Sprint("call-", calls), nil }
	for name, tt := range map[string]struct {
		source client.TokenSource
		want   [2]string
	}{
		"none":     {nil, [2]string{"", ""}},
		"static":   {client.StaticToken("s"), [2]string{"Bearer s", "Bearer s"}},
		"file":     {client.TokenFile(path), [2]string{"Bearer first", "Bearer second"}},
		"function": {counted, [2]string{"Bearer call-1", "Bearer call-2"}},
	} {
		var got [2]string
		n := 0
		c := fake(t, client.Config{Token: tt.source}, func(w http.ResponseWriter, r *http.Request) {
			got[n] = r.Header.Get("Authorization")
			n++
			answer(w, 200, `{}`)
		})
		for i := range got {
			if _, err := c.Session(t.Context()); err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				write("second\n")
			}
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		write("first\n")
	}
}

// Without a token nothing is sent, and nobody waits for servers.
func TestTokenThatIsMissing(t *testing.T) {
	t.Parallel()
	broken := errors.New("the vault is sealed")
	c := fake(t, client.Config{Token: func(context.Context) (string, error) { return "", broken }}, func(w http.ResponseWriter, _ *http.Request) {
		t.Error("a request was sent")
		answer(w, 200, `{}`)
	})
	if _, err := c.Session(t.Context()); !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
	for _, err := range c.Watch(t.Context(), client.WatchFilter{}) {
		if !errors.Is(err, broken) {
			t.Errorf("watch: got %v, want %v", err, broken)
		}
	}
	if _, err := client.New(client.Config{Servers: []string{"http://pm.example"}, Token: client.StaticToken("s")}); err == nil {
		t.Error("a token would be sent where others can read it")
	}
}

func TestErrors(t *testing.T) {
	t.Parallel()
	for status, tt := range map[int]struct {
		code model.Code
		is   error
	}{
		404: {model.CodeNotFound, client.ErrNotFound}, 409: {model.CodeConflict, client.ErrConflict},
		412: {model.CodeFailedPrecondition, client.ErrConflict}, 410: {model.CodeGone, client.ErrCompacted},
	} {
		c := fake(t, client.Config{}, func(w http.ResponseWriter, _ *http.Request) {
			answer(w, status, fmt.Sprintf(`{"error":"no","code":%q,"request_id":"r","problems":[{"path":"name","message":"is bad"}]}`, tt.code))
		})
		_, err := c.Packages.Get(t.Context(), "x")
		var failed *client.Error
		if !errors.As(err, &failed) || !errors.Is(err, tt.is) || model.CodeOf(err) != tt.code {
			t.Fatalf("%d: got %T %v", status, err, err)
		}
		want := client.Error{Code: tt.code, Message: "no", RequestID: "r", Status: status, Server: failed.Server, Problems: []model.Problem{{Path: "name", Message: "is bad"}}}
		if diff := cmp.Diff(want, *failed, cmp.FilterPath(func(p cmp.Path) bool { return p.String() == "cause" }, cmp.Ignore())); diff != "" {
			t.Errorf("%d (-want +got):\n%s", status, diff)
		}
	}
}

// A caller that cancels gets its own cause back, and learns whether a write may have happened.
func TestCallerGivesUp(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	c := fake(t, client.Config{}, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		cancel()
		<-r.Context().Done()
	})
	_, err := c.Packages.Put(ctx, model.Package{Name: "x"})
	if !errors.Is(err, context.Canceled) || model.CodeOf(err) != model.CodeUnknownOutcome {
		t.Errorf("got %v with code %s", err, model.CodeOf(err))
	}
}

// While one server fails another is asked, with the same key.
func TestFailover(t *testing.T) {
	t.Parallel()
	var keys []string
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		answer(w, 503, `{"error":"no leader","code":"unavailable"}`)
	}))
	defer down.Close()
	c := fake(t, client.Config{Servers: []string{down.URL}}, func(w http.ResponseWriter, r *http.Request) {
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		answer(w, 200, `{"id":"x","status":"updated","message":"ok"}`)
	})
	got, err := c.Packages.Put(t.Context(), model.Package{Name: "x"})
	if err != nil || got.Status != "updated" || len(keys) != 2 || keys[0] == "" || keys[0] != keys[1] {
		t.Errorf("got %+v, %v; keys %q", got, err, keys)
	}
}

// Pages are read as they are wanted, and one after the other.
func TestPages(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	c := fake(t, client.Config{}, func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		w.Header().Set("X-Oprc-Index", "7")
		switch r.URL.Query().Get("cursor") {
		case "":
			w.Header().Set("Link", `</api/v1/packages?cursor=b>; rel="next"`)
			answer(w, 200, `[{"name":"a"},{"name":"b"}]`)
		case "b":
			answer(w, 200, `[{"name":"c"}]`)
		}
	})
	read := func(stop string) (names string) {
		for p, err := range c.Packages.List(t.Context(), client.PackageFilter{}) {
			if err != nil {
				t.Fatal(err)
			}
			if names += p.Name; p.Name == stop {
				break
			}
		}
		return names
	}
	if got := read("a"); got != "a" || asked.Load() != 1 {
		t.Errorf("stopped at a: %q with %d requests", got, asked.Load())
	}
	if got := read(""); got != "abc" || asked.Load() != 3 {
		t.Errorf("all: %q with %d requests", got, asked.Load()-1)
	}
}

// Clusters that did not answer are reported after the results of the others.
func TestPartialList(t *testing.T) {
	t.Parallel()
	c := fake(t, client.Config{}, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Oprc-Failed-Clusters", "edge-1=retryable")
		w.Header().Set("X-Oprc-Failed-Count", "3")
		answer(w, 200, `[{"id":"a"}]`)
	})
	records := 0
	var partial *client.PartialError
	for _, err := range c.Records.List(t.Context(), client.RecordFilter{}) {
		if !errors.As(err, &partial) {
			records++
		}
	}
	if records != 1 || partial == nil || partial.Count != 3 || partial.Clusters["edge-1"] != "retryable" {
		t.Errorf("%d records, then %+v", records, partial)
	}
}

// An option that would do nothing is not sent off as if it did.
func TestOptionWithoutMeaning(t *testing.T) {
	t.Parallel()
	c := fake(t, client.Config{}, func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") })
	for _, err := range []error{
		only(c.Deployments.Delete(t.Context(), "x", client.Cascade())),
		only(c.Packages.Get(t.Context(), "x", client.IfVersion(3))),
		drain(c.Packages.List(t.Context(), client.PackageFilter{}, client.Force())),
	} {
		if err == nil || !strings.Contains(err.Error(), "does not apply to") {
			t.Errorf("got %v", err)
		}
	}
}

func change(index int, kind, key, document string) string {
	return fmt.Sprintf("id: %d\nevent: put\ndata: {\"index\":%d,\"type\":\"put\",\"kind\":%q,\"key\":%q,\"document\":%s}\n\n", index, index, kind, key, document)
}

// A caller that follows a deployment sees each of its states, even if the changes in between are
// lost.
func TestFollow(t *testing.T) {
	t.Parallel()
	reads := 0
	c := fake(t, client.Config{}, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/v1/deployments/d" {
			reads++
			w.Header().Set("X-Oprc-Index", fmt.Sprint(10*reads))
			answer(w, 200, fmt.Sprintf(`{"key":"d","resource_version":%d}`, 10*reads))
			return
		}
		switch r.URL.Query().Get("since") {
		case "10":
			w.Header().Set("Content-Type", "text/event-stream")
			_, _ = io.WriteString(w, change(11, "deployment", "other", `{"key":"other","resource_version":11}`)+change(12, "deployment", "d", `{"key":"d","resource_version":12}`))
		case "20":
			w.Header().Set("Content-Type", "text/event-stream")
			_, _ = io.WriteString(w, "id: 21\nevent: delete\ndata: {\"index\":21,\"type\":\"delete\",\"kind\":\"deployment\",\"key\":\"d\"}\n\n")
		default:
			answer(w, 410, `{"error":"too old","code":"gone","oldest":15}`)
		}
	})
	var seen []uint64
	var last error
	for d, err := range c.Deployments.Follow(t.Context(), "d") {
		if last = err; err == nil {
			seen = append(seen, d.ResourceVersion)
		}
	}
	if diff := cmp.Diff([]uint64{10, 12, 20}, seen); diff != "" || !errors.Is(last, client.ErrNotFound) {
		t.Errorf("ended with %v; versions (-want +got):\n%s", last, diff)
	}
}

// A watch goes on for as long as its caller does, however long no server answers.
func TestWatchOutlivesAnOutage(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	var back time.Time
	c := fake(t, client.Config{Timeout: 50 * time.Millisecond}, func(w http.ResponseWriter, _ *http.Request) {
		n := connections.Add(1)
		if n == 2 { // the outage begins when it is noticed, however late that is
			back = time.Now().Add(300 * time.Millisecond)
		}
		if n == 2 || n > 2 && time.Now().Before(back) {
			answer(w, 503, `{"error":"no leader","code":"unavailable"}`)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, change(10*int(n), "package", "p", `{}`))
	})
	var indexes []uint64
	for change, err := range c.Watch(t.Context(), client.WatchFilter{Since: 5}) {
		if err != nil {
			t.Fatal(err)
		}
		if indexes = append(indexes, change.Position); len(indexes) == 2 {
			break
		}
	}
	if len(indexes) != 2 || connections.Load() < 3 {
		t.Errorf("changes at %v over %d connections", indexes, connections.Load())
	}
}

// Fault: a proxy answers a probe for a node that is gone, in JSON.
// Expected: that is an error, and not the node's report.
func TestAProxyDoesNotAnswerForANode(t *testing.T) {
	t.Parallel()
	c := fake(t, client.Config{}, func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusServiceUnavailable, `{"error":"no healthy upstream"}`)
	})
	if got, err := c.Nodes.Status(t.Context()); err == nil {
		t.Errorf("got %+v and no error", got)
	}
}
