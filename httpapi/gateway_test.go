package httpapi_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
)

// behind starts a server that passes requests on to a gateway.
func behind(t *testing.T, gateway http.HandlerFunc, more ...func(*httpapi.Config)) *api {
	t.Helper()
	server := httptest.NewServer(gateway)
	t.Cleanup(server.Close)
	return start(t, options{config: func(c *httpapi.Config) {
		c.Gateway = config.Gateway{URL: server.URL + "/base/", Timeout: patience, MaxPayloadBytes: 1 << 20}
		for _, change := range more {
			change(c)
		}
	}})
}

// TestGatewayPassesOn: method, path, query, body and response pass through unchanged; data that
// concerns only the client and us does not.
func TestGatewayPassesOn(t *testing.T) {
	t.Parallel()
	a := behind(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("X-Theirs", "yes")
		w.Header().Set("Set-Cookie", "a=b")
		w.Header().Set("Access-Control-Allow-Origin", "http://other")
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(http.StatusTeapot)
		_, _ = fmt.Fprintf(w, "%s %s %s cookie=%q token=%q kept=%q named=%q", r.Method, r.RequestURI, body, r.Header["Cookie"], r.Header["Authorization"], r.Header["X-Kept"], r.Header["X-Named"])
	})
	for _, method := range []string{"GET", "POST", "PUT", "DELETE"} {
		body := ""
		if method == "POST" || method == "PUT" {
			body = `{"a":1}`
		}
		got := a.must(a.do(call{method, "/api/gateway/api/class/a.B/0/objects/x%2Fy?q=%20z", body, []string{
			"Cookie: __Host-oprc=secret", "X-Kept: k", "X-Named: n", "Connection: X-Named", "Authorization: Bearer theirs"}}), 418)
		want := method + ` /base/api/class/a.B/0/objects/x%2Fy?q=%20z ` + body + ` cookie=[] token=["Bearer theirs"] kept=["k"] named=[]`
		if string(got.body) != want {
			t.Errorf("the gateway got\n%s, want\n%s", got.body, want)
		}
		h := got.header
		if h.Get("X-Theirs") != "yes" || h.Get("Set-Cookie") != "" || h.Get("Access-Control-Allow-Origin") != "" || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") || h.Get("Warning") != "" {
			t.Errorf("the answer's header is %v", h)
		}
	}
	if got := a.must(a.do(call{"HEAD", "/api/gateway/x", "", nil}), 418); len(got.body) > 0 {
		t.Errorf("HEAD has the body %s", got.body)
	}
	for path, want := range map[string]int{"/api/gateway/../../x": 400, "/api/gateway/a/%2e%2E/x": 400} {
		if got := a.get(path); got.status != want {
			t.Errorf("%s: %d, want %d", path, got.status, want)
		}
	}
	for header, want := range map[string]int{"Upgrade: websocket": 501, "Via: 1.1 oprc-pm": 412, "Origin: http://evil.example": 403} {
		if got := a.do(call{"POST", "/api/gateway/x", "{}", []string{header}}); got.status != want {
			t.Errorf("%s: %d, want %d: %s", header, got.status, want, got.body)
		}
	}
	a.must(a.do(call{"PATCH", "/api/gateway/x", "{}", nil}), 405)
	a.must(a.do(call{"POST", "/api/gateway/x", strings.Repeat("x", 1<<20+1), nil}), 413)
}

// TestGatewayStreams: an answer is passed on while it is still being made.
func TestGatewayStreams(t *testing.T) {
	t.Parallel()
	more := make(chan bool)
	a := behind(t, func(w http.ResponseWriter, _ *http.Request) {
		for range 2 {
			_, _ = io.WriteString(w, "data: x\n\n")
			w.(http.Flusher).Flush()
			<-more
		}
	})
	response, err := a.client.Get("http://" + a.addr + "/api/gateway/events")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewReader(response.Body)
	for range 2 {
		if line, err := lines.ReadString('\n'); err != nil || line != "data: x\n" {
			t.Fatalf("%q: %v", line, err)
		}
		more <- true // the gateway waits until the line was read here
		_, _ = lines.ReadString('\n')
	}
	if rest, err := io.ReadAll(lines); err != nil || len(rest) > 0 {
		t.Errorf("after it comes %q, %v", rest, err)
	}
}

// TestGatewayFails: a silent, unreachable or unconfigured gateway is reported, and a truncated
// response does not look complete.
func TestGatewayFails(t *testing.T) {
	t.Parallel()
	silent := behind(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, func(c *httpapi.Config) { c.Gateway.Timeout = 20 * time.Millisecond })
	if got := silent.must(silent.get("/api/gateway/x"), 503); !bytes.Contains(got.body, []byte("did not answer within 20ms")) {
		t.Errorf("silent: %s", got.body)
	}
	gone := behind(t, func(http.ResponseWriter, *http.Request) {}, func(c *httpapi.Config) { c.Gateway.URL = "http://127.0.0.1:1" })
	gone.must(gone.get("/api/gateway/x"), 503)
	none := start(t, options{})
	none.must(none.get("/api/gateway/x"), 503)
	for _, length := range []string{"", "100"} {
		broken := behind(t, func(w http.ResponseWriter, _ *http.Request) {
			if length != "" {
				w.Header().Set("Content-Length", length)
			}
			_, _ = io.WriteString(w, "half")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		})
		if got, err := broken.try(call{"GET", "/api/gateway/x", "", nil}); err == nil {
			t.Errorf("a broken answer of length %q is read as %q", length, got.body)
		}
	}
}

// TestPlatformObjects: requests from the platform's objects page are corrected on the way.
func TestPlatformObjects(t *testing.T) {
	t.Parallel()
	for legacy, want := range map[bool]map[string]string{
		true: {
			"GET K/0/objects": "GET shop.K/0/objects", "PUT K/0/objects/o": "PUT shop.K/0/objects/o", "POST K/0/o/f": "POST shop.K/0/objects/o/invokes/f",
			"POST K/0/invokes/f": "POST shop.K/0/invokes/f", "GET other.K/0/objects": "GET other.K/0/objects", "GET None/0/objects": "GET None/0/objects",
		},
		false: {"GET K/0/objects": "GET K/0/objects", "POST K/0/o/f": "POST K/0/o/f"},
	} {
		a := behind(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = fmt.Fprintf(w, `{"objects":[{"object_id":"o","version":18446744073709551615}],"asked":%q}`, r.Method+" "+strings.TrimPrefix(r.URL.Path, "/base/api/class/"))
		}, func(c *httpapi.Config) { c.Legacy = legacy })
		a.must(a.putPackage("shop"), 201)
		a.putDeployment("D", "shop")
		for asked, want := range want {
			method, path, _ := strings.Cut(asked, " ")
			body := ""
			if method != "GET" {
				body = "{}"
			}
			got := string(a.must(a.do(call{method, "/api/gateway/api/class/" + path, body, nil}), 200).body)
			if !strings.Contains(got, `"asked":"`+want+`"`) {
				t.Errorf("legacy %t, %s: %s, want %s", legacy, asked, got, want)
			}
			if list := strings.HasSuffix(path, "/objects"); strings.Contains(got, `"id":"o"`) != (list && legacy) || !strings.Contains(got, "18446744073709551615") {
				t.Errorf("legacy %t, %s: %s", legacy, asked, got)
			}
		}
	}
}

func TestGatewaysOfEnvironments(t *testing.T) {
	t.Parallel()
	a := behind(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RequestURI) }, func(c *httpapi.Config) {
		c.Gateway.URLs = map[string]string{"cloud": c.Gateway.URL + "cloud", "edge": c.Gateway.URL + "edge/"}
		c.Gateway.URL = ""
	})
	for path, want := range map[string]string{"env/edge/api/x?q=1": "/base/edge/api/x?q=1", "env/other/api/x": "/base/cloud/api/x", "api/x": "/base/cloud/api/x"} {
		if got := string(a.must(a.get("/api/gateway/"+path), 200).body); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

// Fault: a token in a Basic password reached the gateway, and the gateway could make a browser ask
// for one.
// Expected: only other passwords and their challenges pass, and only while auth.mode is off.
func TestGatewayGetsNoBasicToken(t *testing.T) {
	t.Parallel()
	token, err := identity.NewToken(identity.NewID())
	if err != nil {
		t.Fatal(err)
	}
	for _, mode := range []config.AuthMode{config.AuthOff, config.AuthObserve} {
		a := behind(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("WWW-Authenticate", "Basic")
			w.Header().Set("X-Got", r.Header.Get("Authorization"))
			w.WriteHeader(http.StatusTeapot)
		}, func(c *httpapi.Config) { c.Auth = mode })
		off := mode == config.AuthOff
		for sent, passes := range map[string]bool{basic("x", token): false, basic(token, ""): false, "Token " + token: false, basic("ann", "theirs"): off} {
			got := a.must(a.do(call{"GET", "/api/gateway/x", "", []string{"Authorization: " + sent}}), 418)
			if (got.header.Get("X-Got") == sent) != passes || (got.header.Get("WWW-Authenticate") != "") != off {
				t.Errorf("auth.mode %s, %s: got %v", mode, sent, got.header)
			}
		}
	}
}
