package httpapi_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
)

// TestWritesOfPages sends what browsers send for pages of all kinds.
func TestWritesOfPages(t *testing.T) {
	t.Parallel()
	const foreign, asked = "Origin: https://evil.example", "Host: pm.example:8080"
	tests := []struct {
		name string
		// setting is Config.CORSAllowOrigin; "default" leaves it.
		setting string
		headers []string
		allowed bool
	}{
		{"a program", "default", []string{asked}, true},
		{"a foreign page", "default", []string{asked, foreign}, false},
		{"a foreign page, as the browser says", "default", []string{asked, "Sec-Fetch-Site: cross-site", foreign}, false},
		{"another page of the same domain", "default", []string{asked, "Sec-Fetch-Site: same-site", "Origin: https://ui.example"}, false},
		{"a browser that tells no origin", "default", []string{asked, "Sec-Fetch-Site: cross-site"}, false},
		{"a sandboxed page", "default", []string{asked, "Origin: null"}, false},
		{"what is no origin", "default", []string{asked, "Origin: pm.example:8080"}, false},
		{"a name that begins as ours", "default", []string{"Host: pm.example", "Origin: http://pm.example.evil.example"}, false},
		{"another port of this host", "default", []string{asked, "Origin: http://pm.example:9090"}, false},
		{"another port, with the default port here", "default", []string{"Host: pm.example", "Origin: http://pm.example:9090"}, false},
		{"a name that begins as loopback", "default", []string{asked, "Origin: http://127.0.0.1.evil.example"}, false},
		{"a name with localhost in it", "default", []string{asked, "Origin: http://localhost.evil.example"}, false},

		{"our page", "default", []string{asked, "Origin: http://pm.example:8080"}, true},
		{"our page, other letters", "default", []string{"Host: PM.example:8080", "Origin: http://pm.Example:8080"}, true},
		{"our page over TLS of a proxy", "default", []string{"Host: pm.example", "Origin: https://pm.example"}, true},
		{"our page, port written out", "default", []string{"Host: pm.example:443", "Origin: https://pm.example"}, true},
		{"our page at an IPv6 address", "default", []string{"Host: [fd00::7]:8080", "Origin: http://[fd00::7]:8080"}, true},
		{"our page, address changed by a proxy", "default", []string{"Host: 10.0.0.7:8080", "X-Forwarded-Host: pm.example", "Origin: https://pm.example"}, true},
		{"our page through two proxies", "default", []string{"Host: 10.0.0.7:8080", "X-Forwarded-Host: pm.example, inner", "Origin: https://pm.example"}, true},
		{"our page, port told apart", "default", []string{"Host: pm.example", "X-Forwarded-Port: 30080", "Origin: http://pm.example:30080"}, true},
		{"our page, address lost, as the browser says", "default", []string{"Host: upstream", "Sec-Fetch-Site: same-origin", "Origin: https://pm.example"}, true},
		{"typed by the user", "default", []string{asked, "Sec-Fetch-Site: none", "Origin: null"}, true},
		{"localhost", "default", []string{asked, "Origin: http://localhost:3000"}, true},
		{"localhost, as the browser says", "default", []string{asked, "Sec-Fetch-Site: cross-site", "Origin: http://localhost:3000"}, true},
		{"a name of localhost", "default", []string{asked, "Origin: http://ui.localhost:3000"}, true},
		{"localhost, written to the root", "default", []string{asked, "Origin: http://localhost.:3000"}, true},
		{"127.0.0.1", "default", []string{asked, "Origin: http://127.0.0.1:3000"}, true},
		{"::1", "default", []string{asked, "Origin: http://[::1]:3000"}, true},

		{"all are named", "*", []string{asked, foreign}, true},
		{"all are named, a sandboxed page", "*", []string{asked, "Origin: null"}, true},
		{"all are named, no origin", "*", []string{asked, "Sec-Fetch-Site: cross-site"}, true},
		{"it is named", "https://evil.example", []string{asked, foreign}, true},
		{"it is among the named", "https://a.example, https://evil.example/", []string{asked, foreign}, true},
		{"it is named with the usual port", "https://evil.example:443", []string{asked, foreign}, true},
		{"it is named in other letters", "HTTPS://Evil.Example/", []string{asked, foreign}, true},
		{"another port of it is named", "https://evil.example:8443", []string{asked, foreign}, false},
		{"another scheme of it is named", "http://evil.example", []string{asked, foreign}, false},
		{"another is named", "https://a.example", []string{asked, foreign}, false},
		{"null is named", "null", []string{asked, "Origin: null"}, true},
		{"none is named", "", []string{asked, foreign}, false},
		{"none is named, our page", "", []string{asked, "Origin: http://pm.example:8080"}, true},
	}
	servers := map[string]*api{}
	for _, tt := range tests {
		if servers[tt.setting] == nil {
			servers[tt.setting] = start(t, options{config: func(c *httpapi.Config) {
				if tt.setting != "default" {
					c.CORSAllowOrigin = tt.setting
				}
			}})
		}
		a := servers[tt.setting]
		// Of the last two, a page can send each without asking before.
		for _, line := range []string{
			"PUT /api/v1/packages/shop", "POST /api/v1/packages/shop", "POST /api/v1/clusters/oaas-1/drain", "POST /api/v1/cluster/compact",
		} {
			got := a.rawAnswer(line + " HTTP/1.1\r\n" + strings.Join(tt.headers, "\r\n") + "\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}")
			if allowed := got.status != 403; allowed != tt.allowed {
				t.Errorf("%s: %s: status %d, want it to be allowed: %t; %s", tt.name, line, got.status, tt.allowed, got.body)
			}
			if got.status == 403 && !strings.Contains(string(got.body), "server.cors_allow_origin") {
				t.Errorf("%s: the answer does not name the setting: %s", tt.name, got.body)
			}
		}
		read := a.rawAnswer("GET /api/v1/packages HTTP/1.1\r\n" + strings.Join(tt.headers, "\r\n") + "\r\nConnection: close\r\n\r\n")
		a.must(read, 200)
	}
}

// By default, nginx sends its upstream's address as Host, adds no header, and speaks HTTP/1.0.
func TestAutoTakesOldHTTPForAProxy(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: func(c *httpapi.Config) { c.Auth = config.AuthAuto }})
	for version, want := range map[string]int{"1.0": 401, "1.1": 200} {
		a.must(a.rawAnswer("GET /api/v1/packages HTTP/"+version+"\r\nHost: "+a.addr+"\r\nConnection: close\r\n\r\n"), want)
	}
}

// TestPreflights asks what a browser asks before it lets a page send a request.
func TestPreflights(t *testing.T) {
	t.Parallel()
	const foreign = "https://evil.example"
	tests := []struct {
		name, setting, origin, method string
		// want is the allowed origin; empty: the page is refused.
		want    string
		methods string
	}{
		{"a foreign page writes", config.AnyOriginReadOnly, foreign, "POST", "", ""},
		{"a foreign page deletes", config.AnyOriginReadOnly, foreign, "DELETE", "", ""},
		{"a foreign page reads", config.AnyOriginReadOnly, foreign, "GET", "*", "GET, HEAD, OPTIONS"},
		{"localhost writes", config.AnyOriginReadOnly, "http://localhost:3000", "PUT", "*", "GET, HEAD, POST, PUT, DELETE, OPTIONS"},
		{"all may write", "*", foreign, "PUT", "*", "GET, HEAD, POST, PUT, DELETE, OPTIONS"},
		{"a named page writes", "https://a.example,https://b.example", "https://b.example", "PUT", "https://b.example", "GET, HEAD, POST, PUT, DELETE, OPTIONS"},
		{"localhost writes beside a named page", "https://a.example", "http://localhost:3000", "PUT", "http://localhost:3000", "GET, HEAD, POST, PUT, DELETE, OPTIONS"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a := start(t, options{config: func(c *httpapi.Config) { c.CORSAllowOrigin = tt.setting }})
			got := a.do(call{"OPTIONS", pkgs + "/shop", "", []string{
				"Origin: " + tt.origin, "Access-Control-Request-Method: " + tt.method,
				"Access-Control-Request-Headers: authorization,x-trace,x-forwarded-host,x-forwarded-port",
			}})
			if origin := got.header.Get("Access-Control-Allow-Origin"); origin != tt.want || (got.status == 200) != (tt.want != "") {
				t.Errorf("status %d, allowed origin %q, want %q", got.status, origin, tt.want)
			}
			if methods := got.header.Get("Access-Control-Allow-Methods"); methods != tt.methods {
				t.Errorf("allowed methods %q, want %q", methods, tt.methods)
			}
			headers := strings.Split(strings.ToLower(got.header.Get("Access-Control-Allow-Headers")), ", ")
			for name, want := range map[string]bool{
				// A page that may send the last two could pass itself off as ours.
				"authorization": true, "content-type": true, "x-trace": true, "x-forwarded-host": false, "x-forwarded-port": false, "*": false,
			} {
				if slices.Contains(headers, name) != (want && tt.want != "") {
					t.Errorf("allowed headers %q: %s, want %t", headers, name, want)
				}
			}
		})
	}
}

// TestAllowedOriginOfAnswers compares what browsers get to see with the setting.
func TestAllowedOriginOfAnswers(t *testing.T) {
	t.Parallel()
	tests := []struct{ setting, origin, want, vary string }{
		{config.AnyOriginReadOnly, "https://x.example", "*", ""},
		{"*", "", "*", ""},
		{"https://a.example", "", "https://a.example", "Origin"},
		{"https://a.example", "https://x.example", "https://a.example", "Origin"},
		{"https://a.example https://b.example", "https://b.example", "https://b.example", "Origin"},
		{"", "https://x.example", "", ""},
	}
	for _, tt := range tests {
		a := start(t, options{config: func(c *httpapi.Config) { c.CORSAllowOrigin = tt.setting }})
		var headers []string
		if tt.origin != "" {
			headers = []string{"Origin: " + tt.origin}
		}
		got := a.must(a.do(call{"GET", pkgs, "", headers}), 200).header
		if got.Get("Access-Control-Allow-Origin") != tt.want || got.Get("Vary") != tt.vary {
			t.Errorf("setting %q, page of %q: allowed %q, vary %q; want %q, %q", tt.setting, tt.origin,
				got.Get("Access-Control-Allow-Origin"), got.Get("Vary"), tt.want, tt.vary)
		}
	}
}
