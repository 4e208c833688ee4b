//go:build linux

package campaign

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

// operationsPerRegister is roughly how many operations a register gets before the clients move on to new registers.
// Histories are kept short because the time for a linearizability check grows faster than the length of a register's
// history.
const operationsPerRegister = 120

// registers is a workload that uses packages as registers: clients write and read a package's version at random. The
// history of these operations must be linearizable.
type registers struct {
	start time.Time

	mu sync.Mutex // guards what follows
	// history holds the operations that have not been checked yet.
	history []porcupine.Operation
	begun   int
	clients int
}

func newRegisters() *registers { return &registers{start: time.Now(), clients: registerClients} }

func (r *registers) now() int64 { return int64(time.Since(r.start)) }

// register picks one of the registers in use.
func (r *registers) register(random *rand.Rand) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun++
	return fmt.Sprintf("register-%d-%d", r.begun/(4*operationsPerRegister), random.IntN(4))
}

func (r *registers) add(op porcupine.Operation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history = append(r.history, op)
}

// client reads and writes until ctx ends, each time at a random server. It never retries a write; the linearizability
// checker works out whether the write took effect.
func (r *registers) client(ctx context.Context, l *load, id int, random *rand.Rand) {
	number := id
	for n := 0; ctx.Err() == nil; n++ {
		l.open.RLock()
		name := r.register(random)
		s := l.cluster.servers[random.IntN(len(l.cluster.servers))]
		if random.IntN(2) == 0 {
			if !r.read(ctx, l, s, number, name) {
				pauseFor(ctx, random)
			}
		} else if known := r.write(ctx, l, s, number, name, fmt.Sprintf("%d-%d", id, n)); !known {
			// After a write with an unknown outcome, the client continues under a new id, because that write counts as
			// still in progress.
			r.mu.Lock()
			number = r.clients
			r.clients++
			r.mu.Unlock()
		}
		l.open.RUnlock()
	}
}

// read reads a register, and adds the result to the history. If the read fails, it adds nothing and returns false.
func (r *registers) read(ctx context.Context, l *load, s *server, client int, name string) bool {
	begun := r.now()
	a, err := l.cluster.get(ctx, s, "/api/v1/packages/"+name)
	var got struct {
		Version string `json:"version"`
	}
	switch {
	case err != nil:
		return false
	case a.status == http.StatusNotFound:
	case !a.ok() || json.Unmarshal(a.body, &got) != nil:
		return false
	}
	r.add(porcupine.Operation{ClientId: client, Input: storagetest.RegisterOperation{Key: name}, Call: begun, Output: got.Version, Return: r.now()})
	l.operations.Add(1)
	return true
}

// write writes a register, adds the write to the history unless it certainly had no effect, and reports whether its
// outcome is known.
func (r *registers) write(ctx context.Context, l *load, s *server, client int, name, value string) bool {
	op := porcupine.Operation{ClientId: client, Input: storagetest.RegisterOperation{Key: name, Value: value}, Call: r.now(), Output: ""}
	a, err := l.cluster.send(ctx, s, http.MethodPut, "/api/v1/packages/"+name, "", packageOf(name, value))
	op.Return = r.now()
	switch {
	case err == nil && a.ok():
		r.add(op)
		l.operations.Add(1)
	case hadNoEffect(a, err):
		pauseFor(ctx, rand.New(rand.NewPCG(uint64(op.Call), 0)))
	default:
		op.Return = math.MaxInt64
		r.add(op)
		return false
	}
	return true
}

// verify checks that the history is linearizable, and clears it. No operation may be in progress.
func (r *registers) verify(dir string) error {
	r.mu.Lock()
	history := r.history
	r.history = nil
	// Move on to new register names, so that a register whose history has been checked is never used again.
	r.begun += 4 * operationsPerRegister
	r.mu.Unlock()
	switch result, info := porcupine.CheckOperationsVerbose(storagetest.Registers, history, linearizabilityLimit); result {
	case porcupine.Ok:
		return nil
	case porcupine.Unknown:
		return fmt.Errorf("%w: no order was found for %d operations within %v", ErrInconclusive, len(history), linearizabilityLimit)
	default:
		path := filepath.Join(dir, "registers.html")
		if err := porcupine.VisualizePath(storagetest.Registers, info, path); err != nil {
			return fmt.Errorf("reads and writes are not linearizable, and the picture of it failed: %w", err)
		}
		return fmt.Errorf("reads and writes are not linearizable: %s shows which", path)
	}
}

// pauseFor keeps a client from hammering a server that is down.
func pauseFor(ctx context.Context, random *rand.Rand) {
	wait.For(ctx, time.Duration(5+random.IntN(20))*time.Millisecond)
}
