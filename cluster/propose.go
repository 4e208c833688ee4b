package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// entriesInFlight is the maximum number of log entries that the proposer has in flight.
const entriesInFlight = 64

// An entry costs about the same whatever its size. So while one entry is in flight, the next waits
// for more proposals to share it, but no longer than companyWait. Otherwise writes would wait for
// each other's round trips when the majority is far away.
const companyWait = 5 * time.Millisecond

// errBusy means that the write queue is full.
var errBusy = errors.New("too many writes are waiting")

// raftApplier is the one method of raft.Raft that the proposer needs.
type raftApplier interface {
	Apply(cmd []byte, timeout time.Duration) raft.ApplyFuture
}

// proposer packs encoded proposals into log entries on the leader.
//
// Two goroutines: one packs and hands to Raft, one waits for the entries in
// order and distributes their results.
type proposer struct {
	raft        raftApplier
	maxBytes    int
	maxCommands int
	timeout     time.Duration // for the library to accept an entry
	metrics     *nodeMetrics
	logger      *slog.Logger
	// down closes when the node has stopped itself. The entries that Raft holds then remain
	// undecided.
	down chan struct{}
	// tracer may be nil.
	tracer *tracing.Tracer

	// untilClosed derives a context that is also canceled when the node closes, for callers that
	// wait for queue space.
	untilClosed func(context.Context) (context.Context, context.CancelFunc)

	queue   chan *proposal
	bytes   *semaphore.Weighted // of everything queued or in flight
	flight  chan flight
	stopped chan struct{}
	pending atomic.Int64
	// company is how long an entry waits for more proposals. underway counts the entries that it
	// waits for, and room signals that the wait may be over.
	company  time.Duration
	underway atomic.Int64
	room     chan struct{}
	wg       sync.WaitGroup

	// gate is read-locked while a proposal is put into queue. Once stop has write-locked it, the
	// queue only shrinks.
	gate sync.RWMutex
	// held is read-locked while an entry is handed to Raft. flying counts the undecided entries.
	held   sync.RWMutex
	flying sync.WaitGroup
}

// proposal is one pending encoded command.
type proposal struct {
	data []byte
	// key of the document that it changes. "" means that it may touch anything, and gets its own
	// entry. Two changes of one document never share an entry, because a resource version is the
	// index of the entry.
	key string
	// done is called once. It must not block.
	done func(storage.Result, error)
}

// flight is one entry handed to Raft.
type flight struct {
	future raft.ApplyFuture
	pack   []*proposal
	// spans belong to the traced proposals in pack.
	spans []*tracing.Span
}

func newProposer(r raftApplier, cfg Config, m *nodeMetrics, logger *slog.Logger, down chan struct{}) *proposer {
	return &proposer{
		raft: r, maxBytes: cfg.MaxEntryBytes, maxCommands: cfg.MaxEntryCommands, timeout: cfg.IOTimeout,
		metrics: m, logger: logger, down: down, untilClosed: context.WithCancel,
		queue:   make(chan *proposal, cfg.WriteQueue),
		bytes:   semaphore.NewWeighted(cfg.WriteQueueBytes),
		flight:  make(chan flight, entriesInFlight),
		stopped: make(chan struct{}),
		company: companyWait,
		room:    make(chan struct{}, 1),
	}
}

func (p *proposer) start() {
	p.wg.Go(p.runPack)
	p.wg.Go(p.runCollect)
}

// stop refuses new proposals and fails the queued ones. It returns when those in flight are
// decided, or with ctx's error. Call it before shutting Raft down, because the library may forget
// pending futures on shutdown.
func (p *proposer) stop(ctx context.Context) error {
	close(p.stopped)
	p.awaitPutters()
	done := make(chan struct{})
	go func() { // ends with the goroutines that it waits for
		p.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for writes in flight: %w", ctx.Err())
	}
}

// awaitPutters waits for the callers that are still enqueuing, because they passed the check in put
// before stopped was closed.
func (p *proposer) awaitPutters() {
	p.gate.Lock()
	defer p.gate.Unlock()
}

func (p *proposer) waiting() int { return int(p.pending.Load()) }

// newProposal checks data, an encoded proposal from another node, and finds the key that it
// changes. An undecodable proposal must never get into the log, where it would stop every node.
func newProposal(data []byte, maxBytes int, done func(storage.Result, error)) (*proposal, error) {
	if len(data) > maxBytes {
		return nil, model.Errorf(model.CodeTooLarge, "the change has %d bytes, the limit is %d", len(data), maxBytes)
	}
	if _, err := fsm.DecodeProposal(data); err != nil {
		return nil, remoteErrorf(remoteInvalid, "undecodable proposal: %v", err)
	}
	return &proposal{data: data, key: fsm.PeekKey(data), done: done}, nil
}

// propose queues pr. An error means that pr was not accepted and done will not be called. If the
// queue is full and wait is set, it waits until ctx is done; without wait it fails with errBusy at
// once.
func (p *proposer) propose(ctx context.Context, pr *proposal, wait bool) error {
	size := int64(len(pr.data))
	if !p.bytes.TryAcquire(size) {
		if !wait {
			p.metrics.rejectedBusy.Inc()
			return notProposed(errBusy)
		}
		bounded, cancel := p.untilClosed(ctx)
		err := p.bytes.Acquire(bounded, size)
		cancel()
		if err != nil {
			return notProposed(fmt.Errorf("%w: %w", errBusy, err))
		}
	}
	done := pr.done
	pr.done = func(r storage.Result, err error) {
		p.bytes.Release(size)
		p.pending.Add(-1)
		done(r, err)
	}
	// gofail: var proposeBeforeQueue struct{}
	p.pending.Add(1)
	if err := p.put(ctx, pr, wait); err != nil {
		p.bytes.Release(size)
		p.pending.Add(-1)
		return err
	}
	p.metrics.proposals.Inc()
	return nil
}

func (p *proposer) put(ctx context.Context, pr *proposal, wait bool) error {
	p.gate.RLock()
	defer p.gate.RUnlock()
	select {
	case <-p.stopped:
		return notProposed(ErrClosed)
	default:
	}
	select {
	case p.queue <- pr:
		if len(p.queue) >= p.maxCommands {
			p.makeRoom()
		}
		return nil
	default:
	}
	if !wait {
		p.metrics.rejectedBusy.Inc()
		return notProposed(errBusy)
	}
	ctx, cancel := p.untilClosed(ctx)
	defer cancel()
	select {
	case p.queue <- pr:
		return nil
	case <-p.stopped:
		return notProposed(ErrClosed)
	case <-ctx.Done():
		return notProposed(fmt.Errorf("%w: %w", errBusy, ctx.Err()))
	}
}

// runPack packs the queued proposals into entries, in order.
func (p *proposer) runPack() {
	defer close(p.flight)
	var next *proposal
	for {
		if next == nil {
			select {
			case next = <-p.queue:
			case <-p.stopped:
				p.drain(nil)
				return
			}
		}
		select {
		case <-p.stopped:
			p.drain(next)
			return
		default:
		}
		if next.key != "" {
			p.awaitCompany()
		}
		var pack []*proposal
		pack, next = p.pack(next)
		p.hand(pack)
	}
}

// awaitCompany returns when the next entry may be sent.
func (p *proposer) awaitCompany() {
	if p.mayGo() {
		return
	}
	timer := time.NewTimer(p.company)
	defer timer.Stop()
	for !p.mayGo() {
		select {
		case <-p.room:
		case <-timer.C:
			return
		case <-p.stopped:
			return
		}
	}
}

// mayGo reports whether there is nothing to wait for: no entry is in flight, or enough proposals
// are queued to fill another.
func (p *proposer) mayGo() bool {
	return p.underway.Load() == 0 || len(p.queue) >= p.maxCommands
}

func (p *proposer) makeRoom() {
	wait.Wake(p.room)
}

// pack collects proposals that can share an entry, beginning with first, until the queue is empty,
// the entry is full, or a proposal does not fit. That proposal is returned to start the next entry,
// which preserves the order.
func (p *proposer) pack(first *proposal) (pack []*proposal, next *proposal) {
	pack = append(make([]*proposal, 0, 8), first)
	if first.key == "" {
		return pack, nil
	}
	size := len(first.data)
	var keys map[string]struct{}
	for len(pack) < p.maxCommands {
		select {
		case next = <-p.queue:
		default:
			return pack, nil
		}
		if keys == nil {
			keys = map[string]struct{}{first.key: {}}
		}
		_, taken := keys[next.key]
		if next.key == "" || taken || size+len(next.data) > p.maxBytes {
			return pack, next
		}
		keys[next.key] = struct{}{}
		size += len(next.data)
		pack = append(pack, next)
	}
	return pack, nil
}

func (p *proposer) hand(pack []*proposal) {
	encoded := make([][]byte, len(pack))
	for i, pr := range pack {
		encoded[i] = pr.data
	}
	data := fsm.PackEntry(encoded)
	p.metrics.entryCommands.Update(float64(len(pack)))
	p.metrics.entryBytes.Update(float64(len(data)))
	p.held.RLock()
	defer p.held.RUnlock()
	p.flying.Add(1)
	p.underway.Add(1)
	var spans []*tracing.Span
	if p.tracer != nil {
		spans = p.commitSpans(pack)
	}
	// gofail: var proposeBeforeLog struct{}
	p.flight <- flight{p.raft.Apply(data, p.timeout), pack, spans}
}

// hold blocks new entries until release is called. It returns when all entries in flight are
// decided.
func (p *proposer) hold(ctx context.Context) (release func(), err error) {
	held := make(chan struct{})
	var once sync.Once
	release = func() { once.Do(p.held.Unlock) }
	go func() { // ends with the entries that it waits for
		p.held.Lock()
		p.flying.Wait()
		close(held)
	}()
	select {
	case <-held:
		return release, nil
	case <-ctx.Done():
		go func() {
			<-held
			release()
		}()
		return nil, ctx.Err()
	}
}

// drain fails everything that was not handed to Raft.
func (p *proposer) drain(next *proposal) {
	p.awaitPutters()
	err := notProposed(ErrClosed)
	if next != nil {
		next.done(storage.Result{}, err)
	}
	for {
		select {
		case pr := <-p.queue:
			pr.done(storage.Result{}, err)
		default:
			return
		}
	}
}

// runCollect distributes results by position.
func (p *proposer) runCollect() {
	for f := range p.flight {
		results, err := p.await(f)
		endCommits(f.spans, results, err)
		// gofail: var proposeBeforeAnswers struct{}
		p.flying.Done()
		for i, pr := range f.pack {
			if err != nil {
				pr.done(storage.Result{}, err)
				continue
			}
			pr.done(results[i], nil)
		}
		p.underway.Add(-1)
		p.makeRoom()
	}
}

func (p *proposer) await(f flight) ([]storage.Result, error) {
	if err := await(f.future, p.down); err != nil {
		return nil, classify(err)
	}
	switch response := f.future.Response().(type) {
	case []storage.Result:
		if len(response) == len(f.pack) {
			return response, nil
		}
		return nil, maybeProposed(fmt.Errorf("%d results for %d commands", len(response), len(f.pack)))
	case error:
		return nil, maybeProposed(response)
	default:
		return nil, maybeProposed(fmt.Errorf("unexpected response %T", response))
	}
}
