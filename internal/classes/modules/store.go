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
	// Folder receives new modules. Earlier folders are only read.
	Folder  Folder
	Earlier []Folder
	// MaxBytes limits the modules in Folder.
	MaxBytes int64
	// BaseURL is where data grids download the modules of this control plane.
	BaseURL string
}

// Deps is what a Store needs from its node. The zero value suits a node that is alone.
type Deps struct {
	// Peers returns the other nodes, and whether this node counts towards a majority. It must not
	// block.
	Peers func() (others []Peer, voter bool)
	// Spare returns how many bytes of a directory's disk the node can do without.
	Spare  func(dir string) (int64, error)
	Logger *slog.Logger
}

// Store holds the modules of a node, and exchanges them with the other nodes. It is safe for
// concurrent use.
type Store struct {
	cfg     Config
	deps    Deps
	room    room
	named   namedSet
	fetches singleflight.Group
	// These limit the calls to other nodes, which share their port with Raft. Anybody may ask for
	// any id, so ids that no document names have slots of their own.
	copies, namedLookups, otherLookups, relays slots
}

// New returns a store. It does no I/O.
func New(cfg Config, deps Deps) *Store {
	if deps.Peers == nil {
		deps.Peers = func() ([]Peer, bool) { return nil, true }
	}
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	return &Store{
		cfg: cfg, deps: deps, room: room{folder: cfg.Folder, limit: cfg.MaxBytes, spare: deps.Spare},
		named:  namedSet{due: map[string]time.Time{}, needed: map[string]bool{}, absent: map[string]bool{}, changed: make(chan struct{}, 1)},
		copies: make(slots, 8), namedLookups: make(slots, 4), otherLookups: make(slots, 4), relays: make(slots, 16),
	}
}

// Alone reports whether there are no other nodes.
func (s *Store) Alone() bool {
	peers, _ := s.deps.Peers()
	return len(peers) == 0
}

// Sizes returns the sizes of this node's modules, by id.
func (s *Store) Sizes() (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, folder := range s.cfg.Earlier {
		earlier, _ := folder.Sizes() // see OpenHere
		maps.Copy(sizes, earlier)
	}
	own, err := s.cfg.Folder.Sizes()
	maps.Copy(sizes, own)
	return sizes, err
}

// OpenHere is Folder.Open for this node's copy of a module.
func (s *Store) OpenHere(id string) (*os.File, int64, error) {
	file, size, err := s.cfg.Folder.Open(id)
	if err == nil {
		return file, size, nil
	}
	for _, folder := range s.cfg.Earlier {
		// An earlier folder may belong to another user, so its errors mean nothing.
		if file, size, err := folder.Open(id); err == nil {
			return file, size, nil
		}
	}
	return nil, 0, err
}

func (s *Store) hasHere(id string) bool {
	file, _, err := s.OpenHere(id)
	return err == nil && file.Close() == nil
}

// keepHere is hasHere for a client that is about to name the module. Prune then spares it for another day.
func (s *Store) keepHere(id string) bool {
	s.cfg.Folder.touch(id)
	return s.hasHere(id)
}

// Put stores a module of the given size, or of unknown size if that is negative. It returns the
// size once a majority of the voters has synced the module.
// Errors: those of Folder.Put, disk_full, unavailable.
func (s *Store) Put(ctx context.Context, id string, size int64, module io.Reader) (int64, error) {
	size, err := s.putHere(id, size, module)
	if err != nil {
		return 0, err
	}
	s.named.found(id, true)
	peers, voter := s.deps.Peers()
	lacking, failures := s.majority(ctx, peers, voter, true, func(ctx context.Context, p Peer) error {
		file, size, err := s.OpenHere(id)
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

// putHere stores a module on this node. An intact copy stays, and needs no more room.
func (s *Store) putHere(id string, size int64, module io.Reader) (int64, error) {
	if size > MaxSize {
		return 0, ErrTooLarge
	}
	if s.keepHere(id) {
		return copyChecked(io.Discard, id, module)
	}
	return s.room.put(id, size, module)
}

// Stored reports whether a majority of the voters has a module. A silent node counts as lacking it.
func (s *Store) Stored(ctx context.Context, id string) bool {
	peers, voter := s.deps.Peers()
	lacking, _ := s.majority(ctx, peers, voter, s.keepHere(id), func(ctx context.Context, p Peer) error { return p.has(ctx, id) })
	return !lacking
}

// errNoVoter is why a node that has not joined a cluster yet finds no majority, and cannot say
// that a module does not exist.
var errNoVoter = errors.New("this node knows no voter yet")

// majority calls all other voters at once, until a majority has a module or no longer can. voter
// and here say whether this node votes and has the module. Slower voters are not waited for: they
// fetch the module when a document names it.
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
	case !s.copies.take(ctx, syncPatience): // a copy may hold its slot that long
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

// slots limits how many callers do something at once.
type slots chan struct{}

// take waits a while for a slot, and reports whether it got one.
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
