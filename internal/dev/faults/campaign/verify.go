//go:build linux

package campaign

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// The time limits of the checks. They leave some slack for a machine that also does other work.
const (
	// readyLimit is how soon every server must be back after all faults have ended.
	readyLimit = 30 * time.Second
	// writeRetryLimit is how soon a write must be acknowledged if it is retried continuously.
	writeRetryLimit = 90 * time.Second
	// convergeLimit is how soon all servers must have the same state, and all clusters the planned
	// units.
	convergeLimit = 30 * time.Second
	// linearizabilityLimit is how long the linearizability checker may search for a valid order of the reads and
	// writes.
	linearizabilityLimit = time.Minute
)

// ErrInconclusive means that a test run proves nothing, because it had too little load or the linearizability check
// timed out.
var ErrInconclusive = errors.New("the run is invalid")

// verify waits until the control plane has recovered and converged, and then checks all guarantees. Clients are paused
// meanwhile.
func (l *load) verify(ctx context.Context, number int) error {
	c := l.cluster
	if err := c.ready(ctx); err != nil {
		return err
	}
	l.open.Lock()
	defer l.open.Unlock()
	marker := fmt.Sprintf("calm-%d", number)
	a, err := l.writeWithRetry(ctx, newRandom(uint64(number)), http.MethodPut, "/api/v1/packages/"+marker, marker, packageOf(marker, "1"))
	if err == nil && !a.ok() {
		err = fmt.Errorf("status %d: %s", a.status, a.body)
	}
	if err != nil {
		return fmt.Errorf("no write is taken when all faults have ended: %w", err)
	}
	if err := until(ctx, convergeLimit, "all servers hold the same", func() error { return c.converged(ctx) }); err != nil {
		return err
	}
	err = l.registers.verify(c.dir)
	for _, s := range c.servers {
		err = errors.Join(err, l.verifyWriters(ctx, s, marker))
	}
	for _, d := range l.deployments {
		err = errors.Join(append(d.faults, err)...)
	}
	var writes []ackedWrite
	for _, w := range l.writers {
		err = errors.Join(append(w.faults, err)...)
		writes = append(writes, w.acked...)
		w.acked = nil
	}
	for _, w := range l.watchers {
		err = errors.Join(err,
			until(ctx, convergeLimit, "watchers have seen all", func() error { return w.reached(marker) }),
			w.verify(writes))
	}
	if l.restorer != nil {
		err = errors.Join(err, l.restorer.fault)
	}
	for _, s := range c.sites {
		err = errors.Join(err, s.verify(ctx, c))
	}
	_, wrongHealth := l.health.result()
	return errors.Join(err, wrongHealth, until(ctx, convergeLimit, "clusters hold what is planned", func() error { return l.verifyFleet(ctx) }),
		until(ctx, convergeLimit, "the wait ends with its rollout", l.waiter.verify), l.verifyJournals(ctx))
}

// verifyWriters checks that one server's local state has all acknowledged writes. It first waits until the server has
// the package named marker, which was written last. If a fault has corrupted one of the server's files, the server may
// notice that only during this read, and stop so that it can be rebuilt. So a failed read is retried, but a missing or
// wrong write is final.
func (l *load) verifyWriters(ctx context.Context, s *server, marker string) error {
	var list []storedPackage
	if err := until(ctx, convergeLimit, s.name+" lists its packages", func() error {
		list = nil
		err := l.cluster.getJSON(ctx, s, "/api/v1/packages?consistency=stale", &list)
		if err == nil && !slices.ContainsFunc(list, func(p storedPackage) bool { return p.Name == marker }) {
			err = fmt.Errorf("package %s was acknowledged and is missing", marker)
		}
		return err
	}); err != nil {
		return err
	}
	packages := make(map[string]storedPackage, len(list))
	var err error
	for _, p := range list {
		if _, twice := packages[p.Name]; twice {
			err = errors.Join(err, fmt.Errorf("package %s is listed twice", p.Name))
		}
		packages[p.Name] = p
	}
	for _, w := range l.writers {
		err = errors.Join(err, w.verify(packages))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	return nil
}

// errDiverged means that servers have different states at the same index, so waiting cannot help.
var errDiverged = errors.New("digests differ at the same index")

// converged checks that all servers are voters, and have applied the same entries with the same result.
func (c *cluster) converged(ctx context.Context) error {
	members, err := c.members(ctx, c.servers[0])
	if err != nil {
		return err
	}
	if len(members) != len(c.servers) {
		return errors.Join(fmt.Errorf("%d members, want %d", len(members), len(c.servers)), c.removeTwinVoter(ctx, members))
	}
	first := members[0]
	for _, m := range members {
		switch {
		case !m.Alive || m.Error != "":
			return fmt.Errorf("%s does not answer: %s", m.Name, m.Error)
		case m.DigestIndex == first.DigestIndex && m.Digest != first.Digest:
			return fmt.Errorf("%w: %+v", errDiverged, members)
		case !m.Voter && len(c.etcd) == 0:
			// Until this server is a voter again, the control plane would not survive the loss of another disk.
			return fmt.Errorf("%s has no vote", m.Name)
		case m.Digest == "" || m.Digest != first.Digest || m.AppliedIndex != first.AppliedIndex:
			return fmt.Errorf("%s is at index %d, %s at %d", m.Name, m.AppliedIndex, first.Name, first.AppliedIndex)
		}
	}
	return nil
}

// FormatError formats an error as indented lines, with control characters escaped.
func FormatError(err error) string {
	text, _ := json.Marshal(err.Error()) // A string is always encodable.
	return strings.ReplaceAll(strings.Trim(string(text), `"`), `\n`, "\n  ")
}
