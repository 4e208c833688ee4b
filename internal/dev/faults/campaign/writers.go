//go:build linux

package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
)

// writer creates packages, and rewrites one package of its own. It sends one write at a time and
// retries it until it is acknowledged, so it knows exactly what the state must contain.
type writer struct {
	load   *load
	id     int
	random *rand.Rand

	sent     int
	rewrites int
	// created holds the names of the packages whose creation was acknowledged. acked holds the acknowledged writes for
	// which the test has yet to check that every watcher (a client that watches all packages) has seen them.
	created []string
	acked   []ackedWrite
	last    *request
	faults  []error
}

// ackedWrite is an acknowledged write, which every client that watches packages must see.
type ackedWrite struct {
	index         uint64
	name, version string
}

type request struct {
	method, path, key, body string
	status                  int
	index                   uint64
}

func (w *writer) rewritten() string { return fmt.Sprintf("rewritten-%d", w.id) }

// run writes until ctx ends, and finishes the write in progress.
func (w *writer) run(ctx context.Context) {
	for n := 0; ctx.Err() == nil && len(w.faults) == 0; n++ {
		w.load.open.RLock()
		switch {
		case n%10 == 9:
			w.repeat(ctx)
		case n%2 == 0:
			name := fmt.Sprintf("created-%d-%d", w.id, n)
			if w.write(ctx, http.MethodPost, "/api/v1/packages", name, "1") {
				w.created = append(w.created, name)
			}
		default:
			w.rewrite(ctx)
		}
		w.load.open.RUnlock()
	}
}

func (w *writer) rewrite(ctx context.Context) bool {
	name := w.rewritten()
	if !w.write(ctx, http.MethodPut, "/api/v1/packages/"+name, name, strconv.Itoa(w.rewrites+1)) {
		return false
	}
	w.rewrites++
	return true
}

// write sends a write until it is acknowledged.
func (w *writer) write(ctx context.Context, method, path, name, version string) bool {
	w.sent++
	r := &request{method: method, path: path, key: fmt.Sprintf("w%d-%d", w.id, w.sent), body: packageOf(name, version)}
	a, err := w.load.writeWithRetry(ctx, w.random, r.method, r.path, r.key, r.body)
	if err == nil && !a.ok() {
		err = fmt.Errorf("status %d: %s", a.status, a.body)
	}
	if err != nil {
		w.faults = append(w.faults, fmt.Errorf("%s of %s at version %s: %w", method, name, version, err))
		return false
	}
	r.status, r.index = a.status, a.index
	w.acked = append(w.acked, ackedWrite{a.index, name, version})
	w.last = r
	return true
}

// repeat resends an acknowledged write. The response must be the same as before, and nothing may
// change.
func (w *writer) repeat(ctx context.Context) {
	before := w.last
	// Make another write in between. If the server wrongly applied the resent request again, it would undo this write.
	if before == nil || !w.rewrite(ctx) {
		return
	}
	a, err := w.load.writeWithRetry(ctx, w.random, before.method, before.path, before.key, before.body)
	if err == nil && (a.status != before.status || a.index != before.index) {
		err = fmt.Errorf("status %d at index %d, was %d at index %d", a.status, a.index, before.status, before.index)
	}
	if err != nil {
		w.faults = append(w.faults, fmt.Errorf("%s %s sent again with its key: %w", before.method, before.path, err))
	}
}

// storedPackage is a package as a server returns it.
type storedPackage struct {
	Name       string `json:"name"`
	Version    string `json:"version"`
	Generation int    `json:"generation"`
}

// verify compares a server's packages with the expected ones.
func (w *writer) verify(packages map[string]storedPackage) error {
	var err error
	for _, name := range w.created {
		switch got, found := packages[name]; {
		case !found:
			err = errors.Join(err, fmt.Errorf("package %s was acknowledged and is gone", name))
		case got.Generation != 1 || got.Version != "1":
			err = errors.Join(err, fmt.Errorf("package %s is at generation %d, version %s, want 1 and 1", name, got.Generation, got.Version))
		}
	}
	got := packages[w.rewritten()]
	if got.Generation != w.rewrites || w.rewrites > 0 && got.Version != strconv.Itoa(w.rewrites) {
		err = errors.Join(err, fmt.Errorf("package %s is at generation %d, version %s after %d acknowledged writes", w.rewritten(), got.Generation, got.Version, w.rewrites))
	}
	return err
}
