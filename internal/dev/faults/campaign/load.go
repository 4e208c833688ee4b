//go:build linux

package campaign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// The number of clients of each kind.
const (
	registerClients   = 6
	writerClients     = 6
	deploymentClients = 3
)

// load holds the test clients that send requests to the control plane, and what they know about its state.
type load struct {
	cluster *cluster
	// open is read-locked by each client for the length of an operation. verify write-locks it to pause the clients.
	open sync.RWMutex
	stop context.CancelFunc

	registers   *registers
	writers     []*writer
	deployments []*deployer
	watchers    []*watcher
	waiter      *waiter
	health      healthChecker
	// restorer is the client that backs up and restores objects. It is nil if the control plane has no sites.
	restorer *restorer
	// operations counts the operations that ended with a known outcome.
	operations atomic.Int64
	running    sync.WaitGroup
}

// startLoad starts all clients; close stops them.
func startLoad(ctx context.Context, c *cluster, seed uint64) (*load, error) {
	ctx, stop := context.WithCancel(ctx)
	l := &load{cluster: c, stop: stop, registers: newRegisters()}
	begin, err := l.prepare(ctx)
	if err != nil {
		stop()
		return nil, err
	}
	for i := range c.servers {
		w, err := newWatcher(c, i, begin)
		if err != nil {
			stop()
			return nil, err
		}
		l.watchers = append(l.watchers, w)
		l.running.Go(func() { w.run(ctx) })
	}
	random := func(id int) *rand.Rand { return rand.New(rand.NewPCG(seed, uint64(id))) }
	for i := range registerClients {
		l.running.Go(func() { l.registers.client(ctx, l, i, random(i)) })
	}
	for i := range writerClients {
		w := &writer{load: l, id: i, random: random(100 + i)}
		l.writers = append(l.writers, w)
		l.running.Go(func() { w.run(ctx) })
	}
	for i := range deploymentClients {
		d := &deployer{load: l, id: i, random: random(200 + i), present: map[string]bool{}}
		l.deployments = append(l.deployments, d)
		l.running.Go(func() { d.run(ctx) })
	}
	l.waiter = &waiter{deployer: &deployer{load: l, id: deploymentClients, random: random(250), present: map[string]bool{}}}
	l.deployments = append(l.deployments, l.waiter.deployer)
	l.running.Go(func() { l.waiter.run(ctx) })
	l.health.cluster = c
	for _, s := range c.servers {
		l.running.Go(func() { l.health.run(ctx, s) })
	}
	for i, s := range c.sites {
		l.running.Go(func() { s.deploy(ctx, l, 300+i, random(300+i)) })
	}
	if len(c.sites) > 0 {
		l.restorer = &restorer{load: l, site: c.sites[len(c.sites)-1], random: random(400)}
		l.running.Go(func() { l.restorer.run(ctx) })
	}
	return l, nil
}

// prepare stores the package that the clients' deployments refer to, and returns the Raft index of that write.
func (l *load) prepare(ctx context.Context) (index uint64, err error) {
	s := l.cluster.servers[0]
	err = until(ctx, readyLimit, "the first write", func() error {
		a, err := l.cluster.send(ctx, s, http.MethodPut, "/api/v1/packages/shop", "shop", packageOf("shop", "1"))
		if err == nil && !a.ok() {
			err = fmt.Errorf("status %d: %s", a.status, a.body)
		}
		index = a.index
		return err
	})
	return index, err
}

func (l *load) close() {
	l.stop()
	l.running.Wait()
}

// packageOf returns a package with one class and one function.
func packageOf(name, version string) string {
	return fmt.Sprintf(`{"name":%q,"version":%q,"classes":[{"key":"A","function_bindings":[{"name":"f","function_key":"A.f","access_modifier":"PUBLIC","stateless":true}]}],"functions":[{"key":"A.f","provision_config":{"container_image":"img:1"}}]}`, name, version)
}

// writeWithRetry sends a write to random servers until one gives a final response, that is, a status below 500 other
// than 429. It continues even after ctx ends, because only a final response tells the client whether the write took
// effect.
func (l *load) writeWithRetry(ctx context.Context, random *rand.Rand, method, path, key, body string) (answer, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeRetryLimit)
	defer cancel()
	var last error
	for {
		s := l.cluster.servers[random.IntN(len(l.cluster.servers))]
		a, err := l.cluster.send(ctx, s, method, path, key, body)
		isFinal := err == nil && a.status < 500 && a.status != http.StatusTooManyRequests
		l.cluster.outage.note(isFinal)
		if isFinal {
			l.operations.Add(1)
			return a, nil
		}
		if last = err; err == nil {
			last = fmt.Errorf("%s: status %d: %s", s.name, a.status, a.body)
		}
		if !wait.For(ctx, time.Duration(5+random.IntN(30))*time.Millisecond) {
			return answer{}, fmt.Errorf("no answer within %v: %w", writeRetryLimit, last)
		}
	}
}
