package httpapi_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
)

const (
	rehearsePath = "/api/v1/rehearse"
	harmless     = `{"at":"2026-01-02T03:04:05Z","steps":[],"short":[],"unfinished":[],"harm":false}` + "\n"
)

// startRehearsing is a server whose rehearsals are made by a function.
func startRehearsing(t *testing.T, rehearse func(context.Context, httpapi.Rehearsal) ([]byte, error)) *api {
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Rehearse = rehearse }})
	a.must(a.putPackage("shop"), 201)
	a.addCluster("edge-1", "http://edge-1")
	return a
}

// A rehearsal gets what was asked for, and its report comes back; what fails later is told, too.
func TestRehearse(t *testing.T) {
	t.Parallel()
	asked := make(chan httpapi.Rehearsal, 1)
	var fail error
	a := startRehearsing(t, func(_ context.Context, r httpapi.Rehearsal) ([]byte, error) {
		asked <- r
		return []byte(harmless), fail
	})
	before := a.dump()
	text := deploymentJSON("d", "shop", "edge-1")
	got := a.must(a.do(call{"POST", rehearsePath + "?lose=edge-1&force=true", text, nil}), 200)
	if r := <-asked; string(r.Text) != text || len(r.Lose) != 1 || r.Lose[0] != "edge-1" || !r.Force || r.TakeOver {
		t.Errorf("asked for %+v", r)
	}
	if strings.TrimSpace(string(got.body)) != strings.TrimSpace(harmless) {
		t.Errorf("answer %s", got.body)
	}
	fail = model.Errorf(model.CodeUnavailable, "no room")
	got = a.must(a.do(call{"POST", rehearsePath + "?lose=edge-1", "", nil}), 200)
	if r := <-asked; len(r.Text) > 0 {
		t.Errorf("nothing was sent, and %q is applied", r.Text)
	}
	if e := decode[errorBody](t, got.body); e.Error != "no room" || e.Code != "unavailable" || e.RequestID == "" {
		t.Errorf("failure: %s", got.body)
	}
	for text, want := range map[string]string{"": "a body is required", `{"name":`: "malformed JSON", `{"key":"d","package_name":"none","class_key":"K"}`: "does not exist"} {
		if got := a.do(call{"POST", rehearsePath, text, nil}); got.status < 400 || !strings.Contains(string(got.body), want) {
			t.Errorf("%q: status %d %s", text, got.status, got.body)
		}
	}
	a.must(a.do(call{"POST", rehearsePath + "?lose=nowhere", "", nil}), 400)
	if after := a.dump(); len(after) != len(before) {
		t.Error("a rehearsal changed the store")
	}
	a.must(start(t, options{}).do(call{"POST", rehearsePath + "?lose=x", "", nil}), 400)
}

// A rehearsal stops when its client leaves or the server stops. Only one runs at a time.
func TestRehearsalEndsWithItsClient(t *testing.T) {
	t.Parallel()
	begun, ended := make(chan struct{}), make(chan error, 1)
	a := startRehearsing(t, func(ctx context.Context, _ httpapi.Rehearsal) ([]byte, error) {
		begun <- struct{}{}
		<-ctx.Done()
		ended <- ctx.Err()
		return nil, ctx.Err()
	})
	ask := func(ctx context.Context) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+a.addr+rehearsePath+"?lose=edge-1", http.NoBody)
		if err != nil {
			t.Error(err)
			return
		}
		response, err := a.client.Do(request)
		if err == nil {
			err = response.Body.Close()
		}
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("ask: %v", err)
		}
	}
	await := func(what string, c <-chan error) {
		t.Helper()
		select {
		case err := <-c:
			if !errors.Is(err, context.Canceled) {
				t.Errorf("%s, and the rehearsal ends with %v", what, err)
			}
		case <-time.After(patience):
			t.Fatalf("%s, and the rehearsal goes on", what)
		}
	}
	ctx, leave := context.WithCancel(t.Context())
	go ask(ctx)
	<-begun
	if got := a.do(call{"POST", rehearsePath + "?lose=edge-1", "", nil}); got.status != 503 || !strings.Contains(string(got.body), "another change") {
		t.Errorf("a second one: status %d %s", got.status, got.body)
	}
	leave()
	await("the client has gone", ended)

	done := make(chan struct{})
	go func() {
		defer close(done)
		// The one before may hold its place for a moment.
		for got := a.do(call{"POST", rehearsePath + "?lose=edge-1", "", nil}); got.status == 503; {
			got = a.do(call{"POST", rehearsePath + "?lose=edge-1", "", nil})
		}
	}()
	<-begun
	a.stop()
	await("the server has stopped", ended)
	<-done
}
