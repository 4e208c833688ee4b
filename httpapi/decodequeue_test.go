package httpapi_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/storage"
)

// TestLargeBodiesTakeTurns holds invariants I8 and I10.
//
// Fault: Many large manifests arrive at once, after a client that sends only half of one.
// Expected: One is worked on at a time, 32 are held, and a further one is refused. Small requests
// do not wait for them, and nobody waits for the slow client.
func TestLargeBodiesTakeTurns(t *testing.T) {
	t.Parallel()
	const bodyBytes, held = 600 << 10, 32
	var working atomic.Int64
	entered, goOn := make(chan struct{}, 2*held), make(chan struct{})
	release := sync.OnceFunc(func() { close(goOn) })
	a := start(t, options{
		config: func(c *httpapi.Config) { c.MaxBodyBytes = bodyBytes },
		deps: func(d *httpapi.Deps) {
			newMachine := d.NewMachine
			d.NewMachine = func() storage.Machine {
				if n := working.Add(1); n > 1 {
					t.Errorf("%d large manifests are in memory at once", n)
					release()
				}
				defer working.Add(-1)
				entered <- struct{}{}
				<-goOn
				return newMachine()
			}
		},
	})
	var requests sync.WaitGroup
	defer requests.Wait()
	defer release()
	const document = `{"name":"large"}`
	body := document + strings.Repeat(" ", bodyBytes-len(document))
	slow := a.send(fmt.Sprintf("POST /api/v1/apply HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", bodyBytes, body[:bodyBytes/2]))
	defer slow.Close()
	statuses := make(chan int, held+1)
	for range held + 1 {
		requests.Go(func() {
			got, err := a.try(call{"POST", "/api/v1/apply?dry_run=true", body, nil})
			if err != nil {
				t.Error(err)
			}
			statuses <- got.status
		})
	}
	if got := <-statuses; got != 503 {
		t.Fatalf("the first answer has status %d, want 503", got)
	}
	select {
	case <-entered:
	case <-time.After(patience):
		t.Fatal("no manifest got its turn")
	}
	a.putPackage("small")
	a.must(a.do(call{"POST", pkgs, "name: &n aliased\nversion: *n", []string{"Content-Type: application/yaml"}}), 201)
	release()
	for range held {
		if got := <-statuses; got != 200 {
			t.Errorf("a manifest that waited has status %d, want 200", got)
		}
	}
	a.must(a.do(call{"POST", pkgs, body, nil}), 201)
}

// stalledWrite is a store whose first write waits until goOn is closed.
type stalledWrite struct {
	storage.Store
	stalled       atomic.Bool
	entered, goOn chan struct{}
}

func (s *stalledWrite) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if s.stalled.CompareAndSwap(false, true) {
		close(s.entered)
		<-s.goOn
	}
	return s.Store.Apply(ctx, req)
}

// TestBodiesPassTheWritesOfAnApply holds invariant I8.
//
// Fault: The writes of a large or huge manifest take long.
// Expected: A body of 70 KB does not wait for them.
func TestBodiesPassTheWritesOfAnApply(t *testing.T) {
	t.Parallel()
	for _, size := range []int{600 << 10, 2 << 20} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			t.Parallel()
			store := &stalledWrite{entered: make(chan struct{}), goOn: make(chan struct{})}
			a := start(t, options{deps: func(d *httpapi.Deps) { store.Store, d.Store = d.Store, store }})
			var requests sync.WaitGroup
			defer requests.Wait()
			defer close(store.goOn)
			requests.Go(func() {
				got, err := a.try(call{"POST", "/api/v1/apply", `{"name":"large"}` + strings.Repeat(" ", size), nil})
				if err != nil || got.status != 200 {
					t.Errorf("the manifest has status %d and error %v, want 200", got.status, err)
				}
			})
			select {
			case <-store.entered:
			case <-time.After(patience):
				t.Fatal("the manifest was not written")
			}
			passed := make(chan struct{})
			requests.Go(func() {
				defer close(passed)
				got, err := a.try(call{"POST", pkgs, `{"name":"other"}` + strings.Repeat(" ", 70_000), nil})
				if err != nil || got.status != 201 {
					t.Errorf("the package has status %d and error %v, want 201", got.status, err)
				}
			})
			select {
			case <-passed:
			case <-time.After(patience):
				t.Fatal("the package waited for the writes of the manifest")
			}
		})
	}
}

// TestTooLargeNamesTheLimitOfTheRoute sends bodies of known and of unknown length.
//
// Fault: A body in chunks exceeds the limit of a route that has its own.
// Expected: The answer names that limit, not server.max_body_bytes.
func TestTooLargeNamesTheLimitOfTheRoute(t *testing.T) {
	t.Parallel()
	behind := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(behind.Close)
	a := start(t, options{config: func(c *httpapi.Config) {
		c.MaxBodyBytes, c.MaxRestoreBytes, c.PublicURL = 2000, 3000, "http://pm/prefix"
		c.Gateway.URL, c.Gateway.MaxPayloadBytes = behind.URL, 4000
	}})
	for _, route := range []struct {
		line  string
		limit int
	}{
		{"POST /api/v1/cluster/snapshot", 3000},
		{"POST /api/gateway/x", 4000},
		{"POST /prefix/api/v1/cluster/snapshot", 3000},
		{"POST /prefix/api/gateway/x", 4000},
		{"POST " + pkgs, 2000},
	} {
		for _, framing := range []string{"Transfer-Encoding: chunked\r\n\r\n%x\r\n", "Content-Length: %d\r\n\r\n"} {
			conn := a.send(route.line + " HTTP/1.1\r\nHost: x\r\n" + fmt.Sprintf(framing, 200_000_000))
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(response.Body)
			conn.Close()
			if want := fmt.Sprintf("exceeds %d bytes", route.limit); err != nil || response.StatusCode != 413 || !strings.Contains(string(got), want) {
				t.Errorf("%s, %q: got %d %s, %v; want 413 and %q", route.line, framing, response.StatusCode, got, err, want)
			}
		}
	}
}

// send opens a connection and sends the beginning of a request.
func (a *api) send(request string) net.Conn {
	a.t.Helper()
	conn, err := net.Dial("tcp", a.addr)
	if err != nil {
		a.t.Fatalf("dial: %v", err)
	}
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		a.t.Fatalf("set deadline: %v", err)
	}
	if _, err := io.WriteString(conn, request); err != nil {
		a.t.Fatalf("send request: %v", err)
	}
	return conn
}
