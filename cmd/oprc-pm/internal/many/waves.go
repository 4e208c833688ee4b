package many

import (
	"context"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// WavesHelp is the rule of InWaves, for the help of its commands.
const WavesHelp = `The command names a site that was already failing, or that it has left unchanged, and goes on. It
stops if it has harmed a site, or if three well sites have failed before any has passed. A
working site that already has the image counts as passed.

`

// maxUnchanged is how many well clusters must fail, before any has passed, to show that the change is at fault.
const maxUnchanged = 3

// harmlessError is a failure that has made its cluster no worse.
type harmlessError struct {
	error
	wasSick bool
}

// Unwrap returns the failure.
func (e harmlessError) Unwrap() error { return e.error }

// Unchanged marks a failure that has left its cluster as it was.
func Unchanged(err error) error { return harmlessError{error: err} }

// WasSick marks the failure of a cluster that was sick before. It says nothing about the change.
func WasSick(err error) error { return harmlessError{error: err, wasSick: true} }

// InWaves is like Each, for a change that can do harm. It takes one cluster at a time until one has passed, and stops
// as WavesHelp says. Each failure counts as harm, unless Unchanged or WasSick has marked it.
func (g *Group) InWaves(ctx context.Context, size int, work Work) {
	rest := g.Clusters
	g.Clusters = nil
	for len(rest) > 0 && !g.mustStop() {
		wave := rest[:1]
		if g.hasPassed {
			wave = rest[:min(size, len(rest))]
		}
		succeeded, errs := g.run(ctx, wave, size, work)
		for i, err := range errs {
			g.add(wave[i], err)
		}
		g.Clusters = append(g.Clusters, succeeded...)
		rest = rest[len(wave):]
	}
	if len(rest) > 0 && !g.hasHarmed {
		g.env.Errorf("the command stops, because %d well clusters have failed, and none has passed\n", g.unchanged)
	}
	g.skipped = append(g.skipped, rest...)
}

// evidence is what the clusters have shown of a change.
type evidence struct {
	hasPassed, hasHarmed bool
	unchanged            int
	suspects             []string
}

func (e *evidence) add(cluster string, err error) {
	switch harmless, isHarmless := errors.AsType[harmlessError](err); {
	case err == nil, errors.Is(err, ErrNotDue):
		e.hasPassed = true
	case errors.Is(err, ErrOffline), errors.Is(err, ErrNoProof), harmless.wasSick:
	case errors.Is(err, ErrSuspect):
		e.suspects = append(e.suspects, cluster)
	case isHarmless:
		e.unchanged++
	default:
		e.hasHarmed = true
	}
}

func (e *evidence) mustStop() bool {
	return e.hasHarmed || !e.hasPassed && e.unchanged >= maxUnchanged
}

// HasPassed reports whether the change works in some cluster.
func (e *evidence) HasPassed() bool { return e.hasPassed }

// EarlierHarm returns an error if the change works nowhere, and an earlier run may have harmed a cluster with it. Work
// must then fail before it changes a cluster, or each run would harm one more.
func (e *evidence) EarlierHarm() error {
	if e.hasPassed || len(e.suspects) == 0 {
		return nil
	}
	return fmt.Errorf("every cluster that has been changed so far is failing: %s; fix them, or leave them out", model.NameList(e.suspects))
}
