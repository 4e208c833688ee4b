package modules

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// A lookup asks the other nodes for a module, and holds a slot of a semaphore meanwhile. failedLookupDelay is how
	// much longer a failed lookup keeps its slot. Together with the number of slots, the delay limits how often
	// requests for unknown module ids reach the other nodes.
	failedLookupDelay = 100 * time.Millisecond
	// sharedSlotTimeout is how long a request waits for a slot of the semaphores otherLookups and relays. It is short
	// because any client can fill these semaphores with requests.
	sharedSlotTimeout = 250 * time.Millisecond
)

var errBusy = model.Errorf(model.CodeUnavailable, "this node is busy asking other nodes for modules; try again")

// notKeptError means that another node has a module, and this node could not store it.
type notKeptError struct{ error }

func (e notKeptError) Unwrap() error { return e.error }

// Open returns a module and its size. If this node lacks the module, Open fetches it from another node, which needs no
// quorum. Errors: ErrMissing if no node has it, unavailable if a node that may have it did not answer.
func (s *Store) Open(ctx context.Context, id string) (io.ReadCloser, int64, error) {
	file, size, err := s.OpenLocal(id)
	if err == nil {
		return file, size, nil
	}
	s.named.check(id)
	if err = s.fetch(ctx, id, err); errors.As(err, new(notKeptError)) {
		return s.relay(ctx, id)
	}
	if err == nil {
		file, size, err = s.OpenLocal(id)
	}
	if err != nil {
		return nil, 0, err
	}
	return file, size, nil
}

// CheckAvailable checks that some node can supply the module behind each URL, and returns an error for the first module
// that no node can supply. It skips URLs that do not point to this control plane. A data grid that was started with an
// unavailable module would not respond.
func (s *Store) CheckAvailable(ctx context.Context, urls []string) error {
	for _, url := range slices.Compact(slices.Sorted(slices.Values(urls))) {
		id, own := IDUnderBaseURL(s.cfg.BaseURL, url)
		if !own {
			continue
		}
		module, _, err := s.Open(ctx, id)
		switch {
		case err == nil:
			_ = module.Close() // nothing was read
		case errors.Is(err, ErrMissing):
			return model.Errorf(model.CodeConflict, "no node has module %s; apply a file that names it by its path", id)
		default:
			return model.Errorf(model.CodeUnavailable, "no node that answers has module %s; bring the other nodes back, or apply a file that names it by its path", id)
		}
	}
	return nil
}

// fetch copies a module from another node. lack is the error that OpenLocal returned for it. Concurrent callers that
// want the same module share one transfer.
func (s *Store) fetch(ctx context.Context, id string, lack error) error {
	if peers, voter := s.deps.Peers(); len(peers) == 0 && voter {
		return lack
	}
	_, err, _ := s.fetches.Do(id, func() (any, error) {
		lookups, wait := s.otherLookups, sharedSlotTimeout
		if s.named.has(id) {
			lookups, wait = s.namedLookups, peerIdleTimeout
		}
		if !lookups.take(ctx, wait) {
			return nil, errBusy
		}
		err := s.ask(ctx, id, func(module io.ReadCloser, size int64) error {
			defer module.Close()
			source := &watchedReader{Reader: module}
			_, err := s.putLocal(id, size, source)
			if err != nil && source.err == nil && !errors.As(err, new(*MismatchError)) {
				return notKeptError{err}
			}
			return err
		})
		if err != nil {
			time.AfterFunc(failedLookupDelay, lookups.give)
			return nil, err
		}
		lookups.give()
		if errors.Is(lack, ErrDamaged) {
			s.deps.Logger.Warn("a damaged module was replaced with the copy of another node", "module", id)
		}
		return nil, nil
	})
	return err
}

// watchedReader records the error of its reader, so that a failure of the sending node can be distinguished from a
// failure of the local disk.
type watchedReader struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}

// relay streams another node's copy of a module without storing it, so that a full disk on this node does not keep a
// unit from starting.
func (s *Store) relay(ctx context.Context, id string) (module io.ReadCloser, size int64, err error) {
	if !s.relays.take(ctx, sharedSlotTimeout) {
		return nil, 0, errBusy
	}
	err = s.ask(ctx, id, func(found io.ReadCloser, n int64) error {
		module, size = closing{found, sync.OnceFunc(s.relays.give)}, n
		return nil
	})
	if err != nil {
		s.relays.give()
	}
	return module, size, err
}

// closing is a stream that calls a function when it is closed.
type closing struct {
	io.ReadCloser
	after func()
}

// Close implements io.Closer.
func (c closing) Close() error {
	defer c.after()
	return c.ReadCloser.Close()
}

// ask requests a module from all other nodes in parallel. It calls the function use with each copy, in the order in
// which the nodes answer, until a call succeeds or returns a notKeptError. use must close the copy.
func (s *Store) ask(ctx context.Context, id string, use func(module io.ReadCloser, size int64) error) error {
	type result struct {
		peer   int
		module io.ReadCloser
		size   int64
		err    error
	}
	peers, voter := s.deps.Peers()
	results, cancels := make(chan result), make([]func(), len(peers))
	for i, p := range peers {
		ctx, cancel := context.WithCancel(ctx)
		cancels[i] = cancel
		go func() { // joined below
			module, size, err := p.open(ctx, id)
			results <- result{i, module, size, err}
		}()
	}
	var silent []error
	if !voter && !slices.ContainsFunc(peers, func(p Peer) bool { return p.Voter }) {
		silent = append(silent, errNoVoter)
	}
	outcome, settled := ErrMissing, false
	for range peers {
		r := <-results
		switch {
		case r.err != nil:
			cancels[r.peer]()
		case settled:
			r.module.Close()
		default:
			r.err = use(closing{r.module, cancels[r.peer]}, r.size)
			if settled = r.err == nil || errors.As(r.err, new(notKeptError)); settled {
				outcome = r.err
				for i, cancel := range cancels {
					if i != r.peer {
						cancel()
					}
				}
			}
		}
		if r.err != nil && !errors.Is(r.err, ErrMissing) {
			silent = append(silent, peers[r.peer].named(r.err))
		}
	}
	if settled || len(silent) == 0 {
		return outcome
	}
	// Any client may see this message, so it must not name a node or an address.
	return &model.Error{
		Code: model.CodeUnavailable, Err: errors.New(list(silent)),
		Message: "this node lacks the module, and a node that may have it did not answer; try again",
	}
}
