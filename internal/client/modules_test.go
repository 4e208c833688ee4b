package client

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

// Fault: the first of two servers fails during an upload, or can't take it now.
// Expected: the second server gets the whole module, and also the next one. A final refusal is not
// repeated.
func TestAnUploadGoesToTheNextServer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status   int
		body     string
		repeated bool
	}{
		"the node dies":   {repeated: true},
		"it is cut off":   {http.StatusServiceUnavailable, `{"error":"no majority","code":"unavailable"}`, true},
		"it has no room":  {http.StatusInsufficientStorage, `{"error":"no room","code":"disk_full"}`, false},
		"it is too large": {http.StatusRequestEntityTooLarge, `{"error":"too large","code":"too_large"}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var first, second atomic.Int64
			client := newClient(t, nil, serve(t, func(w http.ResponseWriter, _ *http.Request) {
				if first.Add(1); c.status == 0 {
					panic(http.ErrAbortHandler)
				}
				answer(w, c.status, c.body)
			}), serve(t, func(_ http.ResponseWriter, r *http.Request) {
				second.Add(1)
				if got, err := io.ReadAll(r.Body); err != nil || string(got) != "module" {
					t.Errorf("the second server got %q, %v", got, err)
				}
			}))
			for range 2 {
				if err := client.PutModule(t.Context(), "id", strings.NewReader("module")); (err == nil) != c.repeated {
					t.Errorf("got %v", err)
				}
			}
			want := [2]int64{2, 0}
			if c.repeated {
				want = [2]int64{1, 2}
			}
			if got := [2]int64{first.Load(), second.Load()}; got != want {
				t.Errorf("the servers got %v uploads, want %v", got, want)
			}
		})
	}
}
