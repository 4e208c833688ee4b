package progress

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// drainWait waits until a cluster is empty.
type drainWait struct {
	p    commands
	c    *client.Client
	name string
	// owners are the deployments that still have units in the cluster.
	owners []string
	// moving is one of the owners that could still move at the last check.
	moving string
	// said holds the last reason that was printed for each owner.
	said map[string]string
}

// WaitDrained follows the units of a cluster until none is left, or the remaining ones can't move.
func WaitDrained(ctx context.Context, env *cli.Env, c *client.Client, name string, since uint64, wait time.Duration) error {
	p := commands{env}

	w := &drainWait{p: p, c: c, name: name, said: map[string]string{}}
	var stuck []string
	said := ""
	err := follow(ctx, c, since, []storage.Kind{storage.KindUnit, storage.KindDeployment}, func(index uint64) (bool, uint64, error) {
		units, at, err := c.ListClusterUnits(ctx, name, url.Values{"min_index": {cli.UintText(index)}})
		if err != nil {
			return false, 0, err
		}
		w.owners = ownersOf(units)
		if text := fmt.Sprintf("cluster/%s: %s left", name, model.Counted(len(units), "unit")); text != said && len(units) > 0 {
			said = text
			_, _ = fmt.Fprintln(p.Err, text)
		}
		w.tellCopies(ctx, units)
		stuck, err = w.stuck(ctx)
		return len(units) == 0 || len(stuck) > 0, at, err
	}, func(change client.Change) bool {
		if change.Kind == storage.KindDeployment {
			return slices.Contains(w.owners, change.Key)
		}
		// DEPLOYMENT/CLUSTER/UNIT
		_, rest, _ := strings.Cut(change.Key, "/")
		return strings.HasPrefix(rest, name+"/")
	})
	switch {
	case err != nil && errors.Is(context.Cause(ctx), ErrWaitOver):
		return cli.Timeoutf("after %v %s still in %s%s", wait, hasUnits(w.owners), name, w.reasons(ctx))
	case err != nil:
		return fmt.Errorf("wait for cluster/%s: %w", name, err)
	case len(stuck) > 0:
		return cli.Timeoutf("%s can't leave %s%s\nThe drain continues. Give them another cluster (target_envs, placement, failover), or cancel the drain: oprc-pm uncordon %s",
			model.Counted(len(stuck), "deployment"), name, listed(stuck), name)
	}
	p.Printf("cluster/%s drained\n", name)
	return nil
}

// tellCopies says which of the first units wait for their objects to be copied, and why that fails.
func (w *drainWait) tellCopies(ctx context.Context, units []model.UnitStatus) {
	units = slices.DeleteFunc(slices.Clone(units), func(u model.UnitStatus) bool { return u.Reason != model.ReasonAwaitingCopies })
	for _, u := range units[:min(len(units), maxListed)] {
		d, err := w.c.GetDeployment(ctx, u.DeploymentKey) // only the progress is lost
		if text := d.Replicated().Message; err == nil && text != w.said[d.Key] && text != "" {
			w.said[d.Key] = text
			w.p.Errorf("deployment/%s: %s\n", d.Key, cli.Cell(text))
		}
	}
}

func hasUnits(owners []string) string {
	if len(owners) == 1 {
		return "1 deployment is"
	}
	return fmt.Sprintf("%d deployments are", len(owners))
}

func ownersOf(units []model.UnitStatus) []string {
	var owners []string
	for _, u := range units {
		owners = append(owners, u.DeploymentKey)
	}
	slices.Sort(owners)
	return slices.Compact(owners)
}

// stuck returns why each remaining deployment can't move. It returns nothing while at least one
// can.
func (w *drainWait) stuck(ctx context.Context) ([]string, error) {
	if slices.Contains(w.owners, w.moving) {
		if why, err := w.staysFor(ctx, w.moving); err != nil || why == "" {
			return nil, err
		}
	}
	var reasons []string
	for _, key := range w.owners {
		why, err := w.staysFor(ctx, key)
		if err != nil || why == "" {
			w.moving = key
			return nil, err
		}
		reasons = append(reasons, key+": "+why)
	}
	return reasons, nil
}

// staysFor returns why a deployment can't leave the cluster, or "" if it can or that is unknown.
func (w *drainWait) staysFor(ctx context.Context, key string) (string, error) {
	planned, err := plans.Get(ctx, w.c, key)
	if client.IsNotFound(err) || model.CodeOf(err) == model.CodeUnavailable {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("plan deployment/%s: %w", key, err)
	}
	if slices.Contains(planned.Stranded, w.name) {
		return planned.Stays, nil
	}
	if slices.ContainsFunc(planned.Changes, func(c model.PlanChange) bool { return c.Waits && c.Cluster == w.name }) {
		return planned.Waits + "; describe deployment " + key + " shows your options", nil
	}
	return "", nil
}

// reasons describes the state of the remaining deployments.
func (w *drainWait) reasons(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), show.AskingFor) // the wait has already timed out
	defer cancel()
	var reasons []string
	for _, key := range w.owners {
		why := ""
		if d, err := w.c.GetDeployment(ctx, key); err == nil {
			why = d.Summary().Why
		}
		reasons = append(reasons, strings.TrimSuffix(key+": "+why, ": "))
	}
	return listed(reasons)
}

// maxListed is the most items that a message lists.
const maxListed = 5

// listed puts texts on lines of their own, below a message.
func listed(texts []string) string {
	var lines strings.Builder
	for _, text := range texts[:min(len(texts), maxListed)] {
		lines.WriteString("\n" + cli.Cell(text))
	}
	if more := len(texts) - maxListed; more > 0 {
		fmt.Fprintf(&lines, "\nand %d more", more)
	}
	return lines.String()
}
