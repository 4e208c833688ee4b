package testproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
)

// module is a module of any size that takes little memory. Its bytes follow from its seed.
type module struct {
	id   string
	seed byte
	size int64
}

func newModule(t *testing.T, seed byte, size int64) module {
	t.Helper()
	m := module{seed: seed, size: size}
	var err error
	if m.id, _, err = modules.Hash(m.open()); err != nil {
		t.Fatal(err)
	}
	return m
}

// open repeats one block, because the race detector makes a generator of random bytes very slow.
func (m module) open() io.Reader {
	block := bytes.Repeat([]byte{m.seed, 'm', 'o', 'd', 'u', 'l', 'e'}, 1<<13)
	blocks := make([]io.Reader, m.size/int64(len(block))+1)
	for i := range blocks {
		blocks[i] = bytes.NewReader(block)
	}
	return io.LimitReader(io.MultiReader(blocks...), m.size)
}

func (m module) path() string { return "/api/v1/artifacts/" + m.id }

// transfer sends a request without the short timeout of c.HTTP.
func (c *Cluster) transfer(ctx context.Context, method, url string, body io.Reader, size int64) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	request.ContentLength = size
	return (&http.Client{Transport: c.HTTP.Transport, Timeout: 3 * time.Minute}).Do(request)
}

// upload returns an error unless the response has a status, and a body that contains part.
func (c *Cluster) upload(ctx context.Context, n *Node, m module, status int, part string) error {
	response, err := c.transfer(ctx, http.MethodPut, n.URL(m.path()), m.open(), m.size)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && (response.StatusCode != status || !bytes.Contains(body, []byte(part))) {
		err = fmt.Errorf("upload to %s: got %d %s, want %d and %q", n.Name, response.StatusCode, body, status, part)
	}
	return err
}

// download returns an error unless a URL serves a module. through, if not nil, wraps the body.
func (c *Cluster) download(ctx context.Context, url string, m module, through func(io.Reader) io.Reader) error {
	response, err := c.transfer(ctx, http.MethodGet, url, nil, 0)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := io.Reader(response.Body)
	if through != nil {
		body = through(body)
	}
	if id, size, err := modules.Hash(body); err != nil || id != m.id {
		return errors.Join(fmt.Errorf("%s: status %d, %d of %d bytes", url, response.StatusCode, size, m.size), err)
	}
	return nil
}

// moduleCluster starts three nodes with some settings.
func moduleCluster(t *testing.T, settings string) *Cluster {
	t.Helper()
	file := filepath.Join(t.TempDir(), "settings.yaml")
	mustWrite(t, file, settings)
	return NewCluster(t, 3, "--config", file)
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestModuleSurvivesTheLossOfAnyNode replaces all three nodes, one after the other.
//
// Fault: A node acknowledges an upload, and is lost at once with its disk.
// Expected: Both other nodes serve the module. Once a package names it, the emptied node fetches
// it, and all earlier modules, without being asked. Without a quorum, the port for modules still
// opens and serves, and so does an emptied node; an unknown module is unavailable, and an upload is
// refused.
func TestModuleSurvivesTheLossOfAnyNode(t *testing.T) {
	t.Parallel()
	c := moduleCluster(t, "scripts: {artifact_base_url: 'http://pm:8082/api/v1/artifacts'}\ncluster: {autopilot: {server_stabilization_time: 1s}}\n")
	var all []module
	for i, lost := range c.Nodes {
		m := newModule(t, byte(i), 1<<20)
		all = append(all, m)
		noError(t, c.upload(t.Context(), lost, m, http.StatusOK, m.id))
		lost.Kill()
		noError(t, os.RemoveAll(lost.DataDir))
		next, last := c.Nodes[(i+1)%3], c.Nodes[(i+2)%3]
		noError(t, c.download(t.Context(), next.URL(m.path()), m, nil))
		noError(t, c.download(t.Context(), last.URL(m.path()), m, nil))

		var status struct {
			URL    string
			Stored bool
		}
		if err := c.GetJSON(next, m.path()+"/status", &status); err != nil || !status.Stored || status.URL != "http://pm:8082"+m.path() {
			t.Fatalf("got %+v, %v", status, err)
		}
		document := fmt.Sprintf(`{"name":"p%d","functions":[{"key":"f","function_type":"WASM","provision_config":{"wasm_module_url":%q}}]}`, i, status.URL)
		waitFor(t, time.Minute, "the package to be stored", func() error {
			response, body, err := c.Do(t.Context(), next, http.MethodPut, fmt.Sprintf("/api/v1/packages/p%d", i), http.Header{"Content-Type": {"application/json"}}, document)
			if err == nil && response.StatusCode/100 != 2 {
				err = fmt.Errorf("status %d: %s", response.StatusCode, body)
			}
			return err
		})
		c.Start(t, i)
		waitFor(t, time.Minute, "the emptied node to have all modules, and its vote", func() error {
			for _, m := range all {
				if !modules.FolderUnder(lost.DataDir).Has(m.id) {
					return fmt.Errorf("it lacks %s", m.id)
				}
			}
			return c.allVote()
		})
	}

	for _, n := range c.Nodes {
		n.Kill()
	}
	port := freeAddrs(t, c.Nodes[0].Addrs.Host, 1)[0]
	c.variables = []string{"OPRC_SCRIPTS_ARTIFACT_ADDR=" + port}
	c.Start(t, 0)
	waitFor(t, time.Minute, "the port for modules", func() error { return c.download(t.Context(), "http://"+port+all[0].path(), all[0], nil) })
	unknown := newModule(t, 9, 10)
	if err := c.download(t.Context(), "http://"+port+unknown.path(), unknown, nil); err == nil || !strings.Contains(err.Error(), "status 503") {
		t.Errorf("an unknown module: got %v, want status 503", err)
	}
	noError(t, c.upload(t.Context(), c.Nodes[0], unknown, http.StatusServiceUnavailable, ""))

	c.variables = nil
	noError(t, os.RemoveAll(c.Nodes[1].DataDir))
	c.Start(t, 1)
	waitFor(t, time.Minute, "a node that no leader can add to serve the module", func() error {
		err := c.download(t.Context(), c.Nodes[1].URL(all[0].path()), all[0], nil)
		if err != nil && strings.Contains(err.Error(), "status 404") {
			t.Fatal(err)
		}
		return err
	})
}

// allVote returns an error unless each node is ready, and sees exactly the nodes of c as voters.
func (c *Cluster) allVote() error {
	for _, n := range c.Nodes {
		if status, body, err := c.Get(n, "/readyz"); err != nil || status != http.StatusOK {
			return errors.Join(fmt.Errorf("%s is not ready: %s", n.Name, body), err)
		}
		members, err := c.Members(n)
		if err != nil {
			return err
		}
		for _, m := range members {
			if !m.Voter || !m.Alive || len(members) != len(c.Nodes) {
				return fmt.Errorf("%s sees %+v", n.Name, members)
			}
		}
	}
	return nil
}

// slowLink reads at 2 Mbit/s.
type slowLink struct {
	io.Reader
	begun time.Time
	read  int
}

func (s *slowLink) Read(p []byte) (int, error) {
	const bytesPerSecond = 2_000_000 / 8
	<-time.After(time.Until(s.begun.Add(time.Duration(s.read) * time.Second / bytesPerSecond)))
	n, err := s.Reader.Read(p)
	s.read += n
	return n, err
}

// TestSlowDownloadEndsWhole scales write_timeout down.
//
// Fault: A data grid downloads at 2 Mbit/s, which takes three times as long as write_timeout.
// Expected: It gets the whole module, also from a node that did not take the upload.
func TestSlowDownloadEndsWhole(t *testing.T) {
	t.Parallel()
	c := moduleCluster(t, "server: {write_timeout: 4s}\n")
	m := newModule(t, 1, 3_000_000)
	noError(t, c.upload(t.Context(), c.Nodes[0], m, http.StatusOK, m.id))
	noError(t, c.download(t.Context(), c.Nodes[2].URL(m.path()), m, func(body io.Reader) io.Reader { return &slowLink{Reader: body, begun: time.Now()} }))
	if status, body, err := c.Get(c.Nodes[0], m.path()+"/status"); err != nil || status != http.StatusPreconditionFailed || !bytes.Contains(body, []byte("scripts.artifact_base_url")) {
		t.Errorf("the status without a base URL: got %d %s, %v", status, body, err)
	}
}

// TestUploadsAreStreamed measures the peak of each node's resident memory.
//
// Fault: Ten modules of 64 MiB are uploaded to one node at once, and downloaded again.
// Expected: No node takes more than 256 MiB, which is half of what a node may have.
func TestUploadsAreStreamed(t *testing.T) {
	t.Parallel()
	c := moduleCluster(t, "disk: {alarm_bytes: 536870912}\n")
	var all []module
	for i := range 10 {
		all = append(all, newModule(t, byte(i), modules.MaxSize))
	}
	var clients sync.WaitGroup
	for _, m := range all {
		clients.Go(func() {
			err := c.upload(t.Context(), c.Nodes[0], m, http.StatusOK, m.id)
			if err == nil {
				err = c.download(t.Context(), c.Nodes[0].URL(m.path()), m, nil)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	clients.Wait()
	for _, n := range c.Nodes {
		peak := peakMemory(t, n.Process)
		t.Logf("%s: %d MiB", n.Name, peak>>20)
		if peak > 256<<20 {
			t.Errorf("%s took %d MiB", n.Name, peak>>20)
		}
	}
}

// peakMemory kills a process, and returns the most resident memory that it had, in bytes.
func peakMemory(t *testing.T, p *Process) (peak int64) {
	t.Helper()
	// The usage that Linux reports after the exit includes the peak of the parent before the exec.
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if p.Kill(); runtime.GOOS != "linux" {
		return p.cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	}
	noError(t, err)
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscanf(line, "%d kB", &peak)
	noError(t, err)
	return peak << 10
}

// TestUploadsWithoutRoomAreRefused sends large bodies, so that each refusal comes while the client
// is still sending.
//
// Fault: A module exceeds the size of one module, the limit of the folder, or the free disk; on the
// node that takes it, or on both others.
// Expected: The client reads a refusal that names the cause.
func TestUploadsWithoutRoomAreRefused(t *testing.T) {
	t.Parallel()
	c := notStarted(t, 3)
	for i, variables := range [][]string{
		{"OPRC_SCRIPTS_ARTIFACT_MAX_BYTES=40000000"},
		{"OPRC_DISK_ALARM_PERCENT=99.999", "OPRC_DISK_ALARM_BYTES=1000000000000000000"},
		{"OPRC_SCRIPTS_ARTIFACT_MAX_BYTES=20000000"},
	} {
		c.variables = variables
		c.Start(t, i)
	}
	waitFor(t, time.Minute, "three voters", c.allVote)
	refused := func(node int, m module, status int, part string) {
		t.Helper()
		if err := c.upload(t.Context(), c.Nodes[node], m, status, part); err != nil {
			t.Error(err)
		}
	}
	first, second := newModule(t, 1, 15_000_000), newModule(t, 2, 15_000_000)
	noError(t, c.upload(t.Context(), c.Nodes[0], first, http.StatusOK, first.id))
	refused(0, module{id: second.id, size: modules.MaxSize + 1}, http.StatusRequestEntityTooLarge, "exceeds 67108864 bytes")
	refused(1, second, http.StatusInsufficientStorage, "less free space than the node needs")
	refused(2, second, http.StatusInsufficientStorage, "scripts.artifact_max_bytes")
	refused(0, second, http.StatusInsufficientStorage, "no majority")
}

// peakSoFar returns the most resident memory that a process has had, or 0 if it has ended.
func peakSoFar(p *Process) (bytes int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscanf(line, "%d kB", &bytes)
	return bytes << 10
}
