package many

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Group is the clusters that a command acts on.
type Group struct {
	// Clusters are those that are online, and have not failed so far. Offline are those that get no work.
	Clusters, Offline []string

	env    *cli.Env
	keys   []string
	keysIn map[string][]string
	// finished are those that have succeeded, and get no more work.
	finished, failed, skipped []string
}

// KeysIn returns the deployments that have a unit in a cluster, in the order in which they were named.
func (g *Group) KeysIn(cluster string) []string { return g.keysIn[cluster] }

// Deployments names the deployments in a message.
func (g *Group) Deployments() string { return "deployment/" + strings.Join(g.keys, ", deployment/") }

// IncludeOffline adds the offline clusters to Clusters, for work that does not need them.
func (g *Group) IncludeOffline() { g.Clusters, g.Offline = append(g.Clusters, g.Offline...), nil }

// Work is the work for one cluster. It must print through env, one or more whole lines at a time.
type Work func(env *cli.Env, cluster string) error

// Work can end with these errors, which are no failures.
var (
	// ErrOffline: the cluster has turned out to be offline, and nothing was done there.
	ErrOffline = errors.New("offline")
	// ErrNotDue: the cluster needs no work.
	ErrNotDue = errors.New("not due")
	// ErrNoProof: the work is done, but the cluster can't show that it does no harm.
	ErrNoProof = errors.New("no proof")
)

// Each does the work for all Clusters, some at a time. It prints the error of a cluster that fails. Only the clusters
// without an error stay in Clusters.
func (g *Group) Each(ctx context.Context, atOnce int, work Work) {
	g.Clusters = g.run(ctx, g.Clusters, atOnce, work)
}

// InWaves is like Each, but stops after a wave with a failure. It takes one cluster at a time until one has succeeded.
func (g *Group) InWaves(ctx context.Context, size int, work Work) {
	rest, failures := g.Clusters, len(g.failed)
	for g.Clusters = nil; len(rest) > 0 && len(g.failed) == failures; {
		wave := rest[:1]
		if len(g.Clusters) > 0 {
			wave = rest[:min(size, len(rest))]
		}
		g.Clusters, rest = append(g.Clusters, g.run(ctx, wave, size, work)...), rest[len(wave):]
	}
	g.skipped = append(g.skipped, rest...)
}

func (g *Group) run(ctx context.Context, clusters []string, atOnce int, work Work) (succeeded []string) {
	var printing sync.Mutex
	var workers errgroup.Group
	workers.SetLimit(atOnce)
	outcomes := make([]*[]string, len(clusters))
	outcomeOf := func(cluster string) *[]string {
		if ctx.Err() != nil {
			return &g.skipped
		}
		env := g.env.Sharing(&printing)
		switch err := work(env, cluster); {
		case err == nil:
			return &succeeded
		case errors.Is(err, ErrOffline):
			return &g.Offline
		case errors.Is(err, ErrNotDue), errors.Is(err, ErrNoProof):
			return &g.finished
		default:
			env.Finish(ctx, fmt.Errorf("%s: %w", cluster, err))
			return &g.failed
		}
	}
	for i, cluster := range clusters {
		workers.Go(func() error {
			outcomes[i] = outcomeOf(cluster)
			return nil
		})
	}
	_ = workers.Wait() // the workers return no error
	for i, outcome := range outcomes {
		*outcome = append(*outcome, clusters[i])
	}
	return succeeded
}

// Result prints how many clusters have succeeded. If some have not, it returns an error that names them all.
func (g *Group) Result(ctx context.Context) error {
	done, subject := len(g.Clusters)+len(g.finished), "agents"
	if len(g.keys) > 0 {
		subject = g.Deployments()
	}
	text := fmt.Sprintf("%s: done in %d of %s", subject, done, model.Counted(done+len(g.Offline)+len(g.failed)+len(g.skipped), "cluster"))
	for _, others := range []struct {
		title string
		names []string
	}{{"offline", g.Offline}, {"failed", g.failed}, {"not tried", g.skipped}} {
		if len(others.names) > 0 { // without spaces, so that the list can follow --cluster
			text += "\n" + others.title + ": " + strings.Join(slices.Sorted(slices.Values(others.names)), ",")
		}
	}
	switch {
	case ctx.Err() != nil:
		g.env.Errorf("%s\n", cli.Message(text))
		return ctx.Err()
	case len(g.failed) > 0:
		return cli.ExitWith(cli.ExitFailure, errors.New(text))
	case len(g.Offline) > 0:
		return cli.ExitWith(cli.ExitUnavailable, errors.New(text))
	}
	g.env.Errorf("%s\n", text)
	return nil
}
