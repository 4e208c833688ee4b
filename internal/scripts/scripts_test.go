package scripts

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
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

// TestModules are kept by their hash, and one that is damaged is not given away.
func TestModules(t *testing.T) {
	t.Parallel()
	m := NewModules(t.TempDir() + "/new")
	if sizes, err := m.Sizes(); err != nil || len(sizes) > 0 {
		t.Errorf("before the first: %v, %v", sizes, err)
	}
	id, err := m.Keep([]byte("module"))
	if err != nil || id != IDOf([]byte("module")) || !IsID(id) {
		t.Fatalf("kept as %q, %v", id, err)
	}
	if again, err := m.Keep([]byte("module")); err != nil || again != id {
		t.Errorf("kept again as %q, %v", again, err)
	}
	if sizes, err := m.Sizes(); err != nil || len(sizes) != 1 || sizes[id] != 6 {
		t.Errorf("there are %v, %v", sizes, err)
	}
	if module, err := m.Read(id); err != nil || string(module) != "module" {
		t.Errorf("read %q, %v", module, err)
	}
	for _, none := range []string{"", "../" + id, IDOf(nil)} {
		if module, err := m.Read(none); module != nil || err != nil {
			t.Errorf("%q is %q, %v", none, module, err)
		}
	}
	if err := os.WriteFile(m.path(id), []byte("modul"), 0o600); err != nil {
		t.Fatal(err)
	}
	if module, err := m.Read(id); module != nil || err != nil {
		t.Errorf("damaged it is %q, %v", module, err)
	}
	if _, err := m.Keep([]byte("module")); err != nil {
		t.Fatal(err)
	}
	if module, err := m.Read(id); err != nil || string(module) != "module" {
		t.Errorf("kept anew it is %q, %v", module, err)
	}
}
