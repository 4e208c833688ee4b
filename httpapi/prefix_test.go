package httpapi_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
)

// TestPathPrefix asks through proxies that serve the API below a path, and that take
// the path off or leave it, and say so or not.
func TestPathPrefix(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, publicURL string
		// sent stands in front of the path that arrives here.
		sent   string
		header []string
		// want stands in front of links.
		want string
	}{
		{"none", "", "", nil, ""},
		{"taken off and told", "", "", []string{"X-Forwarded-Prefix: /oprc"}, "/oprc"},
		{"taken off twice", "", "", []string{"X-Forwarded-Prefix: /a/b/, /c"}, "/a/b"},
		{"set and taken off", "https://pm.example/oprc/", "", nil, "/oprc"},
		{"set and left", "https://pm.example/oprc", "/oprc", nil, "/oprc"},
		{"set, and the proxy says otherwise", "https://pm.example/oprc", "", []string{"X-Forwarded-Prefix: /other"}, "/oprc"},
		{"one slash too many", "", "/", nil, ""},
		{"set, and slashes too many", "https://pm.example/oprc", "//oprc/", nil, "/oprc"},
		{"set without a path", "https://pm.example", "", nil, ""},
		{"another host", "", "", []string{"X-Forwarded-Prefix: //evil.example"}, ""},
		{"no path", "", "", []string{"X-Forwarded-Prefix: https://evil.example"}, ""},
		{"the end of a link", "", "", []string{`X-Forwarded-Prefix: /a>; rel="next", </b`}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a := start(t, options{config: func(c *httpapi.Config) { c.PublicURL = tt.publicURL }})
			for _, name := range []string{"a", "b"} {
				a.must(a.do(call{"PUT", tt.sent + pkgs + "/" + name, packageJSON(name), tt.header}), 201)
			}
			ask := func(path string) answer { return a.must(a.do(call{"GET", tt.sent + path, "", tt.header}), 200) }
			link := ask(pkgs + "?limit=1").header.Get("Link")
			if !strings.HasPrefix(link, "<"+tt.want+pkgs+"?") {
				t.Errorf("Link %q, want it below %q", link, tt.want+pkgs)
			}
			want := "  - url: '" + tt.want + "'\n"
			if tt.want == "" {
				want = "  - url: /\n"
			}
			if spec := string(ask("/openapi.yaml").body); !strings.Contains(spec, want) {
				t.Errorf("the description does not have the line %q", want)
			}
			for _, path := range []string{"/", "/livez", pkgs + "/a", "/api/v1/members"} {
				if page := strings.Contains(string(ask(path).body), "<!doctype"); page != (path == "/") {
					t.Errorf("%s answers the page: %v", path, page)
				}
			}
			if !strings.HasSuffix(tt.sent, "/") && tt.sent != "" {
				a.must(a.get(tt.sent), 200) // the page, also without a slash at the end
				a.must(a.get(tt.sent+"x/livez"), 404)
			}
		})
	}
}

// TestCVE20185702WritesOfPagesAtAPublicURL: a name that is not the configured one may be one that
// a foreign page has pointed here.
func TestCVE20185702WritesOfPagesAtAPublicURL(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: func(c *httpapi.Config) { c.PublicURL = "https://pm.example/oprc" }})
	for _, tt := range []struct {
		host, origin string
		status       int
	}{
		{"upstream:8080", "https://pm.example", 200},
		{"pm.example:8080", "http://pm.example:8080", 403},
		{"rebound.evil.example:8080", "http://rebound.evil.example:8080", 403},
		{"10.0.0.7:8080", "http://10.0.0.7:8080", 200},
		{"10.0.0.7:8080", "http://10.0.0.8:8080", 403},
		{"x", "http://localhost:3000", 200},
	} {
		a.do(call{"PUT", pkgs + "/p", `{"name":"p"}`, nil})
		got := a.rawAnswer("PUT " + pkgs + "/p HTTP/1.1\r\nHost: " + tt.host + "\r\nOrigin: " + tt.origin +
			"\r\nConnection: close\r\nContent-Length: 12\r\n\r\n{\"name\":\"p\"}")
		if got.status != tt.status {
			t.Errorf("host %s, origin %s: status %d, want %d: %s", tt.host, tt.origin, got.status, tt.status, got.body)
		}
	}
}
