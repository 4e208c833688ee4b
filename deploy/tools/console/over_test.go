package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
	"github.com/oprc/oprc-pm/storage/memory"
)

// over runs the same tests as a company would run the console; see make ui-over. Tests that start several Raft nodes,
// or that are about signing in, keep their own set-up.
var over = flag.String("over", "", "`SETTING` of all tests: sign-on for HTTPS with single sign-on, or etcd")

const overSignOn, overEtcd = "sign-on", "etcd"

// employee is who the tests' OpenID provider signs in.
const employee = "corp:" + testissuer.DefaultSubject

// setting holds a part of a config.Config, as JSON.
type setting struct{ config string }

// builtWithSettings is the program with a dev command that takes settings from the environment. The shipped one has no
// use for any, so an overlay adds that.
var builtWithSettings = sync.OnceValues(func() (string, error) {
	plain, err := built()
	source, errPath := filepath.Abs("../../../cmd/oprc-pm/internal/serve/dev.go")
	text, errRead := os.ReadFile(source)
	if err := errors.Join(err, errPath, errRead); err != nil {
		return "", err
	}
	for old, next := range map[string]string{
		"import (":                    `import ( "encoding/json"`,
		"sims.configure(&cfg)":        `sims.configure(&cfg); if err := json.Unmarshal([]byte(os.Getenv("TEST_SETTINGS")), &cfg); err != nil { return err }`,
		"cfg.Servers = []string{url}": `cfg.Servers = []string{os.Getenv("TEST_API")}`,
	} {
		if bytes.Count(text, []byte(old)) != 1 {
			return "", fmt.Errorf("%s must have %q once", source, old)
		}
		text = bytes.Replace(text, []byte(old), []byte(next), 1)
	}
	path := plain + "-with-settings"
	overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{source: path + ".go"}})
	if err := errors.Join(os.WriteFile(path+".go", text, 0o600), os.WriteFile(path+".json", overlay, 0o600)); err != nil {
		return "", err
	}
	build := exec.Command("go", "-C", "../../..", "build", "-trimpath", "-overlay", path+".json", "-o", path, "./cmd/oprc-pm")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the program with settings: %w\n%s", err, out)
	}
	return path, nil
})

// putOver prepares a program that has not started for one of the settings.
func (p *program) putOver(over string) {
	p.Helper()
	var settings map[string]any
	switch over {
	case overEtcd:
		settings = map[string]any{"Storage": map[string]any{"Type": config.StorageEtcd, "Etcd": map[string]any{"Endpoints": testetcd.Start(p, 1).Endpoints()}}}
	case overSignOn:
		outside := newFront(p)
		settings = map[string]any{"Server": map[string]any{"PublicURL": outside.URL}, "Auth": map[string]any{"Mode": config.AuthEnforce, "Issuers": outside.issuers}}
		p.url = outside.leadTo(p, p.url, sync.OnceValues(p.initAccess))
	default:
		p.Fatalf("there is no setting %q", over)
	}
	text, err := json.Marshal(settings)
	if err != nil {
		p.Fatal(err)
	}
	p.setting = &setting{string(text)}
}

// initAccess makes the employee an admin, and returns the token of another one.
func (p *program) initAccess() (string, error) {
	path, _ := built() // the program runs
	owner := func(args ...string) (string, error) {
		out, err := exec.Command(path, append(args, "--data-dir", filepath.Join(p.dir, "data", "node"))...).Output()
		return strings.TrimSpace(string(out)), err
	}
	token, err := owner("access", "init")
	if err == nil {
		_, err = owner("access", "grant", "admin", employee)
	}
	return token, err
}

// closingStore is a store that a test ends.
type closingStore interface {
	storage.Store
	io.Closer
}

// newStore returns the store of a platform. It hides that a store is etcd, because the platform's nodes are made up.
func newStore(t testing.TB) closingStore {
	t.Helper()
	if *over != overEtcd {
		return memory.New(fsm.NewMachine())
	}
	cfg := etcd.DefaultConfig()
	cfg.Endpoints = testetcd.Start(t, 1).Endpoints()
	store, err := etcd.Open(t.Context(), cfg, etcd.Deps{Machine: fsm.NewMachine(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return struct{ closingStore }{store}
}

// front ends HTTPS for a node, whose users sign in at the tests' OpenID provider.
type front struct {
	*httptest.Server
	issuers map[string]config.Issuer
	node    atomic.Pointer[url.URL]
}

// fronts holds each front by the address under which a test knows its node.
var fronts sync.Map

func newFront(t testing.TB) *front {
	t.Helper()
	provider, issuer := testissuer.New(t), config.DefaultIssuer()
	issuer.URL, issuer.ClientID = provider.URL, testissuer.ClientID
	f := &front{issuers: map[string]config.Issuer{"corp": issuer}}
	f.Server = httptest.NewTLSServer(proxyWith(func(r *httputil.ProxyRequest) { r.SetURL(f.node.Load()) }))
	closeWith(t, f.Server)
	provider.AllowRedirect(f.URL + "/api/v1/login/corp/callback")
	return f
}

// leadTo puts the front before a node. It returns the address for the test's own requests, which get an admin's token
// there. A tab that opens that address goes to the front instead, and signs in.
func (f *front) leadTo(t testing.TB, node string, token func() (string, error)) string {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	f.node.Store(target)
	inside := httptest.NewServer(proxyWith(func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		secret, err := token()
		if err != nil {
			t.Errorf("get an admin's token: %v", err)
		}
		if r.In.Header.Get("Authorization") == "" {
			r.Out.Header.Set("Authorization", "Bearer "+secret)
		}
	}))
	closeWith(t, inside)
	fronts.Store(inside.URL, f)
	t.Cleanup(func() { fronts.Delete(inside.URL) })
	return inside.URL
}

// proxyWith returns a proxy that passes streams on at once, and drops the connection if its node does not answer.
func proxyWith(rewrite func(*httputil.ProxyRequest)) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{FlushInterval: -1, Rewrite: rewrite, ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }}
}

// closeWith ends a server with the test, although a page's stream is still open.
func closeWith(t testing.TB, server *httptest.Server) {
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
}

// trustAnyCertificate lets the tab open the HTTPS servers of the tests.
func (b *tab) trustAnyCertificate() {
	b.Helper()
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
		return err
	}))
}

// throughFront returns the address to open in place of the given one, and signs in if its node has a front.
func (b *tab) throughFront(address string) string {
	b.Helper()
	parsed, _ := url.Parse(address)
	origin := parsed.Scheme + "://" + parsed.Host
	found, has := fronts.Load(origin)
	if !has {
		return address
	}
	outside := found.(*front).URL
	if eval[string](b, "location.origin") != outside {
		b.trustAnyCertificate()
		b.do(chromedp.Navigate(outside))
		b.wait("the account, or the way to it", `document.querySelector(".account, .login")`)
		if eval[bool](b, `!!document.querySelector(".login")`) { // another tab may have signed in
			b.click("Sign in with corp")
			b.clicks-- // it is no part of the job that a test counts
		}
		b.wait("the sign-in", `document.querySelector(".account")`)
		b.do(chromedp.Navigate("about:blank"))
	}
	return outside + strings.TrimPrefix(address, origin)
}
