package testproc

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Sim is a simulated cluster: a process whose addresses stay the same across restarts. The field Process changes with
// every start, so only the goroutine that starts and stops the simulator may use that field. Any goroutine may use the
// other fields.
type Sim struct {
	*Process
	Name     string
	Protocol model.ClusterProtocol
	// HTTP and GRPC are the addresses for CRM calls. Control is the address of the simulator's control API, which
	// simulated faults do not affect.
	HTTP, GRPC, Control string
	// Kubeconfig is a file that gives nodes access to the cluster's Kubernetes, or empty for no
	// access.
	Kubeconfig string

	dir    string
	args   []string
	client *http.Client
}

// SimUnit is a unit as a simulator reports it.
type SimUnit struct {
	Unit       model.DeploymentUnit `json:"unit"`
	AcceptedAt time.Time            `json:"accepted_at"`
}

// SimCall is one CRM call in a simulator's call log.
type SimCall struct {
	Seq        uint64 `json:"seq"`
	Name       string `json:"name"`
	Protocol   string `json:"protocol"`
	Unit       string `json:"unit"`
	Deployment string `json:"deployment"`
	Object     string `json:"object"`
	Term       uint64 `json:"term"`
	Status     int    `json:"status"`
	Effect     string `json:"effect"`
	// TraceParent is the W3C trace context that came with the call.
	TraceParent string    `json:"traceparent"`
	At          time.Time `json:"at"`
}

// NewSim starts a simulated cluster that speaks protocol, with args in addition to its addresses.
// It remembers its units across restarts.
func NewSim(t testing.TB, name string, protocol model.ClusterProtocol, args ...string) *Sim {
	t.Helper()
	addrs := NewAddrs(t)
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	s := &Sim{
		Name: name, Protocol: protocol, HTTP: addrs.HTTP, GRPC: addrs.Cluster, Control: addrs.Gossip,
		dir: dataDir(t), args: args, client: &http.Client{Transport: transport, Timeout: 15 * time.Second},
	}
	s.Start(t)
	return s
}

// Start starts the process again, after Kill or Stop, and waits until it listens.
func (s *Sim) Start(t testing.TB) {
	t.Helper()
	args := []string{
		"crm-sim", "--name", s.Name, "--listen", s.HTTP, "--grpc-listen", s.GRPC, "--control-listen", s.Control,
		"--state-dir", filepath.Join(s.dir, "state"), "--log-level", "warn",
	}
	s.Process = Start(t, s.Name, s.dir, append(args, s.args...)...)
	waitFor(t, 10*time.Second, s.Name+" listens", func() error {
		select {
		case <-s.Done():
			t.Fatalf("%s ended: %v", s.Name, s.err)
		default:
		}
		return s.control(http.MethodGet, "/sim/term", "", nil)
	})
}

// BaseURL returns the URL at which the control plane reaches the cluster's CRM.
func (s *Sim) BaseURL() string {
	if s.Protocol == model.ProtocolGRPC {
		return "http://" + s.GRPC
	}
	return "http://" + s.HTTP
}

// Units returns the units in the cluster.
func (s *Sim) Units() (units []SimUnit, err error) {
	err = s.control(http.MethodGet, "/sim/units", "", &units)
	return units, err
}

// Calls returns the entries of the simulator's call log after sequence number seq.
func (s *Sim) Calls(seq uint64) (calls []SimCall, err error) {
	err = s.control(http.MethodGet, fmt.Sprintf("/sim/calls?since=%d", seq), "", &calls)
	return calls, err
}

// SetFaults makes the cluster misbehave; faults is JSON.
func (s *Sim) SetFaults(faults string) error {
	return s.control(http.MethodPut, "/sim/faults", faults, nil)
}

// DropUnit drops a unit behind the control plane's back.
func (s *Sim) DropUnit(id string) error {
	return s.control(http.MethodDelete, "/sim/units/"+id, "", nil)
}

// InjectUnit adds a unit behind the control plane's back.
func (s *Sim) InjectUnit(unit model.DeploymentUnit) error {
	body, err := json.Marshal(unit)
	if err != nil {
		return err
	}
	return s.control(http.MethodPost, "/sim/units", string(body), nil)
}

func (s *Sim) control(method, path, body string, into any) error {
	return s.ask(s.Control, method, path, body, into)
}

// ask sends a request to one of the simulator's addresses.
func (s *Sim) ask(addr, method, path, body string, into any) (err error) {
	request, err := http.NewRequest(method, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s at %s: status %d: %s", method, path, s.Name, response.StatusCode, answer)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(answer, into)
}

// SimsConfig returns the YAML configuration for a node that manages the simulated clusters in sims. more holds
// additional lines for the section crm.
func SimsConfig(sims []*Sim, more ...string) string {
	var config strings.Builder
	config.WriteString("crm:\n")
	for _, line := range more {
		config.WriteString("  " + line + "\n")
	}
	config.WriteString("  clusters:\n")
	for _, s := range sims {
		fmt.Fprintf(&config, "    %s:\n      base_url: %s\n      protocol: %s\n", s.Name, s.BaseURL(), s.Protocol)
		if s.Kubeconfig != "" {
			fmt.Fprintf(&config, "      kubernetes: {enabled: true, kubeconfig: %q}\n", s.Kubeconfig)
		}
	}
	return config.String()
}

// NewClusterWithSims starts nodes that are configured to manage the simulated clusters, and waits until all nodes are
// ready.
func NewClusterWithSims(t testing.TB, nodes int, sims []*Sim, more ...string) *Cluster {
	t.Helper()
	path := filepath.Join(dataDir(t), "config.yaml")
	if err := os.WriteFile(path, []byte(SimsConfig(sims, more...)), 0o600); err != nil {
		t.Fatal(err)
	}
	return NewCluster(t, nodes, "--config", path)
}
