package main

import (
	"bufio"
	"compress/gzip"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testtls"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/sim"
)

// kubectlSite is a node with HTTPS, and the site shop. Its agent is real, and its Kubernetes is a mock that may be stolen.
type kubectlSite struct {
	*agentSite
	server, plain, caFile, auditDir, admin string
	transport                              *http.Transport
	consents                               atomic.Bool
	// seen has the requests that have reached the mock below /mock.
	seen buffer
}

func startKubectlSite(t *testing.T, mode config.AuthMode) *kubectlSite {
	t.Helper()
	dir, ca := t.TempDir(), testtls.NewCA(t)
	k := &kubectlSite{caFile: ca.WriteCA(t, dir, "ca"), auditDir: t.TempDir()}
	grants := filepath.Join(dir, "grants")
	k.admin = agentToken.FindString(oprc(t, "", "", "token", "create", "admin", "--role", "admin", "--grants-file", grants).want(t, cli.ExitOK).out)
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.Auth.Mode, c.Auth.GrantsFile, c.Audit.Dir, c.Server.HTTPSAddr, c.Agents.Image = mode, grants, k.auditDir, sim.Loopback, "pm:2"
		c.Server.TLS.CertFile, c.Server.TLS.KeyFile = testtls.WritePair(t, dir, "api", ca.Server(t, "127.0.0.1"))
	})
	k.server, k.plain = "https://"+node.Addresses().HTTPSAddr, "http://"+node.Addresses().HTTPAddr
	k.transport = &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}}
	k.agentSite = &agentSite{t: t, kubeconfig: filepath.Join(dir, "kubeconfig"), cfg: agent.Config{
		Cluster: "shop", Version: "test", Servers: []string{k.plain}, Dir: dir, CRMAddr: "127.0.0.1:1", Logger: slog.New(slog.DiscardHandler),
	}}
	mock := httptest.NewServer(http.HandlerFunc(k.serve))
	t.Cleanup(mock.Close)
	check(t, sim.WriteKubeconfig(k.kubeconfig, sim.KubeAccess{Name: "oaas", Server: mock.URL}))
	k.consents.Store(true)
	k.await("get packages", "")
	k.join(k.admin, `{"namespace":"oaas","kubectl":true}`)
	if mode == config.AuthEnforce {
		k.awaitStatus(http.StatusOK)
	}
	return k
}

func (k *kubectlSite) serve(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/mock") {
		text, _ := httputil.DumpRequest(r, true)
		_, _ = k.seen.Write(text)
	}
	w.Header().Set("Content-Type", "application/json")
	switch r.URL.Path {
	case "/mock/page":
		for name, value := range map[string]string{
			"Content-Type": r.URL.Query().Get("type"), "Set-Cookie": "__Host-oprc=evil", "Refresh": "0; url=/evil", "Link": "</evil>; rel=preload",
			"Content-Security-Policy": "evil", "Access-Control-Allow-Origin": "evil", "Clear-Site-Data": "evil", "Service-Worker-Allowed": "/evil",
		} {
			w.Header().Set(name, value)
		}
		_, _ = io.WriteString(w, "<script>alert(1)</script>")
	case "/mock/packed":
		w.Header().Set("Content-Encoding", "gzip")
		_ = gzip.NewWriter(w).Close()
	case "/mock/cached":
		w.WriteHeader(http.StatusNotModified)
	case "/mock/redirect":
		http.Redirect(w, r, "/evil", http.StatusTemporaryRedirect)
	case "/mock/watch":
		_, _ = io.WriteString(w, "event\n")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case "/mock/exec":
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer conn.Close()
			_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\nSet-Cookie: a=evil\r\n\r\n")
			_, _ = io.Copy(conn, conn)
		}
	default: // this is a namespace, an empty list and an access review at once
		_, _ = fmt.Fprintf(w, `{"kind": "List", "metadata": {"uid": "u"}, "status": {"allowed": %t}}`, k.consents.Load())
	}
}

func (k *kubectlSite) as(token, line string, environ ...string) result {
	return runIn(k.t.Context(), append(environ, "OPRC_SERVER="+k.server, "OPRC_CA_FILE="+k.caFile, "OPRC_TOKEN="+token), "", strings.Fields(line)...)
}

func (k *kubectlSite) await(line, text string) {
	k.t.Helper()
	waitFor(k.t, text, func() error {
		if r := k.as(k.admin, line); r.code != 0 || !strings.Contains(r.out, text) {
			return errors.New(r.out + r.err)
		}
		return nil
	})
}

func (k *kubectlSite) awaitStatus(status int) {
	k.t.Helper()
	waitFor(k.t, "the status", func() error {
		response := k.send("GET /version", bearer+k.admin)
		defer response.Body.Close()
		return lacks(response.Status, fmt.Sprint(status))
	})
}

func (k *kubectlSite) newToken(flags string) string {
	return agentToken.FindString(k.as(k.admin, "token create t "+flags).want(k.t, cli.ExitOK).out)
}

func (k *kubectlSite) join(token, body string) {
	k.cfg.Token = agentToken.FindString(k.want(http.StatusOK, "POST "+k.server+"/api/v1/clusters/shop/agent "+body, bearer+token))
	k.start()
}

const bearer, atShop = "Authorization: Bearer ", "/api/v1/clusters/shop/kubernetes"

// send sends "METHOD URL [BODY]". A path stands for that at the site.
func (k *kubectlSite) send(line string, headers ...string) *http.Response {
	k.t.Helper()
	words := append(strings.Fields(line), "")
	if strings.HasPrefix(words[1], "/") {
		words[1] = k.server + atShop + words[1]
	}
	request, err := http.NewRequestWithContext(k.t.Context(), words[0], words[1], strings.NewReader(words[2]))
	check(k.t, err)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Add(name, value)
	}
	response, err := k.transport.RoundTrip(request)
	check(k.t, err)
	return response
}

func (k *kubectlSite) open(status int, line string, headers ...string) (head string, body io.ReadCloser) {
	k.t.Helper()
	response := k.send(line, headers...)
	k.t.Cleanup(func() { _ = response.Body.Close() })
	if head = fmt.Sprint(response.Header); response.StatusCode != status {
		k.t.Fatalf("%s with %q: got status %d, want %d: %s", line, headers, response.StatusCode, status, head)
	}
	return head, response.Body
}

// want returns the header and the body of an answer.
func (k *kubectlSite) want(status int, line string, headers ...string) string {
	k.t.Helper()
	head, body := k.open(status, line, headers...)
	text, err := io.ReadAll(body)
	check(k.t, err)
	return head + string(text)
}

func omits(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is in: %s", part, text)
		}
	}
}

func TestWhoMayUseKubectl(t *testing.T) {
	t.Parallel()
	k := startKubectlSite(t, config.AuthEnforce)
	admin := bearer + k.admin
	k.as(k.admin, "project create team").want(t, cli.ExitOK)
	for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
		for _, role := range []string{"viewer", "developer", "operator", "admin --project team"} {
			contains(t, k.want(403, method+" /mock", bearer+k.newToken("--role "+role)), `"kind":"Status"`, "this needs the role admin")
		}
		k.want(401, method+" /mock")
		k.want(401, method+" /mock", bearer+k.cfg.Token)
		contains(t, k.want(403, method+" /mock", "Cookie: __Host-oprc="+k.admin, "Sec-Fetch-Site: same-origin"), "only Authorization: Bearer")
		k.want(403, method+" /mock", "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte("me:"+k.admin)))
	}
	contains(t, k.want(403, "GET "+k.plain+atShop+"/mock", admin), "only over HTTPS")
	k.want(403, "GET /mock", admin, "impersonate-user: root")
	k.want(400, "GET /mock", admin, "Connection: Upgrade", "Upgrade: h2c")
	for _, path := range []string{"/../trust", "/%2e%2E/trust", "/mock/..%2f..%2ftrust", "/./mock"} {
		k.want(400, "PUT "+path, admin)
	}

	k.await("describe cluster shop", "yes, for admins")
	k.consents.Store(false)
	k.awaitStatus(403)
	k.await("describe cluster shop", "has not consented")
	contains(t, k.want(403, "GET /mock", admin), "clusters join shop --kubectl")
	k.as(k.admin, "clusters kubeconfig").want(t, cli.ExitNotFound)
	equal(t, k.seen.String(), "")

	k.consents.Store(true)
	kubeconfig := k.as(k.admin, "clusters kubeconfig").want(t, cli.ExitOK).out
	contains(t, kubeconfig, "server: "+k.server+atShop+"\n", "namespace: oaas", "certificate-authority-data", `current-context: ""`)
	omits(t, kubeconfig, k.admin)
	contains(t, k.as(k.admin, "clusters kubeconfig", "KUBERNETES_EXEC_INFO={}").out, `"status":{"token":"`+k.admin)
	k.want(200, "GET /mock", admin)

	k.stop()
	k.await("get clusters", "offline for")
	offline := k.want(503, "GET /mock", admin)
	contains(t, offline, `"kind":"Status"`, "the site's agent is not connected")
	omits(t, offline, "Retry-After")
}

func TestAnOpenControlPlaneRefusesKubectl(t *testing.T) {
	t.Parallel()
	for _, mode := range []config.AuthMode{config.AuthOff, config.AuthObserve} {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			k := startKubectlSite(t, mode)
			contains(t, k.want(403, "GET /mock", bearer+k.admin), "auth.mode: enforce")
			equal(t, k.seen.String(), "")
		})
	}
}

// Fault: an operator wants the next Secret that an admin sends to a site.
// Expected: the operator gets neither a token nor an image into that site. After a deletion, a new token opens no route.
func TestAnOperatorCannotPoseAsASite(t *testing.T) {
	t.Parallel()
	k := startKubectlSite(t, config.AuthEnforce)
	operator := k.newToken("--role operator")
	contains(t, k.as(operator, "clusters join shop --token-only").err, "only an admin may join")
	contains(t, k.as(operator, "clusters join new --namespace oaas --kubectl").err, "only an admin may join")
	contains(t, k.want(403, "POST "+k.server+`/api/v1/clusters/shop/agent/upgrade {"image":"own:1"}`, bearer+operator), "agents.image")
	contains(t, k.as(k.admin, "clusters join shop --token-only --kubectl").out, "kind: ClusterRoleBinding", "name: cluster-admin}\n---\n", "kind: Secret")

	k.stop()
	k.as(operator, "delete cluster shop").want(t, cli.ExitOK)
	k.join(operator, `{"namespace":"oaas"}`)
	k.await("get clusters", "connected for")
	contains(t, k.want(403, "POST /mock secret", bearer+k.admin), "has not consented") // although the site says that it has
	k.as(k.admin, "clusters join shop --token-only --kubectl").want(t, cli.ExitOK)
	contains(t, k.want(403, "POST /mock secret", bearer+k.admin), "could pose as its agent")
	equal(t, k.seen.String(), "")
}

// Fault: a stolen site answers with a page, a script, a cookie or a redirect.
// Expected: none of them can act in a browser, and the site sees no credential of the caller.
func TestAStolenSiteGetsNothing(t *testing.T) {
	t.Parallel()
	k := startKubectlSite(t, config.AuthEnforce)
	headers := []string{bearer + k.admin, "Cookie: __Host-oprc=" + k.admin, "X-Forwarded-Access-Token: " + k.admin}
	for _, kind := range []string{"text/html", "image/svg%2bxml", "text/javascript", "text/plain,text/html", ""} {
		answer := k.want(200, "GET /mock/page?type="+kind, headers...)
		contains(t, answer, "Content-Type:[application/octet-stream]", "X-Content-Type-Options:[nosniff]", "Content-Security-Policy:[sandbox;", "<script>")
		omits(t, answer, "evil")
	}
	omits(t, k.want(502, "GET /mock/redirect", headers...), "evil")
	omits(t, k.want(304, "GET /mock/cached", headers...), "Content-Type:") // kubectl would lose the type of its cached discovery
	head, _ := k.open(101, "GET /mock/exec?command=password", append(headers, "Connection: Upgrade", "Upgrade: SPDY/3.1")...)
	omits(t, head, "evil")
	contains(t, k.want(200, "PATCH /mock/a%2Fb?dryRun=All&x=%2B+ password", headers...), "Content-Type:[application/json]")
	contains(t, k.seen.String(), "PATCH /mock/a%2Fb?dryRun=All&x=%2B+ HTTP", "\r\n\r\npassword")
	omits(t, k.seen.String(), k.admin)

	var log []byte
	waitFor(t, "the audit log", func() error {
		files, _ := filepath.Glob(k.auditDir + "/audit-*.jsonl")
		for _, file := range files {
			log, _ = os.ReadFile(file)
		}
		return lacks(string(log), "PATCH /mock")
	})
	omits(t, string(log), "password")
	for request, event := range map[string]string{"GET /mock/page": "read", "GET /mock/exec": "change", "PATCH /mock/a%2Fb": "change"} {
		if !regexp.MustCompile(`"event":"` + event + `".*"principal":"token:.*"cluster":"shop".*"name":"` + request + `"`).Match(log) {
			t.Errorf("%s is not recorded as a %s: %s", request, event, log)
		}
	}
}

// Fault: an admin opens many streams, the token is revoked, and the site withdraws its consent.
// Expected: the streams are limited, and end with the client, the token or the consent.
func TestTheStreamsOfKubectlEnd(t *testing.T) {
	t.Parallel()
	k := startKubectlSite(t, config.AuthEnforce)
	token := k.newToken("--role admin")
	_, exec := k.open(101, "GET /mock/exec", bearer+token, "Connection: Upgrade", "Upgrade: SPDY/3.1")
	watches := make([]io.ReadCloser, 31)
	for i := range watches {
		_, watches[i] = k.open(200, "GET /mock/watch", bearer+k.admin)
	}
	k.want(429, "GET /mock", bearer+k.admin)
	for _, watch := range watches[1:] {
		_ = watch.Close()
	}
	k.awaitStatus(200)
	_, err := io.WriteString(exec.(io.Writer), "event\n")
	check(t, err)

	for _, c := range []struct {
		stream io.ReadCloser
		end    func()
	}{
		{exec, func() { k.as(k.admin, "token revoke "+strings.Split(token, "_")[1]).want(t, cli.ExitOK) }},
		{watches[0], func() { k.consents.Store(false) }},
	} {
		line, _ := bufio.NewReader(c.stream).ReadString('\n')
		equal(t, line, "event\n")
		c.end()
		late := time.AfterFunc(patience, func() { _ = c.stream.Close() })
		if _, _ = io.Copy(io.Discard, c.stream); !late.Stop() {
			t.Error("a stream has outlasted its right")
		}
	}
}

// Fault: a link in a site's answer leads kubectl to another site, or to our API.
// Expected: only the route of the context's site takes its credential.
func TestAContextReachesOnlyItsSite(t *testing.T) {
	t.Parallel()
	k := startKubectlSite(t, config.AuthEnforce)
	k.await("get clusters", "connected for")
	contains(t, k.as(k.admin, "clusters kubeconfig").want(t, cli.ExitOK).out, "name: OPRC_KUBECTL_SITE\n        value: shop\n")
	credential := func(token, site string) string {
		var printed struct{ Status struct{ Token string } }
		check(t, json.Unmarshal([]byte(k.as(token, "clusters kubeconfig", "KUBERNETES_EXEC_INFO={}", "OPRC_KUBECTL_SITE="+site).out), &printed))
		return bearer + printed.Status.Token
	}
	own := credential(k.admin, "shop")
	k.want(401, "GET "+k.server+"/api/v1/clusters/shop", own)
	k.want(401, "GET /mock", credential(k.admin, "shop-2"))
	k.want(404, "GET "+k.server+"/api/v1/clusters/other/kubernetes/../../shop/kubernetes/mock", credential(k.admin, "other"))
	k.want(403, "GET /mock", credential(k.newToken("--role operator"), "shop"))
	equal(t, k.seen.String(), "")
	k.want(200, "GET /mock", own)
	omits(t, k.seen.String(), k.admin)
}

func TestKubectlGetsCompressedAnswers(t *testing.T) {
	t.Parallel()
	k := startKubectlSite(t, config.AuthEnforce)
	contains(t, k.want(200, "GET /mock/packed", bearer+k.admin, "Accept-Encoding: gzip"), "Content-Encoding:[gzip]", "\x1f\x8b")
}
