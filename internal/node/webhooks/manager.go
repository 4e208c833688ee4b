package webhooks

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// saveInterval is the interval at which changed positions are replicated. A webhook's position is the sequence
	// number of the newest event that it no longer needs.
	saveInterval = 10 * time.Second
	saveTimeout  = 10 * time.Second
	// eventCheckInterval is the minimum time between checks for new events.
	eventCheckInterval = 100 * time.Millisecond
	// readRetry is the pause after a failed read of the store.
	readRetry = time.Second
	// LateEventThreshold is how long an event may remain undelivered before Warnings reports the webhook.
	LateEventThreshold = 15 * time.Minute
)

// Store is the subset of storage.Store that is needed to read events and to record how far they were sent.
type Store interface {
	storage.WatchingStore
	Status() storage.Status
}

// Deps holds the dependencies of a Manager. Now and Pause may be nil.
type Deps struct {
	Store   Store
	Logger  *slog.Logger
	Metrics *metrics.Set
	// UserAgent is the User-Agent header of the requests to receivers.
	UserAgent string
	// Now is the clock, and Pause waits on that clock. Pause returns false if ctx ends first.
	Now   func() time.Time
	Pause func(ctx context.Context, d time.Duration) bool
}

// Manager sends events while its node is the leader. It is safe for concurrent use.
type Manager struct {
	deps     Deps
	clock    timing
	settings atomic.Pointer[settings]
	// sending holds the stream of each webhook, by name, or nil if this node is not sending events as the leader.
	sending atomic.Pointer[map[string]*stream]
	// testing is held while Test sends a test event.
	testing sync.Mutex
}

// settings are the settings currently in effect.
type settings struct {
	webhooks map[string]config.Webhook
	// replaced is closed when new settings replace these.
	replaced chan struct{}
}

// New creates a manager. It does no I/O.
func New(webhooks map[string]config.Webhook, deps Deps) *Manager {
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if deps.Pause == nil {
		deps.Pause = wait.For
	}
	m := &Manager{deps: deps, clock: timing{deps.Now, deps.Pause}}
	m.Reconfigure(webhooks)
	return m
}

// Reconfigure replaces the configured webhooks. A webhook that keeps its name keeps its position in the stored events.
func (m *Manager) Reconfigure(webhooks map[string]config.Webhook) {
	before := m.settings.Load()
	if before != nil && reflect.DeepEqual(before.webhooks, webhooks) {
		return
	}
	for name := range webhooks {
		m.registerWaitingGauge(name)
	}
	m.settings.Store(&settings{webhooks, make(chan struct{})})
	if before != nil {
		close(before.replaced)
	}
}

// Lead sends events as the leader of term until ctx ends.
func (m *Manager) Lead(ctx context.Context, term uint64) {
	positions := map[string]uint64{}
	for ctx.Err() == nil {
		now := m.settings.Load()
		if len(now.webhooks) == 0 {
			wait.On(ctx, now.replaced)
			continue
		}
		r := run{Manager: m, term: term, saved: map[string]uint64{}}
		if err := r.begin(ctx, now.webhooks, positions); err != nil {
			m.deps.Logger.Warn("events are not sent yet", "err", err)
			m.clock.pause(ctx, readRetry)
			continue
		}
		r.send(ctx, now.replaced)
		for name, s := range r.streams {
			positions[name] = s.at()
		}
	}
}

// run is the state of sending events during one period in which the leader and the settings do not change.
type run struct {
	*Manager
	term    uint64
	streams map[string]*stream
	// saved holds the position of each webhook in the stored events, as far as it is known to be replicated.
	saved map[string]uint64
}

// begin creates the streams. positions holds the positions that webhooks have reached under this
// leader. Other webhooks continue where the previous leader stopped, and new ones start with the
// next event.
func (r *run) begin(ctx context.Context, webhooks map[string]config.Webhook, positions map[string]uint64) error {
	var newest uint64
	_, err := r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) (err error) {
		if r.saved, err = storage.EventsSent(reader); err == nil {
			newest, err = storage.NewestEvent(reader)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read how far events were sent: %w", err)
	}
	streams := make(map[string]*stream, len(webhooks))
	for name, settings := range webhooks {
		sender, err := newSender(name, settings, r.clock, r.deps.UserAgent, r.deps.Logger)
		if err != nil {
			return fmt.Errorf("webhook %s: %w", name, err)
		}
		s := &stream{
			name: name, settings: settings, store: r.deps.Store, logger: r.deps.Logger, clock: r.clock, sender: sender,
			counters: newCounters(r.deps.Metrics, name), wake: make(chan struct{}, 1), known: make(chan struct{}),
			status: model.WebhookStatus{Name: name, Target: target(settings)}, position: newest,
		}
		if at, replicated := r.saved[name]; replicated {
			s.position = at
			close(s.known)
		}
		if at, before := positions[name]; before {
			s.position = at
		}
		streams[name] = s
	}
	r.streams = streams
	return nil
}

// send returns when ctx ends or the settings are replaced, after all its goroutines have stopped.
func (r *run) send(ctx context.Context, replaced <-chan struct{}) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r.sending.Store(&r.streams)
	defer r.sending.Store(nil)
	var parts sync.WaitGroup
	defer parts.Wait()
	parts.Go(func() { r.follow(ctx) })
	parts.Go(func() { r.save(ctx) })
	for _, s := range r.streams {
		parts.Go(func() { s.run(ctx) })
	}
	select {
	case <-replaced:
		stop()
	case <-ctx.Done():
	}
}

// follow wakes the streams when there are new events.
func (r *run) follow(ctx context.Context) {
	for ctx.Err() == nil {
		if err := r.followOnce(ctx); err != nil && ctx.Err() == nil {
			if _, ok := errors.AsType[*storage.CompactedError](err); !ok { // that error means the watcher fell behind; it starts over
				r.clock.pause(ctx, readRetry)
			}
		}
	}
}

func (r *run) followOnce(ctx context.Context) error {
	watcher, err := r.deps.Store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindEvent}})
	if err != nil {
		return err
	}
	defer watcher.Close()
	for {
		for _, s := range r.streams {
			wait.Wake(s.wake)
		}
		// Every write to the store wakes a waiting watcher, so pause here to keep the cost for writers low.
		r.clock.pause(ctx, eventCheckInterval)
		if _, _, err := watcher.Next(ctx); err != nil {
			return err
		}
	}
}

// save periodically replicates the webhooks' positions, if they have changed, until ctx ends.
func (r *run) save(ctx context.Context) {
	for told := ""; ; {
		if err := r.saveOnce(ctx); err != nil && ctx.Err() == nil && err.Error() != told {
			told = err.Error()
			r.deps.Logger.Warn("cannot record how far events were sent; it will be tried again", "err", err)
		}
		if !r.clock.pause(ctx, saveInterval) {
			return
		}
	}
}

func (r *run) saveOnce(ctx context.Context) error {
	now := make(map[string]uint64, len(r.streams))
	changed := false
	command := storage.RecordSent{}
	for _, name := range slices.Sorted(maps.Keys(r.streams)) {
		now[name] = r.streams[name].at()
		command.Webhooks = append(command.Webhooks, storage.Sent{Webhook: name, Sequence: now[name]})
		saved, known := r.saved[name]
		changed = changed || !known || saved != now[name]
	}
	if !changed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	if _, err := r.deps.Store.Apply(ctx, storage.Request{Command: command, LeaderTerm: r.term}); err != nil {
		for name, s := range r.streams {
			if _, known := r.saved[name]; !known {
				s.setBlockedReason("nothing is sent yet: " + err.Error())
			}
		}
		return err
	}
	for name, s := range r.streams {
		if _, known := r.saved[name]; !known {
			s.setBlockedReason("")
			close(s.known)
		}
	}
	r.saved = now
	return nil
}

func (m *Manager) streams() map[string]*stream {
	if streams := m.sending.Load(); streams != nil {
		return *streams
	}
	return nil
}

// List returns the status of the webhooks, sorted by name. Nodes other than the leader know only
// the names.
func (m *Manager) List() []model.WebhookStatus {
	webhooks, streams := m.settings.Load().webhooks, m.streams()
	list := make([]model.WebhookStatus, 0, len(webhooks))
	for _, name := range slices.Sorted(maps.Keys(webhooks)) {
		status := model.WebhookStatus{Name: name, Target: target(webhooks[name])}
		if s := streams[name]; s != nil {
			status = s.describe()
		}
		list = append(list, status)
	}
	return list
}

// Warnings returns the webhook problems that an operator should know about.
func (m *Manager) Warnings() []string {
	var all []string
	streams := m.streams()
	for _, name := range slices.Sorted(maps.Keys(streams)) {
		if late := streams[name].waiting(); late > LateEventThreshold {
			why := streams[name].describe().Error
			why = cmp.Or(why, "the receiver is slow")
			all = append(all, fmt.Sprintf("webhook %s: an event has been waiting for %v: %s", name, late.Round(time.Minute), why))
		}
	}
	return all
}

// Test sends a test event, bypassing the waiting events, and returns the result.
func (m *Manager) Test(ctx context.Context, name string) (model.WebhookTest, error) {
	settings, known := m.settings.Load().webhooks[name]
	if !known {
		return model.WebhookTest{}, model.Errorf(model.CodeNotFound, "the leader's settings have no webhook %q", name)
	}
	if !m.testing.TryLock() {
		return model.WebhookTest{}, model.Errorf(model.CodeUnavailable, "another test is in progress; try again")
	}
	defer m.testing.Unlock()
	sender, err := newSender(name, settings, m.clock, m.deps.UserAgent, m.deps.Logger)
	if err != nil {
		return model.WebhookTest{}, err
	}
	defer sender.close()
	begun := m.clock.now()
	message, err := newTest(m.deps.Store.Status().ClusterID, rand.Text(), begun)
	if err != nil {
		return model.WebhookTest{}, err
	}
	result := model.WebhookTest{Name: name, Target: target(settings), Delivered: true}
	if failure := sender.post(ctx, message); failure != nil {
		result.Delivered, result.Error = false, failure.Error()
	}
	result.DurationMS = m.clock.now().Sub(begun).Milliseconds()
	return result, nil
}
