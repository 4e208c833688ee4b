package scripts

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// TestCompile: if the compiler rejects the source, the source is at fault. Any other failure is the
// compiler's, and is retried.
func TestCompile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status     int
		kind, body string
		calls      int32
		refused    []string
	}{
		"built":          {200, "application/wasm", "module", 1, nil},
		"refused":        {400, "application/json", `{"success":false,"errors":["a","b"]}`, 1, []string{"a", "b"}},
		"refused mutely": {400, "text/plain", "?", 1, []string{"the compiler refuses the source and does not say why"}},
		"failed":         {500, "text/plain", "", 2, nil},
		"no module":      {200, "application/json", `{}`, 2, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var calls atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				calls.Add(1)
				w.Header().Set("Content-Type", c.kind)
				w.WriteHeader(c.status)
				_, _ = w.Write([]byte(c.body))
			}))
			defer server.Close()
			compiler := NewCompiler(server.URL+"/", time.Minute, 1)
			defer compiler.Close()
			module, err := compiler.Compile(t.Context(), "x", "typescript")
			var refused *SourceError
			switch {
			case calls.Load() != c.calls:
				t.Errorf("%d calls, want %d", calls.Load(), c.calls)
			case name == "built" && (err != nil || string(module) != c.body):
				t.Errorf("built %q, %v", module, err)
			case c.refused != nil && (!errors.As(err, &refused) || !slices.Equal(refused.Errors, c.refused)):
				t.Errorf("%v, want %v", err, c.refused)
			case c.calls > 1 && !errors.Is(err, ErrUnavailable):
				t.Errorf("%v, want %v", err, ErrUnavailable)
			}
		})
	}
}
