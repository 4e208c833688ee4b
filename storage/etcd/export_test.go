package etcd

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// OnSettling calls fn after each transaction that settles an entry.
func (s *Store) OnSettling(fn func()) { s.settling = fn }

// OnStaged calls fn when the parts of an entry are written, before it is committed.
func (s *Store) OnStaged(fn func()) { s.stagedParts = fn }

// OnAnswer lets fn change what etcd answered to a transaction that commits.
func (s *Store) OnAnswer(fn func(error) error) { s.answer = fn }

// OnStood lets fn change what etcd answered to this node when it stood for leadership.
func (s *Store) OnStood(fn func(error) error) { s.stood.Store(&fn) }

// ElectionPrefix begins the keys of candidates.
const ElectionPrefix = electionPrefix

// RemovalPause is how long a leader waits for what shows that a removal is a deletion.
const RemovalPause = removalPause

// Queued is how many ops wait for the committer.
func (s *Store) Queued() int { return len(s.queue) }

// Staged says whether the newest entry is still to be written to its keys.
func (s *Store) Staged() bool { return s.current.Load().head.Staged != "" }

// Followed returns the revision that the watch has reached.
func (s *Store) Followed() int64 { return s.followed.Load() }

// Revision is that of the head.
func (s *Store) Revision() int64 { return s.current.Load().revision }

// Key is the key in etcd of a key of the state.
func (s *Store) Key(key string) string { return s.keys.of(key) }

// Rebuilt is what a rebuild of a node's state would change: nothing, if the state keeps
// its rules.
func (s *Store) Rebuilt(machine Machine) ([]storage.Change, error) {
	present := s.current.Load()
	own := *present
	v := &own
	// Copying the tree would write to it concurrently with the node.
	v.tree = memory.NewTree()
	if err := present.tree.Scan(nil, nil, func(key, value []byte) (bool, error) { return true, v.tree.Put(key, value) }); err != nil {
		return nil, err
	}
	l := &loaded{version: v, content: v}
	_, l.mappings = s.left()
	b, err := rebuilt(l, machine, head{Index: v.head.Index + 1}, time.Now())
	if err != nil {
		return nil, err
	}
	return b.changesTo(l)
}

// StaleReads makes linearizable reads answer at once from the copy: what the check of
// histories has to find.
type StaleReads struct{ *Store }

// View implements storage.Store, wrongly.
func (s StaleReads) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	opts.Consistency = storage.Stale
	return s.Store.View(ctx, opts, fn)
}

// RepairAfter restores a removed key, and runs a callback between reading the key and writing the
// entry.
func (s *Store) RepairAfter(ctx context.Context, key string, meanwhile func()) error {
	return s.repair(ctx, func(ctx context.Context, o *op) (storage.Result, error) {
		meanwhile()
		return s.submitBounded(ctx, o)
	}, key, nil)
}

// Logins holds a node's logins. In Login, ask supplies etcd's answer.
type Logins struct{ logins }

// Login is what the client asks for with each stream. It returns the token.
func (l *Logins) Login(ctx context.Context, ask func(context.Context) (string, error)) (string, error) {
	answer, err := l.do(ctx, func(ctx context.Context) (*pb.AuthenticateResponse, error) {
		token, err := ask(ctx)
		return &pb.AuthenticateResponse{Token: token}, err
	})
	return answer.GetToken(), err
}

// LastRemoval searches etcd's history, and returns the revision that last removed a key.
func (s *Store) LastRemoval(ctx context.Context, key string) (int64, error) {
	removed, err := s.removalsSince(ctx, 1, s.followed.Load())
	return removed[key].revision, err
}
