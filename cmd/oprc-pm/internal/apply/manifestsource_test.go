package apply

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A redirect must not lead from https to what anybody on the way can change.
func TestRedirectKeepsHTTPS(t *testing.T) {
	t.Parallel()
	request := func(url string) *http.Request {
		return httptest.NewRequest(http.MethodGet, url, http.NoBody)
	}
	if err := checkRedirect(request("http://a.example/"), []*http.Request{request("https://a.example/")}); err == nil {
		t.Error("from https to http: got no error")
	}
	if err := checkRedirect(request("https://b.example/"), []*http.Request{request("https://a.example/")}); err != nil {
		t.Errorf("from https to https: got %v", err)
	}
}

// TestPathsInPipes: shells give a pipe such names, as in apply -f <(envsubst < counter.yml).
//
// Fault: A file has no directory of its own.
// Expected: Its paths are relative to the working directory.
func TestPathsInPipes(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"-", "/dev/stdin", "/dev/fd/63", "/proc/self/fd/11"} {
		if _, err := new(moduleFiles).add(file, "unbuilt.wasm"); err == nil || err.Error() != "unbuilt.wasm does not exist" {
			t.Errorf("%s: got %v", file, err)
		}
	}
}
