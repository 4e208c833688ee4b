package etcd

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
)

// The default limits of an etcd server.
const (
	DefaultMaxOps   = 128
	DefaultMaxBytes = 3 << 19 // 1.5 MiB
)

// Config describes the connection to etcd and this node's identity.
type Config struct {
	// Endpoints are tried in turn: HOST:PORT, or URLs.
	Endpoints []string
	// Prefix is the prefix of all keys.
	Prefix string
	// Username and Password must both be set or both be empty.
	Username, Password string
	// TLS, if not nil, encrypts the connections. It is called for each new connection, so that
	// certificates can be renewed. Its result is not modified.
	TLS func() (*tls.Config, error)
	// RequestTimeout limits one request to etcd, and the wait for the first connection.
	RequestTimeout time.Duration
	// SessionTTL is how long a node can be silent before it loses leadership, in whole seconds.
	SessionTTL time.Duration
	// MaxOps and MaxBytes are the server's --max-txn-ops and --max-request-bytes.
	MaxOps, MaxBytes int
	// HistoryEvents and HistoryBytes limit the changes kept for watchers.
	HistoryEvents, HistoryBytes int
	// QueueLength is how many commands may wait for the committer.
	QueueLength int
	// Node describes this node to its peers. If its ID is empty, a random one is generated.
	Node Node
}

// Node is an entry in the register of nodes.
type Node struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	HTTPAddr string `json:"http_addr"`
	Version  string `json:"version"`
	// Level is the node's feature level. The store fills it in.
	Level storage.Level `json:"level,omitempty"`
	// PeerKey is the public key with which the node identifies itself to other nodes.
	PeerKey string `json:"peer_key,omitempty"`
}

// Deps holds the dependencies of a store.
type Deps struct {
	// Machine runs the commands; the store owns it from then on.
	Machine Machine
	Logger  *slog.Logger
	// Metrics may be nil.
	Metrics *metrics.Set
	// Tracer creates spans for the commands of traced requests. It may be nil.
	Tracer *tracing.Tracer
}

// Machine is a storage.Machine that can also undo its last Apply, and learn from the entries of
// other nodes. It is called by one goroutine at a time.
type Machine interface {
	storage.Machine
	// Undo discards what the last Apply learned, unless that is already undone.
	Undo()
	// Absorb learns from the changes of an entry that another node committed.
	Absorb(changes []storage.Change) error
}

// DefaultConfig returns the configuration for an etcd on this machine.
func DefaultConfig() Config {
	return Config{
		Endpoints:      []string{"localhost:2379"},
		Prefix:         "/oaas/pm",
		RequestTimeout: 30 * time.Second,
		SessionTTL:     10 * time.Second,
		MaxOps:         DefaultMaxOps,
		MaxBytes:       DefaultMaxBytes,
		HistoryEvents:  100_000,
		HistoryBytes:   64 << 20,
		QueueLength:    4096,
	}
}

// Validate reports what is wrong with the configuration.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(len(c.Endpoints) > 0, "endpoints: must name at least one")
	check(strings.HasPrefix(c.Prefix, "/") && strings.Trim(c.Prefix, "/") != "", "key prefix: must be a path, such as /oaas/pm")
	check((c.Username == "") == (c.Password == ""), "user name and password: both or none")
	check(c.RequestTimeout > 0, "timeout: must be positive")
	check(c.SessionTTL >= time.Second && c.SessionTTL%time.Second == 0, "session ttl: must be whole seconds, at least one")
	check(c.MaxOps >= 8, "max txn ops: must be at least 8")
	check(c.MaxBytes >= 64<<10, "max request bytes: must be at least 65536")
	check(c.HistoryEvents > 0 && c.HistoryBytes > 0, "history: must be positive")
	check(c.QueueLength > 0, "queue length: must be positive")
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("etcd: %w", err)
	}
	return nil
}
