package platform

import (
	"cmp"
	"container/heap"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// Config describes a platform. The zero value matches measurements of the real platform.
type Config struct {
	// SecondLength is the real duration of one second of simulated time (platform time); default time.Second. All
	// delays are in platform time, so tests only need to shorten this.
	SecondLength time.Duration
	Delays       Delays
	// DisableCRMStateMachine simulates CRMs that run without the feature flag OPRC_CRM_FEATURES_FSM. They apply the
	// Kubernetes Deployments of each class over and over, and the status of a class never gets past Progressing.
	DisableCRMStateMachine bool
	// ApplyTwice makes the CRMs apply the Kubernetes Deployments of a new class twice. Each apply lists the class's
	// routes (from method names to functions) in random order in the data grid's environment, and another order causes
	// a second pod. So about half of the classes with two or more routes start with two data grids.
	ApplyTwice bool
	// Seed is the seed for random choices: the order of a class's routes, and which copy of an object wins when two
	// replicating data grids disagree.
	Seed uint64
	// Now is the clock; default time.Now.
	Now func() time.Time
}

// Delays says how long things take, in platform time. For a field that is 0, the value measured on the real platform
// applies.
type Delays struct {
	// FirstReconcile is the delay until a CRM reconciles a changed ClassRuntime; default 200ms. Requeue is the CRM's
	// reconcile interval while work is in progress; default 5s.
	FirstReconcile, Requeue time.Duration
	// ContainerStart is the time until the container of a new pod runs; default 1.5s.
	ContainerStart time.Duration
	// GracePeriod is a pod's termination grace period, unless the pod or its deletion sets another; default 30s. Data
	// grids ignore the request to stop, and so run until it ends.
	GracePeriod time.Duration
	// Endpoints is the delay until the callers of a function learn that its pods have changed;
	// default 500ms.
	Endpoints time.Duration
	// Replication is the interval at which a data grid copies new writes to the others; default 5s.
	Replication time.Duration
	// Compile is how long each shard takes to compile a module; default 5s. A debug build of the
	// data grid takes 40 to 125s.
	Compile time.Duration
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	d := c.Delays
	if min(c.SecondLength, d.FirstReconcile, d.Requeue, d.ContainerStart, d.GracePeriod, d.Endpoints, d.Replication, d.Compile) < 0 {
		return errors.New("the length of a second and delays must not be negative")
	}
	return nil
}

func (c Config) withDefaults() Config {
	c.SecondLength = cmp.Or(c.SecondLength, time.Second)
	if c.Now == nil {
		c.Now = time.Now
	}
	d := &c.Delays
	for _, delay := range []struct {
		value    *time.Duration
		measured time.Duration
	}{
		{&d.FirstReconcile, 200 * time.Millisecond}, {&d.Requeue, 5 * time.Second}, {&d.ContainerStart, 1500 * time.Millisecond},
		{&d.GracePeriod, 30 * time.Second}, {&d.Endpoints, 500 * time.Millisecond}, {&d.Replication, 5 * time.Second},
		{&d.Compile, 5 * time.Second},
	} {
		if *delay.value == 0 {
			*delay.value = delay.measured
		}
	}
	return c
}

// Platform is the state that clusters share: the data grids of one collection find each other
// across all clusters. All methods are safe for concurrent use.
type Platform struct {
	cfg Config

	// mu guards the following fields and all state of the clusters.
	mu sync.Mutex
	// time is how far the simulation has advanced, and now is the time that it is advancing to.
	time, now time.Time
	due       queue
	// scheduled counts the events scheduled so far. It orders events that are due at the same time.
	scheduled uint64
	// number is a counter that grows with each change. It provides the resourceVersions of Kubernetes objects, and the
	// sequence numbers of writes to data grids.
	number   uint64
	rng      *rand.Rand
	clusters map[string]*Cluster
	// grids maps the name of each collection to the parts of it that the running data grids hold, the oldest data grid
	// first.
	grids map[string][]*gridCollection
	// members holds every data grid that has ever joined a collection with the shard type raft. Such a member can't
	// rejoin.
	members map[member]bool
	lost    map[string]Losses
	ended   []EndedGrid
	// objects and bytes are the number and the size of the objects that the running data grids hold.
	objects, bytes int
	// alarm is the timer for the next scheduled event. It runs only while watchers, the number of open watches, is
	// above 0.
	alarm    *time.Timer
	watchers int
}

// New returns a platform. It panics if cfg is invalid.
func New(cfg Config) *Platform {
	if err := cfg.Validate(); err != nil {
		panic("platform: " + err.Error())
	}
	cfg = cfg.withDefaults()
	return &Platform{
		cfg: cfg, time: cfg.Now(), rng: rand.New(rand.NewPCG(cfg.Seed, 0x6669656c64)),
		clusters: map[string]*Cluster{}, grids: map[string][]*gridCollection{}, members: map[member]bool{}, lost: map[string]Losses{},
	}
}

// enter takes the lock and runs all events that are due. The caller unlocks.
func (p *Platform) enter() {
	p.mu.Lock()
	p.now = p.cfg.Now()
	for len(p.due) > 0 && !p.due[0].at.After(p.now) {
		next := heap.Pop(&p.due).(event)
		p.time = next.at
		next.do()
	}
	if p.now.After(p.time) {
		p.time = p.now
	}
	p.setAlarm()
}

// RunDueEvents runs all events that are due.
func (p *Platform) RunDueEvents() {
	p.enter()
	p.mu.Unlock()
}

// real converts a duration from platform time to clock time.
func (p *Platform) real(d time.Duration) time.Duration {
	return time.Duration(float64(d) / float64(time.Second) * float64(p.cfg.SecondLength))
}

// in schedules do after a delay in platform time.
func (p *Platform) in(d time.Duration, do func()) { p.at(p.time.Add(p.real(d)), do) }

func (p *Platform) at(at time.Time, do func()) {
	p.scheduled++
	heap.Push(&p.due, event{at: at, number: p.scheduled, do: do})
	p.setAlarm()
}

// maxRepeats limits how many missed runs of a recurring event are made up after a long idle time.
const maxRepeats = 100

// again returns the next time for an event that recurs at this interval.
func (p *Platform) again(interval time.Duration) time.Time {
	every := max(p.real(interval), time.Microsecond)
	next := p.time.Add(every)
	if earliest := p.now.Add(-maxRepeats * every); next.Before(earliest) {
		return earliest
	}
	return next
}

// event is a scheduled action.
type event struct {
	at     time.Time
	number uint64
	do     func()
}

// queue is a heap of events, ordered by time and then by creation.
type queue []event

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q queue) Less(i, j int) bool {
	if !q[i].at.Equal(q[j].at) {
		return q[i].at.Before(q[j].at)
	}
	return q[i].number < q[j].number
}
func (q *queue) Push(x any) { *q = append(*q, x.(event)) }
func (q *queue) Pop() any {
	last := len(*q) - 1
	x := (*q)[last]
	(*q)[last] = event{}
	*q = (*q)[:last]
	return x
}
