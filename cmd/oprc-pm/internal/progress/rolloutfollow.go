package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// follower is the state of rollout status --wait.
type follower struct {
	p commands
	c *client.Client
	// last is the release as it was last read.
	last release
	// first and given are the generation and the revision that were followed.
	first, given uint64
	said         string
	secrets      missingSecrets
	// awaitsUnits means that the rollout is over, but not all of its units run.
	awaitsUnits bool
}

// followRollout prints the state of a rollout whenever it changes, to its end.
func (p commands) followRollout(ctx context.Context, c *client.Client, key string, wait time.Duration) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, wait, ErrWaitOver)
	defer cancel()
	f := &follower{p: p, c: c, last: release{{Key: key}}}
	defer func() { err = f.secrets.explain(err) }()
	err = follow(ctx, c, 0, []storage.Kind{storage.KindDeployment, storage.KindUnit}, func(index uint64) (bool, uint64, error) {
		rel, at, err := readRelease(ctx, c, key, url.Values{"min_index": {cli.UintText(index)}})
		if err != nil {
			return false, 0, err
		}
		f.last = rel
		isOver, err := f.look(ctx, at)
		return isOver, at, err
	}, f.concerns)
	switch lead := f.last.lead(); {
	case err != nil && errors.Is(context.Cause(ctx), ErrWaitOver) && (f.awaitsUnits || f.last.any(isStartingAgain)):
		return cli.Timeoutf("after %v the rollout of %s is complete, but not all of its units run; oprc-pm get units says why", wait, f.last.name())
	case err != nil && errors.Is(context.Cause(ctx), ErrWaitOver):
		why := cli.Cell(cmp.Or(lead.Summary().Why, "no reason is given"))
		if f.last.isGroup() {
			why = f.last.whyOpen()
		}
		return cli.Timeoutf("after %v the rollout of %s is not over: %s", wait, f.last.name(), why)
	case err != nil:
		return err
	case lead.RolloutStatus.Phase != model.RolloutComplete:
		return cli.ExitWith(exitCode(lead), cli.ErrSilent)
	}
	err = f.replaced(ctx)
	for i := 0; i < len(f.last) && err == nil; i++ {
		err = p.awaitRestart(ctx, c, f.last[i], wait)
	}
	return err
}

// look prints the news of the release that was read at an index, and reports whether its rollout is over.
func (f *follower) look(ctx context.Context, index uint64) (isOver bool, _ error) {
	named, lead := f.last[0], f.last.lead()
	if f.first == 0 {
		if named.RolloutStatus.AboutToReturn() {
			return false, nil // the rollback itself is the next write
		}
		f.first, f.given = named.Generation, named.Revision
	}
	var revision model.Revision
	var withSecrets []string
	for _, d := range f.last {
		own, err := revisiontext.CurrentRevision(ctx, f.c, d)
		if err != nil || revisiontext.RolloutOver(lead) && f.awaitsPackage(ctx, d, own) {
			return false, err
		}
		if d.Key == lead.Key {
			revision = own
		}
		if namesSecrets(own.Deployment) {
			withSecrets = append(withSecrets, d.Key)
		}
	}
	if line := rolloutLine(f.last, revision); line != f.said {
		f.said = line
		f.p.Printf("%s\n", line)
	}
	for _, key := range withSecrets {
		if err := f.secrets.look(ctx, f.c, key, index); err != nil {
			return false, err
		}
		f.p.Printf("%s", f.secrets.news())
	}
	if ends, _ := ctx.Deadline(); restsUntil(lead, ends) {
		return false, giveUpOnWindows(ctx, f.c, f.last)
	}
	// awaitRestart follows a restart of functions, and knows more about it.
	isAwaited := func(d model.Deployment) bool { return isStartingAgain(d) && len(restarting(ctx, f.c, d)) == 0 }
	isUnasked := func(d model.Deployment) bool { return f.p.ranOnFormerMachine(ctx, f.c, d) }
	if !revisiontext.RolloutOver(lead) {
		f.awaitsUnits = false
		return false, nil
	}
	f.awaitsUnits = f.last.any(isAwaited) || lead.RolloutStatus.Phase == model.RolloutComplete && f.last.any(isUnasked)
	return !f.awaitsUnits, nil
}

// isStartingAgain reports whether units of a complete rollout do not run yet, for example on the new machine of a site.
func isStartingAgain(d model.Deployment) bool {
	isStarting := d.Condition == model.DeploymentPending || d.Condition == model.DeploymentDeploying
	return isStarting && d.RolloutStatus != nil && d.RolloutStatus.Phase == model.RolloutComplete && !runs(d)
}

// awaitsPackage reports whether the leader has yet to act on a change of a deployment's package. That leaves the
// generation as it is, so only the plan tells of it.
func (f *follower) awaitsPackage(ctx context.Context, d model.Deployment, revision model.Revision) bool {
	if d.DeletionRequestedAt != nil || !takesPart(d) {
		return false
	}
	planned, err := plans.Get(ctx, f.c, d.Key)
	return err == nil && planned.Reason == "" && planned.Template != revision.Template && slices.ContainsFunc(planned.Changes, comes)
}

func (f *follower) concerns(change client.Change) bool {
	key, _, isUnit := strings.Cut(change.Key, "/")
	if isUnit && f.last.has(key) {
		unit, err := model.ParseUnit(change.Document)
		return err == nil && blamesSecret(unit)
	}
	return f.last.has(change.Key)
}

// replaced returns an error if the change that was followed has been rolled back. A rollback is a separate rollout,
// and that one succeeds.
func (f *follower) replaced(ctx context.Context) error {
	named := f.last[0]
	if named.Generation <= f.first {
		return nil
	}
	revision, err := revisiontext.CurrentRevision(ctx, f.c, named)
	if err == nil && revision.IsReturn() && revision.Revision > f.given {
		err = fmt.Errorf("the change of %s was rolled back: %s", f.last.name(), causeOfRollback(ctx, f.c, named.Key, revision))
	}
	return err
}
