package bench

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"time"
)

// Host is what the harness needs from the process that it runs in.
type Host struct {
	// Version of the program, for reports.
	Version string
	// Executable is the program that children are started from. PlainVerb holds the arguments that
	// run it as a plain server, and SimVerb those that run simulated clusters. ProfileVerb holds
	// the arguments that profile another verb; they are followed by --out FILE -- and that verb.
	Executable  string
	PlainVerb   []string
	ProfileVerb []string
	SimVerb     []string
	// Env is the whole environment of children.
	Env []string
	// Dir is where the children's files go, in a subfolder that is removed at the end. Empty means
	// the system's temporary directory. Its file system determines the cost of a durable write.
	Dir string
	// EtcdBinary is an etcd executable. If it is empty, FindEtcd looks for one.
	EtcdBinary string
	// ServerArgs are added to the arguments of every local node.
	ServerArgs []string
	// CPUProfileDir, if not empty, receives a CPU profile of every local node.
	CPUProfileDir string
	// Token, if not empty, is sent to the servers of an existing control plane.
	Token string
	// OpTimeout is the timeout of one operation.
	OpTimeout time.Duration
	// Progress is called with each line of progress output.
	Progress func(format string, args ...any)
}

// DefaultOpTimeout is longer than the server's own timeout.
const DefaultOpTimeout = 30 * time.Second

// Timeout returns OpTimeout, or DefaultOpTimeout if it is not set.
func (h *Host) Timeout() time.Duration {
	if h.OpTimeout > 0 {
		return h.OpTimeout
	}
	return DefaultOpTimeout
}

// Logf prints a line of progress, if Progress is set.
func (h *Host) Logf(format string, args ...any) {
	if h.Progress != nil {
		h.Progress(format, args...)
	}
}

// TurnProgress returns a function that reports the turns of a run as progress.
func (h *Host) TurnProgress(run string, turns int) func(string, int, Turn) {
	return func(subject string, turn int, t Turn) {
		h.Logf("%s: %s, turn %d of %d: %.0f ops/s, p99 %s", run, subject, turn, turns, t.OpsPerSecond, MicroText(t.Latency.P99))
	}
}

// scratch creates a folder for one call of the harness, and returns a function that removes it.
func (h *Host) scratch() (dir string, remove func() error, err error) {
	if h.Dir != "" {
		if err := os.MkdirAll(h.Dir, 0o755); err != nil {
			return "", nil, fmt.Errorf("make scratch folder: %w", err)
		}
	}
	if h.CPUProfileDir != "" {
		if err := os.MkdirAll(h.CPUProfileDir, 0o755); err != nil {
			return "", nil, fmt.Errorf("make profile folder: %w", err)
		}
	}
	dir, err = os.MkdirTemp(h.Dir, "oprc-pm-bench-")
	if err != nil {
		return "", nil, fmt.Errorf("make scratch folder: %w", err)
	}
	return dir, func() error {
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("remove scratch folder: %w", err)
		}
		return nil
	}, nil
}

// NewPrefix returns a name prefix for the documents of one call, so that the call finds and removes
// only its own.
func NewPrefix() string {
	var random [4]byte
	_, _ = rand.Read(random[:]) // It never fails.
	return "bench-" + hex.EncodeToString(random[:])
}

// Closing runs a clean-up and adds its error to *err.
func Closing(err *error, clean func() error) { *err = errors.Join(*err, clean()) }
