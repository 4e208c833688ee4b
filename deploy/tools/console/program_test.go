package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// program is the shipped program: one node with two simulated clusters, oaas-1 and oaas-2.
type program struct {
	testing.TB
	url  string
	dir  string
	addr string
	cmd  *exec.Cmd
	log  string
	// setting is how the program runs, unless it is nil.
	setting *setting
}

// built is the program, built once for all tests.
var built = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "oprc-pm-console-")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "oprc-pm")
	build := exec.Command("go", "-C", "../../..", "build", "-trimpath", "-o", path, "./cmd/oprc-pm")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the program: %w\n%s", err, out)
	}
	return path, nil
})

func TestMain(m *testing.M) {
	code := m.Run()
	if path, err := built(); err == nil {
		_ = os.RemoveAll(filepath.Dir(path)) // a temporary file harms nobody
	}
	os.Exit(code)
}

// usedPorts counts the ports that freeAddr has tried.
var usedPorts atomic.Int32

// freeAddr returns an address that stays free until a program listens there. Its port is below those that the system
// gives to other sockets, and no other test gets it.
func freeAddr(t testing.TB) string {
	t.Helper()
	const firstPort, ports = 20000, 10000
	for n := usedPorts.Add(1); n < ports; n = usedPorts.Add(1) {
		addr := fmt.Sprint("127.0.0.1:", firstPort+n)
		if listener, err := net.Listen("tcp", addr); err == nil && listener.Close() == nil {
			return addr
		}
	}
	t.Fatal("no port is free")
	return ""
}

// newProgram starts the program with the example in it, and with further flags of dev.
func newProgram(t testing.TB, flags ...string) *program {
	t.Helper()
	return newProgramOver(t, *over, flags...)
}

// newProgramOver is newProgram in one of the settings of the flag -over.
func newProgramOver(t testing.TB, over string, flags ...string) *program {
	t.Helper()
	p := &program{TB: t, dir: t.TempDir(), addr: freeAddr(t)}
	p.url = "http://" + p.addr
	if over != "" {
		p.putOver(over)
	}
	p.log = filepath.Join(p.dir, "log")
	p.start(append(flags, "--example")...)
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			text, err := os.ReadFile(p.log)
			t.Logf("the program printed (%v):\n%s", err, text)
		}
	})
	return p
}

// start starts the program, and waits until it has told where everything is.
func (p *program) start(args ...string) {
	p.Helper()
	path, err := built()
	if p.setting != nil {
		path, err = builtWithSettings()
	}
	if err != nil {
		p.Fatal(err)
	}
	log, err := os.Create(p.log)
	if err != nil {
		p.Fatal(err)
	}
	defer func() { _ = log.Close() }() // the program has it as well
	p.cmd = exec.Command(path, append([]string{"dev", "--http-addr", p.addr, "--data-dir", filepath.Join(p.dir, "data")}, args...)...)
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.dir}
	if p.setting != nil {
		p.cmd.Env = append(p.cmd.Env, "TEST_SETTINGS="+p.setting.config, "TEST_API="+p.url)
	}
	if err := p.cmd.Start(); err != nil {
		p.Fatal(err)
	}
	p.until("the program is up", func() error {
		text, err := os.ReadFile(p.log)
		if err == nil && !strings.Contains(string(text), "get events") {
			err = fmt.Errorf("it printed: %s", text)
		}
		return err
	})
}

func (p *program) kill() {
	_ = p.cmd.Process.Kill() // it may have ended already
	_ = p.cmd.Wait()
}

// until waits until a condition holds.
func (p *program) until(what string, holds func() error) {
	p.Helper()
	deadline := time.NewTimer(2 * patience)
	defer deadline.Stop()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for err := holds(); err != nil; err = holds() {
		select {
		case <-tick.C:
		case <-deadline.C:
			p.Fatalf("%s: %v", what, err)
		}
	}
}

// send sends a request and returns what came back.
func (p *program) send(method, url, kind, body string) string {
	p.Helper()
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		p.Fatal(err)
	}
	request.Header.Set("Content-Type", kind)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		p.Fatal(err)
	}
	answer, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode >= 300 {
		p.Fatalf("%s %s: %s %v: %s", method, url, response.Status, err, answer)
	}
	return string(answer)
}

var faultsURL = regexp.MustCompile(`http://\S+/sim/faults`)

// misbehave tells the cluster oaas-2 what to do wrong.
func (p *program) misbehave(faults string) {
	p.Helper()
	text, err := os.ReadFile(p.log)
	if err != nil {
		p.Fatal(err)
	}
	p.send(http.MethodPut, faultsURL.FindString(string(text)), "application/json", faults)
}

// deploy asks for a deployment of the example's class.
func (p *program) deploy(key string, clusters ...string) {
	p.Helper()
	p.send(http.MethodPost, p.url+"/api/v1/deployments", "application/json",
		fmt.Sprintf(`{"key":%q,"package_name":"example","class_key":"Record","target_envs":["%s"]}`, key, strings.Join(clusters, `","`)))
}
