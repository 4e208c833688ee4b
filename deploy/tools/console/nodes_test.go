package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

// releaseBefore is the commit of the last release.
const releaseBefore = "f31d35e4"

// earlier is the program of the release before, built once for all tests. A clone without
// history has the present one only.
var earlier = sync.OnceValues(func() (string, error) {
	path, err := built()
	if err != nil {
		return "", err
	}
	if exec.Command("git", "-C", "../../..", "cat-file", "-e", releaseBefore+"^{commit}").Run() != nil {
		fmt.Fprintf(os.Stderr, "this clone lacks the release %s: nodes are restarted with the present program instead\n", releaseBefore)
		return path, nil
	}
	dir := filepath.Join(filepath.Dir(path), "before")
	archive, err := exec.Command("git", "-C", "../../..", "archive", releaseBefore).Output()
	if err == nil {
		err = unpack(archive, dir)
	}
	if err != nil {
		return "", fmt.Errorf("get the sources of release %s: %w", releaseBefore, err)
	}
	path = filepath.Join(dir, "oprc-pm")
	build := exec.Command("go", "build", "-trimpath", "-o", path, "./cmd/oprc-pm")
	build.Dir, build.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build release %s: %w\n%s", releaseBefore, err, out)
	}
	return path, nil
})

func unpack(archive []byte, dir string) error {
	for files := tar.NewReader(bytes.NewReader(archive)); ; {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if file.Typeflag != tar.TypeReg {
			continue
		}
		path := filepath.Join(dir, filepath.FromSlash(file.Name))
		content, err := io.ReadAll(files)
		if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700)); err == nil {
			err = os.WriteFile(path, content, 0o600)
		}
		if err != nil {
			return err
		}
	}
}

// node is one of the servers of a control plane.
type node struct {
	name  string
	addrs testproc.Addrs
	cmd   *exec.Cmd
	// in: the load balancer sends requests there.
	in atomic.Bool
}

// controlPlane is three nodes behind a load balancer, whose address program.url is, with
// two simulated clusters.
type controlPlane struct {
	*program
	nodes []*node
	sim   string
	// turn selects the load balancer's next node, unless the first available node gets every
	// request.
	turn   atomic.Int64
	inTurn bool
	// page is the node that the page comes from.
	page atomic.Pointer[node]
}

// newControlPlane starts three nodes of a program, with the example on them.
func newControlPlane(t testing.TB, path string, inTurn bool) *controlPlane {
	t.Helper()
	p := &controlPlane{program: &program{TB: t, dir: t.TempDir()}, sim: testproc.NewAddrs(t).HTTP, inTurn: inTurn}
	p.run(path, "clusters", "crm-sim", "--name", "oaas", "--count", "2", "--listen", p.sim)
	for i := range 3 {
		p.nodes = append(p.nodes, &node{name: fmt.Sprintf("node-%d", i+1), addrs: testproc.NewAddrs(t)})
	}
	for _, n := range p.nodes {
		p.startNode(n, path)
	}
	for _, n := range p.nodes {
		p.awaitNode(n)
	}
	balancer := httptest.NewServer(&httputil.ReverseProxy{FlushInterval: -1, Transport: p, Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme = "http" }})
	t.Cleanup(func() {
		balancer.CloseClientConnections() // the page's stream
		balancer.Close()
	})
	p.url = balancer.URL
	if out, err := exec.Command(path, "apply", "-f", "../../examples/echo.yml", "--wait", "--server", p.url).CombinedOutput(); err != nil {
		t.Fatalf("apply the example: %v\n%s", err, out)
	}
	return p
}

// run runs a program until the test ends; its log is told when the test fails.
func (p *controlPlane) run(path, name string, args ...string) *exec.Cmd {
	p.Helper()
	log, err := os.OpenFile(filepath.Join(p.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		p.Fatal(err)
	}
	defer func() { _ = log.Close() }() // the program has it as well
	cmd := exec.Command(path, args...)
	cmd.Stdout, cmd.Stderr = log, log
	clusters := fmt.Sprintf(`{"oaas-1":{"url":"http://%[1]s/c/oaas-0001"},"oaas-2":{"url":"http://%[1]s/c/oaas-0002"}}`, p.sim)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.dir, "CRM_CLUSTERS_JSON=" + clusters}
	if err := cmd.Start(); err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended already
		_ = cmd.Wait()
		if p.Failed() {
			text, err := os.ReadFile(log.Name())
			p.Logf("%s printed (%v):\n%s", name, err, text[max(0, len(text)-4000):])
		}
	})
	return cmd
}

func (p *controlPlane) startNode(n *node, path string) {
	p.Helper()
	var seeds []string
	for _, other := range p.nodes {
		seeds = append(seeds, other.addrs.Gossip)
	}
	n.cmd = p.run(path, n.name, "server", "--node-name", n.name, "--data-dir", filepath.Join(p.dir, n.name), "--bootstrap-expect", "3",
		"--http-addr", n.addrs.HTTP, "--cluster-addr", n.addrs.Cluster, "--gossip-addr", n.addrs.Gossip, "--advertise-host", n.addrs.Host,
		"--join", strings.Join(seeds, ","))
}

// awaitNode waits until a node is ready, and has the load balancer send requests there.
func (p *controlPlane) awaitNode(n *node) {
	p.Helper()
	p.until(n.name+" is ready", func() error {
		response, err := http.Get("http://" + n.addrs.HTTP + "/readyz")
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return errors.Join(err, response.Body.Close())
	})
	n.in.Store(true)
}

// upgrade replaces the program of a node, as docs/upgrades.md says.
func (p *controlPlane) upgrade(n *node, path string) {
	p.Helper()
	if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.Fatal(err)
	}
	if err := n.cmd.Wait(); err != nil {
		p.Errorf("%s ended: %v", n.name, err)
	}
	n.in.Store(false)
	p.startNode(n, path)
	p.awaitNode(n)
}

// RoundTrip implements http.RoundTripper: a request goes to the next node that takes it.
func (p *controlPlane) RoundTrip(r *http.Request) (response *http.Response, err error) {
	body := []byte(nil)
	if r.Body != nil {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	order := append([]*node{}, p.nodes...)
	if p.inTurn {
		first := int(p.turn.Add(1)) % len(order)
		order = append(order[first:], order[:first]...)
	}
	if page := p.page.Load(); page != nil && r.URL.Path == "/" {
		order = []*node{page}
	}
	err = errors.New("no node is ready")
	for _, n := range order {
		if !n.in.Load() {
			continue
		}
		r.URL.Host, r.Body = n.addrs.HTTP, io.NopCloser(bytes.NewReader(body))
		response, err = http.DefaultTransport.RoundTrip(r)
		if err == nil && response.StatusCode != http.StatusServiceUnavailable {
			return response, nil
		}
		if err == nil {
			_ = response.Body.Close() // it refused, so another one may take it
			err = errors.New(n.name + " answered " + response.Status)
		}
	}
	return nil, err
}
