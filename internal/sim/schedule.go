package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// FaultStep is one step of a fault schedule: Faults apply for the duration For. If For is 0, they last forever.
type FaultStep struct {
	For    Duration `json:"for,omitempty"`
	Faults Faults   `json:"faults"`
}

func validateSteps(steps []FaultStep) error {
	var errs []error
	for i, step := range steps {
		if step.For < 0 {
			errs = append(errs, fmt.Errorf("[%d]: for must not be negative", i))
		}
		if err := step.Faults.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("[%d]: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

// faultBox holds the current faults, which may follow a schedule, and wakes goroutines that wait
// for a change.
type faultBox struct {
	now func() time.Time

	// mu guards what follows.
	mu    sync.Mutex
	steps []FaultStep // never empty
	began time.Time
	// version counts how often the faults were set. The channel changed is closed, and replaced, each time they are
	// set.
	version uint64
	changed chan struct{}
	// Running servers open and close their ports as Faults.Refuse requires. followers is the number of those servers,
	// and played is the latest version of the faults that they have applied. The channel followed is closed, and
	// replaced, whenever followers or played changes.
	played    uint64
	followers int
	followed  chan struct{}
}

func newFaultBox(now func() time.Time, f Faults) *faultBox {
	return &faultBox{now: now, steps: []FaultStep{{Faults: f}}, began: now(), changed: make(chan struct{}), followed: make(chan struct{})}
}

func (b *faultBox) set(steps ...FaultStep) (version uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.steps, b.began = slices.Clone(steps), b.now()
	b.version++
	close(b.changed)
	b.changed = make(chan struct{})
	return b.version
}

func (b *faultBox) get() Faults {
	b.mu.Lock()
	defer b.mu.Unlock()
	f, _ := b.at(b.now())
	return f
}

// moment holds the faults at one moment and the means to wait for a change.
type moment struct {
	Faults
	version uint64
	changed <-chan struct{}
	// left is how much longer the schedule keeps these faults; 0 means forever.
	left time.Duration
}

func (b *faultBox) watch() moment {
	b.mu.Lock()
	defer b.mu.Unlock()
	f, left := b.at(b.now())
	return moment{Faults: f, version: b.version, changed: b.changed, left: left}
}

// at returns the faults of the step that is active at now, and its remaining time. The caller holds
// mu.
func (b *faultBox) at(now time.Time) (f Faults, left time.Duration) {
	var round time.Duration
	repeats := true
	for _, step := range b.steps {
		round += time.Duration(step.For)
		repeats = repeats && step.For > 0
	}
	into := now.Sub(b.began)
	if repeats {
		into %= round
	}
	for _, step := range b.steps {
		if step.For == 0 || into < time.Duration(step.For) {
			return step.Faults, max(0, time.Duration(step.For)-into)
		}
		into -= time.Duration(step.For)
	}
	return b.steps[len(b.steps)-1].Faults, 0
}

// wait blocks until the faults may have changed since m was read, or until ctx is done.
func (m moment) wait(ctx context.Context) error {
	_ = m.waitOr(ctx, nil) // Nothing can fail.
	return ctx.Err()
}

// waitOr is like wait, but also returns an error received from failed. It returns nil when ctx is
// done.
func (m moment) waitOr(ctx context.Context, failed <-chan error) error {
	var due <-chan time.Time
	if m.left > 0 {
		timer := time.NewTimer(m.left)
		defer timer.Stop()
		due = timer.C
	}
	select {
	case err := <-failed:
		return err
	case <-m.changed:
	case <-due:
	case <-ctx.Done():
	}
	return nil
}

// hang blocks as long as the faults make the call hang. It fails if ctx is done or connections are
// cut.
func (b *faultBox) hang(ctx context.Context, call string, hangs func(Faults) bool) error {
	for {
		m := b.watch()
		if m.Refuse {
			return errCut
		}
		if !m.concern(call) || !hangs(m.Faults) {
			return ctx.Err()
		}
		if err := m.wait(ctx); err != nil {
			return err
		}
	}
}

// follow adds change to the number of running servers that open and close their ports as the faults require.
func (b *faultBox) follow(change int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.followers += change
	b.tell()
}

// playedAs records that the ports are now open or closed as the given version of the faults requires.
func (b *faultBox) playedAs(version uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.played = version
	b.tell()
}

func (b *faultBox) tell() {
	close(b.followed)
	b.followed = make(chan struct{})
}

// await waits until the ports are open or closed as the given version of the faults requires. It returns at once if no
// server runs.
func (b *faultBox) await(version uint64) {
	for {
		b.mu.Lock()
		done, followed := b.followers == 0 || b.played >= version, b.followed
		b.mu.Unlock()
		if done {
			return
		}
		<-followed
	}
}

// SetFaults replaces the faults and any schedule, also for calls that are hanging. When it returns,
// the ports are open or closed as the faults require. It panics on invalid faults; the HTTP handler
// validates its input first.
func (s *Sim) SetFaults(f Faults) { s.SetSchedule(FaultStep{Faults: f}) }

// SetSchedule makes the faults follow steps, starting now. The schedule repeats unless the last
// step lasts forever. No steps means no faults. Like SetFaults, it panics on invalid faults.
func (s *Sim) SetSchedule(steps ...FaultStep) {
	if err := validateSteps(steps); err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
	s.faults.await(s.setSteps(steps))
}

// setSteps replaces the fault schedule. It does not wait until the ports are opened or closed, because its caller may
// be serving an HTTP request on a port that has to close.
func (s *Sim) setSteps(steps []FaultStep) (version uint64) {
	if len(steps) == 0 {
		steps = []FaultStep{{}}
	}
	if s.platform != nil {
		s.cfg.Platform.RunDueEvents() // events that are due happen under the previous faults
	}
	return s.faults.set(steps...)
}

// Faults returns the current faults.
func (s *Sim) Faults() Faults { return s.faults.get() }
