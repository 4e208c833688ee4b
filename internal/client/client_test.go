package client

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/dev/testleak"
	"github.com/oprc/oprc-pm/model"
)

// patience is how long a test waits for what has to happen.
const patience = time.Minute

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }

// serve starts a server; its requests are what handler makes of them.
func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func newClient(t *testing.T, change func(*Config), servers ...string) *Client {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Servers = servers
	cfg.Timeout = patience
	if change != nil {
		change(&cfg)
	}
	c, err := New(cfg)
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

// refusing returns the URL of a server that is not there. Its port is that of a connection, so that
// the system gives it to no other test's server.
func refusing(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return "http://" + conn.LocalAddr().String()
}

// A write is sent again with the same key until its outcome is known.
func TestWritesAreRepeatedWithTheSameKey(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var keys []string
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		attempt := len(keys)
		mu.Unlock()
		switch attempt {
		case 1:
			answer(w, 503, `{"error":"no leader","code":"unavailable"}`)
		case 2:
			answer(w, 504, `{"error":"not confirmed","code":"unknown_outcome"}`)
		case 3:
			panic(http.ErrAbortHandler) // the connection breaks
		default:
			w.Header().Set("X-Oprc-Index", "42")
			answer(w, 201, `{"id":"p","status":"created","message":"ok"}`)
		}
	})
	got, err := newClient(t, nil, server).PutPackage(t.Context(), model.Package{Name: "p"}, WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.Status != "created" || got.Index != 42 {
		t.Errorf("got %+v", got)
	}
	if len(keys) != 4 || keys[0] == "" || slices.ContainsFunc(keys, func(k string) bool { return k != keys[0] }) {
		t.Errorf("keys of the attempts: %q", keys)
	}
}

// If one attempt has an unknown outcome, it stays unknown, whatever later attempts return.
func TestUnknownOutcomeIsNotForgotten(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]func(http.ResponseWriter){
		"broken":      func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"unconfirmed": func(w http.ResponseWriter) { answer(w, 504, `{"error":"not confirmed","code":"unknown_outcome"}`) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var once sync.Once
			server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
				answered := false
				once.Do(func() { answered = true })
				if answered {
					first(w)
					return
				}
				w.Header().Set("Retry-After", "600") // longer than the client waits, so this is its last attempt
				answer(w, 503, `{"error":"no leader","code":"unavailable"}`)
			})
			c := newClient(t, nil, server)
			_, err := c.PutPackage(t.Context(), model.Package{Name: "p"}, WriteOptions{})
			if got, want := model.CodeOf(err), model.CodeUnknownOutcome; got != want {
				t.Errorf("code: got %q (%v), want %q", got, err, want)
			}
		})
	}
}

// A disk that is full by the second attempt says nothing of the first one.
func TestUnknownOutcomeBeforeAFullDisk(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if attempts.Add(1) == 1 {
			answer(w, 504, `{"error":"not confirmed","code":"unknown_outcome"}`)
			return
		}
		w.Header().Set("Retry-After", "600") // longer than the client waits, so this is its last attempt
		answer(w, 507, `{"error":"the disk is full; nothing was changed","code":"disk_full"}`)
	})
	_, err := newClient(t, nil, server).PutPackage(t.Context(), model.Package{Name: "p"}, WriteOptions{})
	if model.CodeOf(err) != model.CodeUnknownOutcome {
		t.Errorf("got %v with code %s", err, model.CodeOf(err))
	}
}

func TestDecidedAnswersAreNotRepeated(t *testing.T) {
	t.Parallel()
	for status, code := range map[int]model.Code{
		400: model.CodeInvalid, 401: model.CodeUnauthenticated, 403: model.CodeForbidden, 404: model.CodeNotFound,
		409: model.CodeConflict, 412: model.CodeFailedPrecondition, 413: model.CodeTooLarge, 500: model.CodeInternal,
		410: model.CodeGone, 405: model.CodeInvalid, 302: model.CodeInternal,
	} {
		calls := 0
		server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			calls++
			answer(w, status, "<html>not ours</html>")
		})
		_, err := newClient(t, nil, server).PutPackage(t.Context(), model.Package{Name: "p"}, WriteOptions{})
		if got := model.CodeOf(err); got != code || calls != 1 {
			t.Errorf("status %d: got code %q after %d calls, want %q after 1 (%v)", status, got, calls, code, err)
		}
	}
}

func TestErrorIsWhatTheServerSaid(t *testing.T) {
	t.Parallel()
	server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 400, `{"error":"name: is empty","code":"invalid","problems":[{"path":"name","message":"is empty"}],"request_id":"r-1"}`)
	})
	_, err := newClient(t, nil, server).GetPackage(t.Context(), "p")
	var got *Error
	if !errors.As(err, &got) {
		t.Fatalf("got %v", err)
	}
	want := &Error{Status: 400, Code: model.CodeInvalid, Message: "name: is empty", RequestID: "r-1", Server: server,
		Problems: []model.Problem{{Path: "name", Message: "is empty"}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	var invalid *model.Error
	if !errors.As(err, &invalid) || len(invalid.Problems) != 1 {
		t.Errorf("there is no *model.Error in %v", err)
	}
}

// The next server is asked when one is not there or has no leader, and the one
// that answered is asked first from then on.
func TestServersAreTriedInTurn(t *testing.T) {
	t.Parallel()
	var busy, good int
	leaderless := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		busy++
		w.Header().Set("Retry-After", "240") // a client that obeyed this would wait at least half a minute
		answer(w, 503, `{"error":"no leader","code":"unavailable"}`)
	})
	working := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		good++
		answer(w, 200, `{"name":"p"}`)
	})
	c := newClient(t, nil, refusing(t), leaderless, working)
	begun := time.Now()
	for range 3 {
		if _, err := c.GetPackage(t.Context(), "p"); err != nil {
			t.Fatal(err)
		}
	}
	if busy != 1 || good != 3 {
		t.Errorf("calls: %d to the one without a leader, %d to the other; want 1 and 3", busy, good)
	}
	if took := time.Since(begun); took > 20*time.Second {
		t.Errorf("it waited %v before it asked the next", took)
	}
}

func TestUnreachable(t *testing.T) {
	t.Parallel()
	dead := refusing(t)
	c := newClient(t, func(cfg *Config) { cfg.MaxRefusedRounds = 2 }, dead, dead)
	_, err := c.GetPackage(t.Context(), "p")
	var unreachable *UnreachableError
	if !errors.As(err, &unreachable) || unreachable.MayHaveArrived || model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("read: got %v", err)
	}
	if _, err = c.PutPackage(t.Context(), model.Package{Name: "p"}, WriteOptions{}); model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("a write that was not sent: got %v", err)
	}
	// It breaks the connection of the first attempt, and then nobody is there.
	breaking := httptest.NewUnstartedServer(nil)
	breaking.Config.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		_ = breaking.Listener.Close()
		panic(http.ErrAbortHandler)
	})
	breaking.Start()
	t.Cleanup(breaking.Close)
	c = newClient(t, func(cfg *Config) { cfg.MaxRefusedRounds = 2 }, breaking.URL)
	_, err = c.PutPackage(t.Context(), model.Package{Name: "p"}, WriteOptions{})
	if model.CodeOf(err) != model.CodeUnknownOutcome || !strings.Contains(err.Error(), "may or may not") {
		t.Errorf("a write that may have arrived: got %v", err)
	}
}

// Fault: a node without a quorum says so, and the last attempt meets the deadline or a dead node.
// Expected: the error has the node's reason. It said "cannot reach", as if that node were dead too.
func TestReasonOutlivesTheLastAttempt(t *testing.T) {
	t.Parallel()
	const reason = `{"error":"there is no leader","code":"unavailable"}`
	leaderless := serve(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 503, reason) })
	c := newClient(t, func(cfg *Config) { cfg.MaxRefusedRounds = 1 }, leaderless, refusing(t))
	if _, err := c.GetPackage(t.Context(), "p"); model.CodeOf(err) != model.CodeUnavailable || !strings.Contains(err.Error(), "there is no leader") {
		t.Errorf("beside a dead node: got %v", err)
	}
	for method, want := range map[string]model.Code{http.MethodGet: model.CodeUnavailable, http.MethodPut: model.CodeUnknownOutcome} {
		ctx := &expiring{Context: context.Background(), done: make(chan struct{})}
		attempts := 0
		err := newClient(t, nil, leaderless).repeat(ctx, Request{Method: method}, func(server string) error {
			if attempts++; attempts == 1 {
				return &Error{Status: 503, Server: server, Code: model.CodeUnavailable, Message: "there is no leader"}
			}
			close(ctx.done)
			return ctx.Err()
		})
		if model.CodeOf(err) != want || !strings.Contains(err.Error(), "there is no leader") {
			t.Errorf("%s at the deadline: got %v, want %s with the reason", method, err, want)
		}
	}
}

// expiring is a context whose deadline passes when done is closed.
type expiring struct {
	context.Context
	done chan struct{}
}

func (e *expiring) Done() <-chan struct{} { return e.done }

func (e *expiring) Err() error {
	select {
	case <-e.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// A server that accepts and says nothing does not use up all the time.
func TestSilentServerIsLeft(t *testing.T) {
	t.Parallel()
	silent := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	working := serve(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, `{"name":"p"}`) })
	c := newClient(t, func(cfg *Config) { cfg.AttemptTimeout = 500 * time.Millisecond }, silent, working)
	if _, err := c.GetPackage(t.Context(), "p"); err != nil {
		t.Error(err)
	}
}

func TestCancelledCallEndsAtOnce(t *testing.T) {
	t.Parallel()
	silent := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	begun := time.Now()
	if _, err := newClient(t, nil, silent).GetPackage(ctx, "p"); err == nil {
		t.Error("there is no error")
	}
	if took := time.Since(begun); took > 10*time.Second { // an attempt ends after fifteen
		t.Errorf("it took %v", took)
	}
}

func TestListFollowsPages(t *testing.T) {
	t.Parallel()
	var asked []string
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		asked = append(asked, q.Get("cursor")+"/"+q.Get("limit")+"/"+q.Get("tags"))
		w.Header().Set("X-Oprc-Index", "9")
		switch q.Get("cursor") {
		case "":
			w.Header().Set("Link", `</api/v1/packages?cursor=one&tags=x&limit=2>; rel="next"`)
			answer(w, 200, `[{"name":"a"},{"name":"b"}]`)
		case "one":
			w.Header().Set("Link", `</api/v1/packages?cursor=two&tags=x>; rel="next"`)
			answer(w, 200, `[{"name":"c"}]`)
		default:
			answer(w, 200, `[]`)
		}
	})
	c := newClient(t, nil, server)
	packages, err := c.ListPackages(t.Context(), map[string][]string{"tags": {"x"}})
	if err != nil {
		t.Fatal(err)
	}
	if len(packages) != 3 || packages[2].Name != "c" {
		t.Errorf("got %d packages", len(packages))
	}
	if diff := cmp.Diff([]string{"//x", "one/2/x", "two//x"}, asked); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	asked = nil
	list, err := c.ListRaw(t.Context(), APIPath(Packages), nil, 3)
	if err != nil || len(list.Items) != 3 || !list.More || list.Index != 9 {
		t.Errorf("got %d items, more %v, index %d, %v", len(list.Items), list.More, list.Index, err)
	}
	if diff := cmp.Diff([]string{"/3/", "one/1/x"}, asked); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
}

func TestRequestsAreWellFormed(t *testing.T) {
	t.Parallel()
	type seen struct{ Method, URI, Match, Type, Body string }
	var got seen
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = seen{r.Method, r.RequestURI, r.Header.Get("If-Match"), r.Header.Get("Content-Type"), string(body)}
		w.Header().Set("ETag", `"7"`)
		w.Header().Add("Warning", `299 - "unknown field a.b"`)
		answer(w, 200, `{"id":"x","status":"updated"}`)
	})
	c := newClient(t, nil, server+"/prefix/")
	result, err := c.DeletePackage(t.Context(), "a/b ü?", WriteOptions{IfMatch: 7, Cascade: true, Wait: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	want := seen{Method: "DELETE", URI: "/prefix/api/v1/packages/a%2Fb%20%C3%BC%3F?cascade=true&wait=1s", Match: `"7"`}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("delete (-want +got):\n%s", diff)
	}
	if result.ResourceVersion != 7 || !slices.Equal(result.Warnings, []string{"unknown field a.b"}) {
		t.Errorf("result: %+v", result)
	}
	if _, err := c.PutDeployment(t.Context(), model.Deployment{Key: "d", PackageName: "p", ClassKey: "c"}, WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	var d model.Deployment
	if err := json.Unmarshal([]byte(got.Body), &d); err != nil || d.Key != "d" || got.Type != "application/json" || got.Method != "PUT" {
		t.Errorf("put: %v, %+v", err, got)
	}
}

func TestServerURLs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"http://a:1": "http://a:1", " http://a:1/ ": "http://a:1", "a:1": "http://a:1", "https://a/x/": "https://a/x",
		"https://user:pw@a:1/x/": "https://a:1/x", "user:pw@a:1": "http://a:1",
		"": "", "ftp://a": "", "http://": "", "http://a?x": "", "http://a b": "",
	} {
		got, _, err := baseURL(text)
		if got != want || (err == nil) != (want != "") {
			t.Errorf("baseURL(%q): got %q, %v, want %q", text, got, err, want)
		}
	}
	if _, err := New(Config{}); err == nil {
		t.Error("a client without a server was made")
	}
}

func TestMessages(t *testing.T) {
	t.Parallel()
	const stream = "retry: 1000\r\n: alive\r\n\r\nid: 4\rdata: a\rdata:b\r\r" +
		"event: put\nignored: x\ndata: c\n\n\n\nid: 9\n\ndata: cut off"
	m := newMessages(strings.NewReader(stream))
	var got []string
	for {
		next, err := m.next()
		if err != nil {
			if !errors.Is(err, io.EOF) {
				t.Error(err)
			}
			break
		}
		got = append(got, fmt.Sprintf("%s|%s|%s", next.event, next.id, next.data))
	}
	want := []string{"|4|a\nb", "put||c", "|9|"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func FuzzMessages(f *testing.F) {
	f.Add("id: 4\rdata: a\r\n\r\ndata:b\n\n")
	f.Fuzz(func(t *testing.T, stream string) {
		m := newMessages(strings.NewReader(stream))
		for range len(stream) + 1 {
			if _, err := m.next(); err != nil {
				return
			}
		}
		t.Error("more messages than bytes")
	})
}

// A request that must not run twice is sent once, even if a reused connection breaks, where the
// library would retry on its own.
func TestOrdersAreSentOnce(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]Request{
		"once":                 {Method: http.MethodPost, Path: "/order", NoRetry: true},
		"once, with a body":    {Method: http.MethodPost, Path: "/order", NoRetry: true, Body: []byte(`{}`)},
		"not twice":            {Method: http.MethodPost, Path: "/order", AtMostOnce: true},
		"not twice, with body": {Method: http.MethodPost, Path: "/order", AtMostOnce: true, Body: []byte(`{}`)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var orders atomic.Int32
			server := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/order" {
					orders.Add(1)
					panic(http.ErrAbortHandler) // it is carried out, and nobody is told
				}
				answer(w, 200, `{}`)
			})
			c := newClient(t, nil, server)
			if _, err := c.Do(t.Context(), Request{Method: http.MethodGet, Path: "/first"}); err != nil {
				t.Fatal(err)
			}
			_, err := c.Do(t.Context(), order)
			if got := orders.Load(); got != 1 || model.CodeOf(err) != model.CodeUnknownOutcome {
				t.Errorf("sent %d times, want 1; %v", got, err)
			}
		})
	}
}

// Fault: A node carries out an undo, its answer is lost, and a proxy says 502.
// Expected: The undo is not sent again, because that would go back two versions.
func TestAProxysErrorRepeatsNoUndo(t *testing.T) {
	t.Parallel()
	var undos atomic.Int32
	proxy := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		undos.Add(1)
		http.Error(w, "upstream closed the connection", http.StatusBadGateway)
	})
	_, _, err := newClient(t, nil, proxy).UndoPublication(t.Context(), "meter", "tariffs", 0, PublishRequest{})
	if got := undos.Load(); got != 1 || model.CodeOf(err) != model.CodeUnknownOutcome {
		t.Errorf("got %d undos and %v, want 1 and an unknown outcome", got, err)
	}
}

// Fault: The first of the servers is dead, as after the loss of a leader.
// Expected: An order goes to the next one, unless it concerns the node that receives it.
func TestOrdersPassADeadServer(t *testing.T) {
	t.Parallel()
	const dead = "http://127.0.0.1:1" // the port of a closed server could go to the server of another test
	for aboutServer, want := range map[bool]int32{false: 1, true: 0} {
		var orders atomic.Int32
		alive := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			orders.Add(1)
			answer(w, 200, `{}`)
		})
		_, err := newClient(t, nil, dead, alive).Do(t.Context(), Request{Method: http.MethodPost, Path: "/order", NoRetry: true, AboutServer: aboutServer})
		if got := orders.Load(); got != want || (err != nil) != aboutServer {
			t.Errorf("about the server: %t: got %d orders and %v, want %d", aboutServer, got, err, want)
		}
	}
}

// Fault: a node of an older release lacks a route, and its answer reads as if a name were wrong.
// Expected: the message names the likely cause, and only then.
func TestAMissingRouteSuggestsAnOlderRelease(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]bool{model.ReasonNoSuchPath: true, "": false} {
		server := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			answer(w, http.StatusNotFound, `{"error":"not there","code":"not_found","reason":"`+reason+`"}`)
		})
		_, err := newClient(t, nil, server).ListObjects(t.Context(), "d", model.ObjectQuery{})
		if !IsNotFound(err) || strings.Contains(err.Error(), "may run an older release") != want {
			t.Errorf("reason %q: got %v", reason, err)
		}
	}
}

// Fault: Each connection breaks or can't be made, and the timeout ends in the middle of a further attempt.
// Expected: The error still says how the connection broke.
func TestTimeoutKeepsTheEarlierCause(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{
		errors.New("tls: bad certificate"),
		&tls.CertificateVerificationError{Err: errors.New("unknown authority")},
		&net.OpError{Op: "dial", Err: errors.New("no route to host")},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		attempts := 0
		err := newClient(t, nil, "http://node").repeat(ctx, Request{Method: http.MethodGet}, func(string) error {
			if attempts++; attempts == 1 {
				return cause
			}
			cancel()
			return context.DeadlineExceeded
		})
		cancel()
		if want := "cannot reach http://node: no answer in time; before that: " + cause.Error(); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
