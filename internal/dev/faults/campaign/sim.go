//go:build linux

package campaign

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
	"github.com/oprc/oprc-pm/model"
)

const (
	simulatedClusters = 3
	simPort           = 8088
	simGRPCPort       = 8089
	simControlPort    = 8090
)

// sim is a simulated cluster on its own host. It is restarted whenever it exits.
type sim struct {
	name, program, dir string
	protocol           model.ClusterProtocol
	host               *fabric.Host
	// journal summarizes the entries of the simulator's call log that load.verifyJournals has read so far. Only that
	// method uses it.
	journal journal

	mu      sync.Mutex // guards process and started
	process *process
	started int // number of starts
}

// simCall is one CRM call in a simulated cluster's call log.
type simCall struct {
	Seq    uint64 `json:"seq"`
	Name   string `json:"name"`
	Unit   string `json:"unit"`
	Term   uint64 `json:"term"`
	Status int    `json:"status"`
	Effect string `json:"effect"`
}

func (c *cluster) addSim(i int) error {
	name := "edge-" + strconv.Itoa(i)
	host, err := c.fabric.Add(name)
	if err != nil {
		return err
	}
	protocol := model.ProtocolHTTP
	if i%2 == 1 {
		protocol = model.ProtocolGRPC
	}
	c.sims = append(c.sims, &sim{name: name, program: c.program, dir: c.dir, protocol: protocol, host: host})
	return nil
}

func (s *sim) address(port int) string { return fmt.Sprintf("%s:%d", s.host.Addr, port) }

// url returns the URL at which the control plane reaches the CRM.
func (s *sim) url() string {
	if s.protocol == model.ProtocolGRPC {
		return "http://" + s.address(simGRPCPort)
	}
	return "http://" + s.address(simPort)
}

// supervise runs the simulated cluster until ctx ends.
func (s *sim) supervise(ctx context.Context) error {
	started := func(p *process) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.process = p
		s.started++
	}
	return keepRunning(ctx, started, s.host, s.program, filepath.Join(s.dir, s.name+".log"), nil,
		"crm-sim", "--name", s.name, "--listen", s.address(simPort), "--grpc-listen", s.address(simGRPCPort),
		"--control-listen", s.address(simControlPort), "--state-dir", filepath.Join(s.dir, s.name),
		"--latency", "2ms", "--time-to-running", "100ms", "--journal-size", "2000000", "--log-level", "warn")
}

// runs returns how many times the simulator's process has been started.
func (s *sim) runs() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.started
}

func (s *sim) signal(sig syscall.Signal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process != nil {
		s.process.signal(sig)
	}
}

// control calls the simulator's control API, which simulated faults do not affect.
func (s *sim) control(ctx context.Context, client *http.Client, method, path, body string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+s.address(simControlPort)+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s at %s: status %d: %s", method, path, s.name, response.StatusCode, text)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(text, into)
}
