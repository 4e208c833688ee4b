package httpapi_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/model"
)

// storing starts a server with a folder for modules, and without a compiler.
func storing(t *testing.T, change func(*httpapi.Config)) *api {
	t.Helper()
	return start(t, options{config: func(c *httpapi.Config) {
		c.Scripts.ArtifactDir, c.Scripts.ArtifactBaseURL = t.TempDir(), "http://pm/modules/"
		if change != nil {
			change(c)
		}
	}})
}

func modulePath(module string) string { return artifacts + "/" + modules.IDOf([]byte(module)) }

// uploadHead is the beginning of an upload, up to its last header.
func uploadHead(module string) string {
	return "PUT " + modulePath(module) + " HTTP/1.1\r\nHost: x\r\n"
}

// wantResponse reads a response, and checks its status and a part of its body.
func wantResponse(t *testing.T, from *bufio.Reader, status int, part string) {
	t.Helper()
	response, err := http.ReadResponse(from, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(response.Body); err != nil || response.StatusCode != status || !strings.Contains(string(got), part) {
		t.Errorf("got %d %s, %v; want %d and %q", response.StatusCode, got, err, status, part)
	}
}

func mustSend(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
}

// TestModulesNeedNoCompiler follows a module from its status to the list.
//
// Fault: A node has no compiler.
// Expected: It stores and serves modules, and its list marks those that no document names.
func TestModulesNeedNoCompiler(t *testing.T) {
	t.Parallel()
	a := storing(t, nil)
	id := modules.IDOf([]byte("named"))
	status := func(stored bool) {
		t.Helper()
		want := fmt.Sprintf(`{"id":%q,"url":"http://pm/modules/%s","stored":%t}`+"\n", id, id, stored)
		if got := string(a.must(a.get(modulePath("named")+"/status"), 200).body); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	status(false)
	a.must(a.get(modulePath("named")), 404)
	a.must(a.get(artifacts+"/x"), 400)
	for _, module := range []string{"named", "unused"} {
		a.must(a.do(call{"PUT", modulePath(module), module, nil}), 200)
	}
	status(true)
	if got := a.must(a.get(modulePath("named")+"?here=true"), 200); string(got.body) != "named" {
		t.Errorf("got %q", got.body)
	}
	a.must(a.do(call{"POST", pkgs, `{"name":"p","functions":[{"key":"f","function_type":"WASM","provision_config":{"wasm_module_url":"http://pm/modules/` + id + `"}}]}`, nil}), 201)
	list := decode[[]struct {
		ID     string
		Unused bool
	}](t, a.must(a.get(artifacts), 200).body)
	if len(list) != 2 || list[0].Unused != (list[0].ID != id) || list[1].Unused != (list[1].ID != id) {
		t.Errorf("got %+v, want only %s to be used", list, id)
	}

	mixed := start(t, options{deps: func(d *httpapi.Deps) {
		d.CheckModuleURLs = func() error { return model.Errorf(model.CodeFailedPrecondition, "n3 must be upgraded") }
	}})
	mixed.must(mixed.get(modulePath("named")+"/status"), 412)
}

// TestUploadFramings sends each upload whole before it reads the response, as simple clients do.
func TestUploadFramings(t *testing.T) {
	t.Parallel()
	a := storing(t, func(c *httpapi.Config) { c.MaxBodyBytes, c.PublicURL = 2000, "http://pm/prefix" })
	long, huge := strings.Repeat("long", 1<<16), strings.Repeat("x", modules.MaxSize+1)
	sized := func(body string) string { return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body) }
	chunked := func(body string) string {
		return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	}
	tooLarge := fmt.Sprintf("exceeds %d bytes", modules.MaxSize)
	for name, c := range map[string]struct {
		request string
		status  int
		part    string
	}{
		"in chunks":            {uploadHead(long) + chunked(long), 200, `"size":262144`},
		"behind a prefix":      {strings.Replace(uploadHead(long+"p"), "/", "/prefix/", 1) + sized(long+"p"), 200, `"size":262145`},
		"HTTP/1.0":             {strings.Replace(uploadHead("old"), "1.1", "1.0", 1) + sized("old"), 200, `"size":3`},
		"an absolute target":   {strings.Replace(uploadHead("far"), "/", "http://x/", 1) + sized("far"), 200, `"size":3`},
		"a forged length":      {uploadHead("own") + "X-Oprc-Upload: 1\r\n" + sized("own"), 200, `"size":3`},
		"no body":              {uploadHead("none") + "\r\n", 400, "SHA-256"},
		"another module":       {uploadHead(long) + sized("other"), 400, "SHA-256"},
		"bad chunks":           {uploadHead("bad") + "Transfer-Encoding: chunked\r\n\r\nzz\r\n", 400, "broke off"},
		"too large":            {uploadHead("") + sized(huge), 413, tooLarge},
		"too large, in chunks": {uploadHead("") + chunked(huge), 413, tooLarge},
		"too large, announced": {uploadHead("") + "Content-Length: 200000000\r\n\r\n", 413, tooLarge},
		"refused unasked":      {uploadHead("") + "Expect: 100-continue\r\nContent-Length: 200000000\r\n\r\n", 413, tooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			conn := a.send(c.request)
			defer conn.Close()
			wantResponse(t, bufio.NewReader(conn), c.status, c.part)
		})
	}
}

// TestUploadOutlastsShutdown begins with 100 Continue, which shows that the handler is running.
//
// Fault: The node is told to stop during an upload.
// Expected: It waits for the upload, as for any other request.
func TestUploadOutlastsShutdown(t *testing.T) {
	t.Parallel()
	a := storing(t, nil)
	conn := a.send(uploadHead("module") + "Expect: 100-continue\r\nContent-Length: 6\r\n\r\n")
	defer conn.Close()
	in := bufio.NewReader(conn)
	wantResponse(t, in, 100, "")
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		a.stop()
	}()
	select {
	case <-stopped:
		t.Error("the server stopped before the upload ended")
	case <-time.After(500 * time.Millisecond):
	}
	mustSend(t, conn, "module")
	wantResponse(t, in, 200, `"size":6`)
	<-stopped
}

// TestOnlyStalledTransfersTimeOut scales both timeouts down.
//
// Fault: An upload takes longer than read_timeout. Another one, and a download, stand still.
// Expected: The first is stored, and the others are dropped.
func TestOnlyStalledTransfersTimeOut(t *testing.T) {
	t.Parallel()
	const timeout = 2 * time.Second
	a := storing(t, func(c *httpapi.Config) { c.ReadTimeout, c.WriteTimeout = timeout, timeout/4 })
	large, slow := strings.Repeat("x", 16<<20), strings.Repeat("s", 30)
	a.must(a.do(call{"PUT", modulePath(large), large, nil}), 200)
	unread := a.send("GET " + modulePath(large) + " HTTP/1.1\r\nHost: x\r\n\r\n")
	defer unread.Close()
	stalled := a.send(uploadHead("module") + "Content-Length: 6\r\n\r\nmod")
	defer stalled.Close()
	moving := a.send(uploadHead(slow) + "Content-Length: 30\r\n\r\n")
	defer moving.Close()
	pace := time.NewTicker(timeout / 20)
	defer pace.Stop()
	for range slow {
		<-pace.C
		mustSend(t, moving, "s")
	}
	wantResponse(t, bufio.NewReader(moving), 200, `"size":30`)
	wantResponse(t, bufio.NewReader(stalled), 408, "paused")
	if n, _ := io.CopyN(io.Discard, unread, int64(len(large))); n == int64(len(large)) {
		t.Error("a download that stood still was not dropped")
	}
}

// TestModulePortServesOnlyModules also checks that the port has a connection limit of its own.
func TestModulePortServesOnlyModules(t *testing.T) {
	t.Parallel()
	a := storing(t, func(c *httpapi.Config) { c.MaxConnsPerIP = 2 })
	a.must(a.do(call{"PUT", modulePath("module"), "module", nil}), 200)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- a.server.ServeModules(listener) }()
	port := &api{t: t, addr: listener.Addr().String()}
	download := "GET " + modulePath("module") + " HTTP/1.1\r\nHost: x\r\n\r\n"
	conn := port.send(download)
	defer conn.Close()
	in := bufio.NewReader(conn)
	wantResponse(t, in, 200, "module")
	for _, line := range []string{
		"GET " + artifacts, "GET " + modulePath("module") + "/status", "GET " + pkgs, "GET /", "GET /metrics", "PUT " + modulePath(""), "OPTIONS " + pkgs,
	} {
		mustSend(t, conn, line+" HTTP/1.1\r\nHost: x\r\n\r\n")
		wantResponse(t, in, 404, "this port serves only")
	}
	for _, status := range []int{200, 429} {
		more := port.send(download)
		defer more.Close()
		wantResponse(t, bufio.NewReader(more), status, "")
	}
	a.must(a.get(modulePath("module")), 200)
	a.stop()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
