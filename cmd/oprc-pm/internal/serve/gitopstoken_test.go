package serve

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// TestGitopsToken: the token is that which the file holds at the time.
func TestGitopsToken(t *testing.T) {
	t.Parallel()
	shown := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown <- r.Header.Get("Authorization")
		_, _ = w.Write([]byte("{}")) // the test reads what was shown
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("first\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := commands{&cli.Env{Servers: []string{server.URL}, TokenFile: file}}
	c, err := p.lastingClient("")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for _, token := range []string{"first", "second-one"} {
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := c.GetPackage(t.Context(), "x"); err != nil {
			t.Fatal(err)
		}
		if got := <-shown; got != "Bearer "+token {
			t.Errorf("got %q, want that of %s", got, token)
		}
	}
}
