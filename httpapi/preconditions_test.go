package httpapi_test

import (
	"fmt"
	"net/http"
	"testing"
)

// TestTagsAsProxiesMakeThem sends each form of a tag with a read and with every write
// that takes one.
func TestTagsAsProxiesMakeThem(t *testing.T) {
	t.Parallel()
	forms := []string{`"%d"`, `%d`, `W/"%d"`, `"%d-gzip"`, `W/"%d-br"`, `"%d--gzip"`, `"%d;gzip"`, `"7777", "%d"`, `W/"%d", W/"7777"`, `"7777" ,"%d", "8888"`, ` "%d" `}
	tests := []struct{ path, body string }{
		{pkgs + "/shop", packageJSON("shop", "%d")},
		{deps + "/d", `{"key":"d","package_name":"shop","class_key":"K","nfr_requirements":{"min_throughput_rps":%d}}`},
		{clusters + "/c", `{"name":"c","base_url":"http://c-%d.invalid"}`},
		{rts + "/r", `{"key":"r","class_key":"K","deployment_id":"d","status":"%d"}`},
	}
	a := start(t, options{})
	versionOf := func(path string) (version uint64) {
		t.Helper()
		if _, err := fmt.Sscanf(a.must(a.get(path), 200).header.Get("ETag"), `"%d"`, &version); err != nil {
			t.Fatal(err)
		}
		return version
	}
	for _, tt := range tests {
		count := 0
		put := func(headers ...string) answer {
			count++
			return a.do(call{"PUT", tt.path, fmt.Sprintf(tt.body, count), headers})
		}
		a.must(put(), 201)
		for _, form := range forms {
			version := versionOf(tt.path)
			tag := fmt.Sprintf(form, version)
			read := func(want int) { a.must(a.do(call{"GET", tt.path, "", []string{"If-None-Match: " + tag}}), want) }
			if tt.path == clusters+"/c" { // with its health, which changes at any time
				read = func(int) {}
			}
			read(http.StatusNotModified)
			a.must(put("If-Match: "+tag), 200)
			read(http.StatusOK)
			a.must(put("If-Match: "+tag), 412)
		}
	}
	version := versionOf(deps + "/d")
	a.must(a.do(call{"POST", deps + "/d/pause", "", []string{fmt.Sprintf(`If-Match: "7777", W/"%d"`, version)}}), 200)
	a.must(a.do(call{"POST", deps + "/d/resume", "", []string{fmt.Sprintf(`If-Match: "7777", W/"%d"`, version)}}), 412)
	a.must(a.do(call{"POST", clusters + "/c/cordon", "", []string{fmt.Sprintf(`If-Match: "7777", "%d-gzip"`, versionOf(clusters+"/c"))}}), 200)
	for _, path := range []string{deps + "/d", pkgs + "/shop", clusters + "/c"} {
		tags := fmt.Sprintf(`If-Match: "7777", W/"%d"`, versionOf(path))
		if got := a.do(call{"DELETE", path, "", []string{tags}}); got.status >= 300 {
			t.Errorf("DELETE %s with %s: status %d: %s", path, tags, got.status, got.body)
		}
	}
}

// TestPutOfWhatMustBeNew uses If-None-Match: * as clients do that must not replace.
func TestPutOfWhatMustBeNew(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	fresh := []string{"If-None-Match: *"}
	for _, tt := range []struct{ path, body string }{
		{pkgs + "/p", `{"name":"p"}`}, {deps + "/d", deploymentJSON("d", "shop")}, {clusters + "/c", `{"name":"c","base_url":"http://c.invalid"}`},
	} {
		a.must(a.do(call{"PUT", tt.path, tt.body, fresh}), 201)
		a.must(a.do(call{"PUT", tt.path, tt.body, fresh}), 412)
	}
}
