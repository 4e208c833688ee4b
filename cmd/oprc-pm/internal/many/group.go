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
	chosen []model.ClusterInfo
	keys   []string
	keysIn map[string][]string
	// finished are those that have succeeded, and get no more work.
	finished, failed, skipped []string
	// evidence changes only between waves, so Work may read it.
	evidence
}

// Info returns a cluster of the group, as it was when the command began.
func (g *Group) Info(cluster string) model.ClusterInfo {
	return g.chosen[slices.IndexFunc(g.chosen, func(c model.ClusterInfo) bool { return c.Name == cluster })]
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
	// ErrNotDue: the cluster has the change already, and the change is known to work. That counts as a pass.
	ErrNotDue = errors.New("not due")
	// ErrNoProof: the work is done, but the cluster can't show that it does no harm.
	ErrNoProof = errors.New("no proof")
	// ErrSuspect: the cluster has the change already, and fails. An earlier run may have harmed it.
	ErrSuspect = errors.New("suspect")
)

// Each does the work for all Clusters, some at a time. It prints the error of a cluster that fails. Only the clusters
// without an error stay in Clusters. Of its results, only ErrNotDue counts for a later InWaves.
func (g *Group) Each(ctx context.Context, atOnce int, work Work) {
	succeeded, errs := g.run(ctx, g.Clusters, atOnce, work)
	g.Clusters = succeeded
	g.hasPassed = errors.Is(errors.Join(errs...), ErrNotDue)
}

// run returns the clusters that have succeeded, and the error of each cluster.
func (g *Group) run(ctx context.Context, clusters []string, atOnce int, work Work) (succeeded []string, _ []error) {
	var printing sync.Mutex
	var workers errgroup.Group
	workers.SetLimit(atOnce)
	outcomes, errs := make([]*[]string, len(clusters)), make([]error, len(clusters))
	outcomeOf := func(cluster string) (*[]string, error) {
		if ctx.Err() != nil {
			return &g.skipped, ctx.Err()
		}
		env := g.env.Sharing(&printing)
		switch err := work(env, cluster); {
		case err == nil:
			return &succeeded, nil
		case errors.Is(err, ErrOffline):
			return &g.Offline, err
		case errors.Is(err, ErrNotDue), errors.Is(err, ErrNoProof), errors.Is(err, ErrSuspect):
			return &g.finished, err
		default:
			env.Finish(ctx, fmt.Errorf("%s: %w", cluster, err))
			return &g.failed, err
		}
	}
	for i, cluster := range clusters {
		workers.Go(func() error {
			outcomes[i], errs[i] = outcomeOf(cluster)
			return nil
		})
	}
	_ = workers.Wait() // the workers return no error
	for i, outcome := range outcomes {
		*outcome = append(*outcome, clusters[i])
	}
	return succeeded, errs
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
