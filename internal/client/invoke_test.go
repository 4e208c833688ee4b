package client

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: the first of two servers fails during a call, in a way that makes other requests try again.
// Expected: the call goes to the second server only if the first one cannot have run it.
func TestACallIsRepeatedOnlyIfItCannotHaveRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		first    http.HandlerFunc
		want     model.Code
		repeated bool
	}{
		"the node dies": {first: func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, want: model.CodeUnknownOutcome},
		"it dies behind a proxy": {first: func(w http.ResponseWriter, _ *http.Request) {
			answer(w, http.StatusBadGateway, "<html>Bad Gateway</html>")
		}, want: model.CodeUnknownOutcome},
		"another proxy": {first: func(w http.ResponseWriter, _ *http.Request) {
			answer(w, http.StatusServiceUnavailable, `{"error":"upstream reset"}`)
		}, want: model.CodeUnknownOutcome},
		"the payload looks like an error of the API": {first: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(model.HeaderCallStatus, string(model.CallAppError))
			answer(w, http.StatusUnprocessableEntity, `{"error":"no","code":"unavailable"}`)
		}},
		"the node has no leader": {first: func(w http.ResponseWriter, _ *http.Request) {
			answer(w, http.StatusServiceUnavailable, `{"error":"no leader","code":"unavailable"}`)
		}, repeated: true},
		"the node has no room for the connection": {first: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
		}, repeated: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var first, second atomic.Int64
			client := newClient(t, nil, serve(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					first.Add(1)
					c.first(w, r)
				}
			}), serve(t, func(http.ResponseWriter, *http.Request) { second.Add(1) }))
			// net/http itself repeats some requests, but only on a connection that it has used before.
			if _, err := client.Do(t.Context(), Request{Method: http.MethodGet, Path: "/"}); err != nil {
				t.Fatal(err)
			}
			_, err := client.Do(t.Context(), InvokeRequest("d", model.Call{Method: "m", Payload: []byte("5")}))
			if (err == nil) != (c.want == "") || err != nil && model.CodeOf(err) != c.want {
				t.Errorf("got %v, want the code %q", err, c.want)
			}
			if first.Load() != 1 || (second.Load() > 0) != c.repeated {
				t.Errorf("the servers got %d and %d calls", first.Load(), second.Load())
			}
		})
	}
}

// Fault: A proxy answers 503 to the request for a new token or grant, which its node may have carried out.
// Expected: The request does not go to the second server.
func TestNoWriteIsRepeatedAfterAProxysError(t *testing.T) {
	t.Parallel()
	client := newClient(t, nil, serve(t, func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusServiceUnavailable, "upstream connect error")
	}), serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the request was repeated") }))
	_, err := client.Do(t.Context(), Request{Method: http.MethodPost, Path: "/api/v1/access/grants", AtMostOnce: true})
	if model.CodeOf(err) != model.CodeUnknownOutcome {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}
