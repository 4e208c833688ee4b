package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Nodes has the calls for the servers of the control plane itself. In the comments of its methods, "this node" means
// the node that responds. To address a particular node, use a client whose Config.Servers has only that node.
type Nodes struct{ c *Client }

// Node is a server of the control plane, as it describes itself.
type Node struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	// Role is leader, follower or candidate.
	Role  string `json:"role"`
	Voter bool   `json:"voter"`
	Alive bool   `json:"alive"`
	// HTTPAddr is the address of its API, and ClusterAddr is where the other nodes reach it.
	HTTPAddr     string `json:"http_addr"`
	ClusterAddr  string `json:"cluster_addr"`
	Version      string `json:"version"`
	Term         uint64 `json:"term"`
	AppliedIndex uint64 `json:"applied_index"`
	CommitIndex  uint64 `json:"commit_index"`
	// Digest is a hash of the node's replicated state at the log index DigestIndex.
	Digest        string `json:"digest"`
	DigestIndex   uint64 `json:"digest_index"`
	LastContactMS int64  `json:"last_contact_ms"`
	// Security is the node's mode of encrypting traffic with other nodes. Its values are "accept", "send" and
	// "require", and empty means no encryption.
	Security   string   `json:"security"`
	GossipKeys []string `json:"gossip_keys"`
	Error      string   `json:"error"`
}

// List reads the nodes.
func (s Nodes) List(ctx context.Context) iter.Seq2[Node, error] {
	return listUnpaged[Node](ctx, s.c, read(nil, core.Members), nil)
}

// ControlPlaneHealth is the leader's view of the nodes.
type ControlPlaneHealth struct {
	// Healthy is true if every node is healthy, and there are no Problems.
	Healthy bool `json:"healthy"`
	// FailureTolerance is how many voters may fail before nothing can be written.
	FailureTolerance int          `json:"failure_tolerance"`
	Voters           int          `json:"voters"`
	Leader           string       `json:"leader"`
	Servers          []NodeHealth `json:"servers"`
	// Problems say why the control plane as a whole is not healthy, for example why it takes no writes.
	Problems []string `json:"problems"`
	// Warnings are problems that an operator should know about, but that do no harm yet.
	Warnings []string `json:"warnings"`
}

// NodeHealth is the leader's view of a node.
type NodeHealth struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	ClusterAddr string `json:"cluster_addr"`
	Version     string `json:"version"`
	Role        string `json:"role"`
	Voter       bool   `json:"voter"`
	Alive       bool   `json:"alive"`
	Healthy     bool   `json:"healthy"`
	Leaving     bool   `json:"leaving"`
	// StableSince is when Healthy last changed.
	StableSince   time.Time `json:"stable_since"`
	LastContactMS int64     `json:"last_contact_ms"`
	LastIndex     uint64    `json:"last_index"`
	// Lag is how many log entries the node is behind.
	Lag uint64 `json:"lag"`
	// SilentMS is the time since the node last responded.
	SilentMS int64  `json:"silent_ms"`
	Reason   string `json:"reason"`
}

// Health returns the leader's view of the nodes.
func (s Nodes) Health(ctx context.Context) (ControlPlaneHealth, error) {
	return get[ControlPlaneHealth](ctx, s.c, read(nil, "cluster", "health"), nil)
}

// once makes a call about nodes. It is never retried, because the first attempt may have taken
// effect.
func (s Nodes) once(ctx context.Context, body any, uses uses, query url.Values, opts []Option, path ...string) error {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	k := write(http.MethodPost, uses, text, append([]string{"cluster"}, path...)...)
	k.Query, k.NoRetry = query, true
	k.AboutServer = path[0] == "leave" || path[0] == "join"
	_, err := s.c.do(ctx, k, opts)
	return err
}

// Leave removes this node from the control plane. The node stops, and does not rejoin until Join
// invites it back. [Force] removes it even if its vote is needed.
func (s Nodes) Leave(ctx context.Context, opts ...Option) error {
	return s.once(ctx, nil, useForce, nil, opts, "leave")
}

// LeaveUntilStart removes this node from the control plane until it is restarted.
func (s Nodes) LeaveUntilStart(ctx context.Context) error {
	return s.once(ctx, nil, 0, url.Values{"until_start": {"true"}}, nil, "leave")
}

// Remove removes a node from the control plane, by name or id. [Force] removes it even if its vote
// is needed.
func (s Nodes) Remove(ctx context.Context, node string, opts ...Option) error {
	return s.once(ctx, nil, useForce, nil, opts, "members", node, "remove")
}

// TransferLeader makes another node the leader. Without a name, it picks the most up-to-date node.
func (s Nodes) TransferLeader(ctx context.Context, to string) error {
	return s.once(ctx, map[string]string{"to": to}, 0, nil, nil, "transfer-leader")
}

// Join makes this node contact other nodes at their gossip addresses.
func (s Nodes) Join(ctx context.Context, addrs ...string) error {
	return s.once(ctx, map[string][]string{"addrs": addrs}, 0, nil, nil, "join")
}

// Compaction is the result of shrinking a node's files.
type Compaction struct {
	Node string `json:"node"`
	// Snapshot is true if a snapshot was taken.
	Snapshot bool `json:"snapshot"`
	// BeforeBytes and AfterBytes are the size of the state file.
	BeforeBytes int64 `json:"before_bytes"`
	AfterBytes  int64 `json:"after_bytes"`
}

// Compact shrinks this node's files. It may take minutes.
func (s Nodes) Compact(ctx context.Context) (Compaction, error) {
	k := write(http.MethodPost, 0, nil, "cluster", "compact")
	k.NoRetry, k.AboutServer = true, true
	k.ExtraTimeout = 10 * time.Minute
	return get[Compaction](ctx, s.c, k, nil)
}

// PrunedModules tells which modules a node has removed, or would remove.
type PrunedModules = model.PrunedModules

// PruneModules makes a node remove the modules that nothing refers to and that are older than a day. An empty node
// means the node that responds.
func (s Nodes) PruneModules(ctx context.Context, node string, dryRun bool) (PrunedModules, error) {
	return postOnce[PrunedModules](ctx, s.c, map[string]any{"node": node, "dry_run": dryRun}, "cluster", "prune-modules")
}

// LogLevel is a node's log level and its expiry.
type LogLevel struct {
	Node  string `json:"node"`
	Level string `json:"level"`
	// Until is when the node goes back to its configured level. It is nil if the configured level is in effect.
	Until *time.Time `json:"until"`
}

// SetLogLevel changes a node's log level temporarily: debug, info, warn, error, or default for the
// configured level. A duration of 0 means ten minutes, and an empty name means this node.
func (s Nodes) SetLogLevel(ctx context.Context, node, level string, howLong time.Duration) (LogLevel, error) {
	body := map[string]string{"level": level}
	if howLong > 0 {
		body["for"] = howLong.String()
	}
	if node != "" {
		body["node"] = node
	}
	return postOnce[LogLevel](ctx, s.c, body, "cluster", "log-level")
}

// Profile returns a profile of a node for go tool pprof: allocs, block, cpu, goroutine, heap, mutex
// or threadcreate. An empty name means this node.
func (s Nodes) Profile(ctx context.Context, node, kind string, howLong time.Duration) ([]byte, error) {
	return s.getDiagnostics(ctx, node, howLong, "cluster", "profiles", kind)
}

// Report returns a node's diagnostic report, as a tar archive. An empty name means this node.
func (s Nodes) Report(ctx context.Context, node string, howLong time.Duration) ([]byte, error) {
	return s.getDiagnostics(ctx, node, howLong, "cluster", "report")
}

func (s Nodes) getDiagnostics(ctx context.Context, node string, howLong time.Duration, path ...string) ([]byte, error) {
	k := read(set(url.Values{}, "node", node), path...)
	k.ExtraTimeout = howLong + 30*time.Second
	if howLong > 0 {
		k.Query.Set("seconds", strconv.Itoa(int((howLong+time.Second-1)/time.Second)))
	}
	text, err := s.c.text(ctx, k, nil)
	return []byte(text), err
}

// AuditHash is the hash that the control plane stores of a node's audit log.
type AuditHash struct {
	Node string `json:"node"`
	// Sequence is a line number, and Hash covers that line and all earlier ones.
	Sequence uint64    `json:"sequence"`
	Hash     string    `json:"hash"`
	At       time.Time `json:"at"`
}

// AuditHashes returns the hashes for verifying the nodes' audit logs.
func (s Nodes) AuditHashes(ctx context.Context, opts ...Option) iter.Seq2[AuditHash, error] {
	return listUnpaged[AuditHash](ctx, s.c, read(nil, "audit", "hashes"), opts)
}
