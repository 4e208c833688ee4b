package modules

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/oprc/oprc-pm/model"
)

// Config says where a node stores modules.
type Config struct {
	// Folder receives new modules. ReadOnlyFolders are other places where modules may have been stored before; they are
	// only read.
	Folder          Folder
	ReadOnlyFolders []Folder
	// MaxBytes limits the total size of the modules in Folder.
	MaxBytes int64
	// BaseURL is where data grids download the modules of this control plane.
	BaseURL string
}

// Deps is what a Store needs from its node. The zero value is right for a single node without peers.
type Deps struct {
	// Peers returns the other nodes, and whether this node counts towards a majority. It must not
	// block.
	Peers func() (others []Peer, voter bool)
	// SpareBytes returns how much of the free space on a directory's disk the node does not need for itself.
	SpareBytes func(dir string) (int64, error)
	Logger     *slog.Logger
}

// Store holds the modules of a node, and exchanges them with the other nodes. It is safe for
// concurrent use.
type Store struct {
	cfg     Config
	deps    Deps
	quota   diskQuota
	named   referencedSet
	fetches singleflight.Group
	// These semaphores limit concurrent calls to other nodes, because the calls use the same port as Raft. copies is
	// for bringing a module to a majority, namedLookups for fetching modules that a stored document refers to, and
	// relays for streaming another node's copy to a client. Any client may ask for any id, so fetches of modules that
	// no document refers to have a separate semaphore, otherLookups.
	copies, namedLookups, otherLookups, relays slots
}

// New returns a store. It does no I/O.
func New(cfg Config, deps Deps) *Store {
	if deps.Peers == nil {
		deps.Peers = func() ([]Peer, bool) { return nil, true }
	}
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	return &Store{
		cfg: cfg, deps: deps, quota: diskQuota{folder: cfg.Folder, limit: cfg.MaxBytes, spare: deps.SpareBytes},
		named:  referencedSet{due: map[string]time.Time{}, needed: map[string]bool{}, absent: map[string]bool{}, changed: make(chan struct{}, 1)},
		copies: make(slots, 8), namedLookups: make(slots, 4), otherLookups: make(slots, 4), relays: make(slots, 16),
	}
}

// HasNoPeers reports whether there are no other nodes.
func (s *Store) HasNoPeers() bool {
	peers, _ := s.deps.Peers()
	return len(peers) == 0
}

// Sizes returns the sizes of this node's modules, by id.
func (s *Store) Sizes() (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, folder := range s.cfg.ReadOnlyFolders {
		earlier, _ := folder.Sizes() // see OpenLocal
		maps.Copy(sizes, earlier)
	}
	own, err := s.cfg.Folder.Sizes()
	maps.Copy(sizes, own)
	return sizes, err
}

// OpenLocal is Folder.Open for this node's copy of a module.
func (s *Store) OpenLocal(id string) (*os.File, int64, error) {
	file, size, err := s.cfg.Folder.Open(id)
	if err == nil {
		return file, size, nil
	}
	for _, folder := range s.cfg.ReadOnlyFolders {
		// Ignore errors: a read-only folder may belong to another user, and be unreadable.
		if file, size, err := folder.Open(id); err == nil {
			return file, size, nil
		}
	}
	return nil, 0, err
}

func (s *Store) hasLocal(id string) bool {
	file, _, err := s.OpenLocal(id)
	return err == nil && file.Close() == nil
}

// touchLocal is like hasLocal, but also resets the module's age, so that Prune keeps it for another PruneAge. Use it
// when a client is about to refer to the module.
func (s *Store) touchLocal(id string) bool {
	s.cfg.Folder.touch(id)
	return s.hasLocal(id)
}

// Put stores a module of the given size, or of unknown size if that is negative. It returns the
// size once a majority of the voters has synced the module.
// Errors: those of Folder.Put, disk_full, unavailable.
func (s *Store) Put(ctx context.Context, id string, size int64, module io.Reader) (int64, error) {
	size, err := s.putLocal(id, size, module)
	if err != nil {
		return 0, err
	}
	s.named.found(id, true)
	peers, voter := s.deps.Peers()
	lacking, failures := s.majority(ctx, peers, voter, true, func(ctx context.Context, p Peer) error {
		file, size, err := s.OpenLocal(id)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // only read
		return p.put(ctx, id, size, file)
	})
	if !lacking {
		return size, nil
	}
	code := model.CodeUnavailable
	if slices.ContainsFunc(failures, func(err error) bool { return model.CodeOf(err) == model.CodeDiskFull }) {
		code = model.CodeDiskFull
	}
	return 0, model.Errorf(code, "no majority of the nodes has stored the module: %s", list(failures))
}

// putLocal stores a module on this node. If an intact copy exists, it is kept, and the new content is only verified,
// which needs no disk space.
func (s *Store) putLocal(id string, size int64, module io.Reader) (int64, error) {
	if size > MaxSize {
		return 0, ErrTooLarge
	}
	if s.touchLocal(id) {
		return copyChecked(io.Discard, id, module)
	}
	return s.quota.put(id, size, module)
}

// MajorityHas reports whether a majority of the voters has a module. A node that does not answer counts as lacking it.
func (s *Store) MajorityHas(ctx context.Context, id string) bool {
	peers, voter := s.deps.Peers()
	lacking, _ := s.majority(ctx, peers, voter, s.touchLocal(id), func(ctx context.Context, p Peer) error { return p.has(ctx, id) })
	return !lacking
}

// errNoVoter is the error on a node that has not joined the control plane yet. Such a node cannot reach a majority, and
// cannot conclude that a module does not exist.
var errNoVoter = errors.New("this node knows no voter yet")

// majority runs call for all other voters in parallel; a successful call means that the voter has the module. It stops
// as soon as a majority of the voters has the module, or too many calls have failed for that; lacking is true in the
// second case. voter says whether this node is a voter, and here whether this node has the module. The calls to slower
// voters are canceled: those voters fetch the module once a document refers to it.
func (s *Store) majority(ctx context.Context, peers []Peer, voter, here bool, call func(context.Context, Peer) error) (lacking bool, failures []error) {
	peers = slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return !p.Voter })
	voters, holders := len(peers), 0
	if voter {
		voters++
		if here {
			holders++
		}
	}
	switch {
	case voters == 0:
		return true, []error{errNoVoter}
	case holders > voters/2:
		return false, nil
	case !s.copies.take(ctx, peerSyncTimeout): // a copy may hold its slot that long
		return true, []error{errors.New("this node is busy copying other modules")}
	}
	defer s.copies.give()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error)
	for _, p := range peers {
		go func() { results <- p.named(call(ctx, p)) }() // joined below
	}
	for waiting := len(peers) - 1; waiting >= 0; waiting-- {
		if err := <-results; err == nil {
			holders++
		} else if ctx.Err() == nil {
			failures = append(failures, err)
		}
		if holders > voters/2 || holders+waiting <= voters/2 {
			cancel()
		}
	}
	return holders <= voters/2, failures
}

// list puts errors on one line.
func list(errs []error) string {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	slices.Sort(texts)
	return strings.Join(texts, "; ")
}

// slots is a counting semaphore.
type slots chan struct{}

// take waits for a slot until the timeout passes or ctx is done, and reports whether it got one.
func (s slots) take(ctx context.Context, patience time.Duration) bool {
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case s <- struct{}{}:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

func (s slots) give() { <-s }
