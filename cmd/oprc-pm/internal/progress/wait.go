package progress

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// MaxLive is the most deployments that are redrawn in place. The table must fit on the screen,
// because lines that scrolled off can't be overwritten.
const MaxLive = 8

// ErrWaitOver is the cancellation cause when --wait times out.
var ErrWaitOver = errors.New("the time to wait is up")

// WaitRunning follows deployments and their groups until all run or wait for an approval, one fails, or the wait
// times out.
func WaitRunning(ctx context.Context, env *cli.Env, c *client.Client, applied []Applied, wait time.Duration) error {
	p := commands{env}

	if len(applied) == 0 {
		return nil
	}
	waiting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(wait, func() { cancel(ErrWaitOver) })
	defer timer.Stop()
	r := &rollout{p: p, c: c, applied: map[string]Applied{}, ends: time.Now().Add(wait)}
	r.opened = func() {
		if wait == cli.DefaultWait { // a few shards may compile for longer than that
			timer.Reset(wait)
			r.ends = time.Now().Add(wait)
		}
	}
	r.reset()
	for _, a := range applied {
		r.order = append(r.order, a.Key)
		r.since = max(r.since, a.Index)
		r.applied[a.Key] = a
	}
	r.live = p.Terminal(p.Err) && len(r.order) <= MaxLive
	err := r.run(waiting)
	if err != nil && errors.Is(context.Cause(waiting), ErrWaitOver) {
		var isOver bool
		if isOver, err = r.lastLook(ctx); !isOver {
			err = cli.Timeoutf("after %v not everything runs: %s", wait, strings.Join(r.waiting(), "; "))
		}
	}
	if err == nil {
		r.warn()
	}
	return r.secrets.explain(err)
}

// rollout tracks and shows the progress of deployments.
type rollout struct {
	p     commands
	c     *client.Client
	order []string
	since uint64
	// applied holds what was sent; before holds the rollouts that were already over at the first
	// read.
	applied map[string]Applied
	before  map[string]model.RolloutStatus
	// behind holds the deployments that, at the last read, still ran the previous version of their
	// package.
	behind map[string]bool
	// opened is called when a data grid that compiles has opened another shard.
	opened func()
	// ends is when the time to wait is up.
	ends time.Time

	// groups holds the members of each group. unnamed holds those that are followed only because they are members.
	groups  map[groupID]membership
	unnamed map[string]bool

	deployments map[string]model.Deployment
	// units by deployment, then by cluster and id.
	units   map[string]map[string]model.UnitStatus
	secrets missingSecrets
	// touched lists the deployments that were read or have changed since review last ran. A change
	// costs a look at these, not at all.
	touched []string
	// coming holds the deployments that are on their way, and failing those that have an error.
	coming, failing map[string]bool

	// live redraws a table on a terminal; otherwise said holds the last news of each release, by its name.
	live  bool
	drawn int
	said  map[string]string
}

func (r *rollout) reset() {
	r.deployments = map[string]model.Deployment{}
	r.units = map[string]map[string]model.UnitStatus{}
	r.said = map[string]string{}
	r.before = map[string]model.RolloutStatus{}
	r.behind = map[string]bool{}
	r.groups, r.unnamed = map[groupID]membership{}, map[string]bool{}
	r.coming, r.failing = map[string]bool{}, map[string]bool{}
}

func (r *rollout) run(ctx context.Context) error {
	for {
		began := time.Now()
		err := r.look(ctx)
		if err == nil {
			err = r.follow(ctx, time.Since(began))
		}
		if !errors.Is(err, ErrReadAgain) && !OutlastsOutage(ctx, err) {
			return err
		}
	}
}

// lastLookTime limits the last read before a wait gives up.
const lastLookTime = 3 * time.Second

// lastLook reads the state once more when the time is up, and reports whether it shows an outcome after all.
func (r *rollout) lastLook(ctx context.Context) (isOver bool, outcome error) {
	ctx, cancel := context.WithTimeout(ctx, lastLookTime)
	defer cancel()
	if r.look(ctx) != nil {
		return false, nil
	}
	isOver, outcome = r.settle(ctx)
	return isOver && ctx.Err() == nil, outcome
}

// settle shows what has changed, and returns the outcome if the servers confirm it.
func (r *rollout) settle(ctx context.Context) (isOver bool, outcome error) {
	done, err := r.review()
	switch {
	case !done:
		return false, nil
	case err != nil && r.outdated(ctx, err):
		return false, nil
	case err != nil:
		return true, r.nameOthers(err)
	}
	final, err := r.final(ctx)
	return final || err != nil, err
}

// follow processes changes until the outcome is known. lastRead is how long look has taken.
func (r *rollout) follow(ctx context.Context, lastRead time.Duration) error {
	stream := WatchHints(ctx, r.c, r.since, lastRead, storage.KindDeployment, storage.KindUnit)
	defer stream.Close()
	for {
		if isOver, outcome := r.settle(ctx); isOver {
			return outcome
		}
		if err := r.resting(ctx); err != nil {
			return err
		}
		if err := r.takeEntry(ctx, stream); err != nil {
			return err
		}
	}
}

// takeEntry takes all changes of the next log entry. One entry may change a thousand units of a deployment, and a review
// after each of them would cost the square of that.
func (r *rollout) takeEntry(ctx context.Context, stream *Hints) error {
	for {
		change, err := stream.Next()
		if err != nil {
			return err
		}
		if change.Kind == storage.KindDeployment {
			if err := r.lookAtGroup(ctx, change.Key, change.Index); err != nil {
				return err
			}
		}
		if err := r.take(change); err != nil {
			return err
		}
		r.since = change.Index
		if stream.EndsEntry(change) {
			return nil
		}
	}
}

func (r *rollout) take(change client.Change) error {
	key, rest, isUnit := strings.Cut(change.Key, "/")
	if _, followed := r.units[key]; !followed {
		return nil
	}
	r.touched = append(r.touched, key)
	if change.Kind == storage.KindUnit && isUnit {
		if change.Document == nil {
			delete(r.units[key], rest)
			return nil
		}
		var u model.UnitStatus
		if err := json.Unmarshal(change.Document, &u); err != nil {
			return fmt.Errorf("decode unit %s: %w", change.Key, err)
		}
		if u.Modules.Shards > r.units[key][rest].Modules.Shards {
			r.opened()
		}
		r.units[key][rest] = u
		r.secrets.note(u)
		return nil
	}
	if change.Document == nil {
		return model.Errorf(model.CodeNotFound, "deployment/%s was deleted while it was waited for", key)
	}
	var d model.Deployment
	if err := json.Unmarshal(change.Document, &d); err != nil {
		return fmt.Errorf("decode deployment/%s: %w", key, err)
	}
	if d.ResourceVersion >= r.deployments[key].ResourceVersion {
		r.deployments[key] = d
	}
	return nil
}

// downError means that a deployment is down.
type downError struct{ key, reason string }

func (e *downError) Error() string { return fmt.Sprintf("deployment/%s is down: %s", e.key, e.reason) }

// moduleError means that a unit of the newest revision could not load a module. Older units may
// still answer, so its deployment need not be down.
type moduleError struct{ unit model.UnitStatus }

func (e *moduleError) Error() string {
	return fmt.Sprintf("the unit of deployment/%s in %s is down: %s", e.unit.DeploymentKey, e.unit.Cluster, cli.Cell(e.unit.Modules.Message))
}

// review shows what has changed, and returns the outcome.
func (r *rollout) review() (done bool, err error) {
	r.show()
	slices.Sort(r.touched)
	for _, key := range slices.Compact(r.touched) {
		delete(r.coming, key)
		delete(r.failing, key)
		if passed, err := r.outcomeOf(key); err != nil {
			r.failing[key] = true
		} else if !passed {
			r.coming[key] = true
		}
	}
	r.touched = r.touched[:0]
	if len(r.coming) > 0 && len(r.failing) == 0 {
		return false, nil
	}
	return r.outcome()
}

// outcome reports whether the wait is over, and its error if it failed.
func (r *rollout) outcome() (done bool, err error) {
	done = true
	for _, key := range r.order {
		passed, err := r.outcomeOf(key)
		if err != nil {
			return true, err
		}
		done = done && passed
	}
	return done, nil
}

// outcomeOf reports whether a deployment runs or waits for an approval, and its error if it failed.
func (r *rollout) outcomeOf(key string) (passed bool, err error) {
	d, rel := r.deployments[key], r.releaseOf(key)
	if rel.any(isUnobserved) {
		return false, nil
	}
	if rel.awaitsApproval() {
		return true, nil
	}
	if err := r.givenUp(rel); err != nil {
		return false, err
	}
	if d.IsWithdrawn() {
		return runs(d), nil
	}
	if why := unplanned(d); why != "" && !r.applied[key].Repackaged {
		// After a package change this may be an outdated status; caughtUp checks that case.
		return false, fmt.Errorf("deployment/%s cannot be planned (%s); what it runs is left as it is", key, why)
	}
	excused := d.RolloutStatus.ExcusedClusters()
	for _, u := range r.sorted(key, model.UnitDown) {
		lacksModules := u.Modules.State == model.ModulesFailed
		triedRevision := u.Revision == d.Revision && !u.Untried
		if lacksModules && triedRevision && !slices.Contains(excused, u.Cluster) {
			return false, &moduleError{u}
		}
	}
	isDown, isStarting := d.Condition == model.DeploymentDown, false
	if len(excused) > 0 { // they spoil the condition, so the other units decide
		othersDown, othersStart := r.besideExcused(d)
		isDown, isStarting = isDown && othersDown, othersStart
	}
	switch {
	case isDown && !r.awaitsSecret(d):
		return false, &downError{key: key, reason: r.reason(d)}
	case d.Condition == model.DeploymentDeleted:
		return false, model.Errorf(model.CodeNotFound, "deployment/%s was deleted while it was waited for", key)
	}
	return runs(d) && !isStarting, nil
}

// besideExcused reports whether some unit is down, and whether some does not run yet, where the rollout counts on it.
func (r *rollout) besideExcused(d model.Deployment) (isDown, isStarting bool) {
	s := d.RolloutStatus
	for _, u := range r.units[d.Key] {
		switch {
		case u.Phase == model.UnitRunning, u.Phase == model.UnitDeleting, u.Untried && u.Trouble != "", u.Reason == model.ReasonWaitingForCluster:
		case !slices.Contains(s.ExcusedClusters(), u.Cluster) && !slices.Contains(s.BehindClusters(), u.Cluster):
			isDown, isStarting = isDown || u.Phase == model.UnitDown, true
		}
	}
	return isDown, isStarting
}

// reason returns the deployment's own explanation of why it is not running. A unit's error is
// preferred, because it is more useful than the rollout's progress.
func (r *rollout) reason(d model.Deployment) string {
	if d.Status != nil && d.Status.LastError != "" {
		return d.Status.LastError
	}
	for _, u := range r.sorted(d.Key) {
		if u.Phase == model.UnitDown && show.UnitText(u) != "" {
			return u.Cluster + ": " + cli.Cell(show.UnitText(u))
		}
	}
	return cmp.Or(d.Summary().Why, "no reason is given")
}

// waiting describes what is still missing.
func (r *rollout) waiting() []string {
	var missing []string
	for _, rel := range r.releases(r.order) {
		if lead := rel.lead(); rel.isGroup() && (lacksRollout(lead) || lead.RolloutStatus.Phase != model.RolloutComplete) {
			missing = append(missing, rel.name()+" "+rel.whyOpen())
			continue
		}
		for _, d := range rel {
			if text := r.lackOf(d.Key); text != "" {
				missing = append(missing, text)
			}
		}
	}
	if len(missing) == 0 {
		missing = append(missing, "the servers did not confirm the state")
	}
	return missing
}

// lackOf describes what a deployment still lacks, or returns "".
func (r *rollout) lackOf(key string) string {
	d, known := r.deployments[key]
	switch {
	case !known:
		return "deployment/" + key + " could not be read"
	case !runs(d):
		return fmt.Sprintf("deployment/%s is %s: %s", key, show.ConditionText(d), r.reason(d))
	case r.behind[key]:
		return "deployment/" + key + " still runs the previous version of its package (rollout status tells why)"
	}
	return ""
}

// Applied is a deployment that was sent, and the index of the write.
type Applied struct {
	Key   string
	Index uint64
	// Generation after the write.
	Generation uint64
	// Repackaged is true if its package was changed just before. The deployment may not have been
	// reconciled with that change yet.
	Repackaged bool
	// Changed is true if the write changed the deployment.
	Changed bool
	// Contents identifies the units that the write has asked for, if the server has said so.
	Contents []string
}

// PrintUnits prints the table of what was applied.
func PrintUnits(ctx context.Context, env *cli.Env, c *client.Client, applied []Applied) error {
	p := commands{env}

	r := &rollout{p: p, c: c, applied: map[string]Applied{}}
	for _, a := range applied {
		r.order = append(r.order, a.Key)
	}
	r.reset()
	if err := r.look(ctx); err != nil {
		return err
	}
	r.table().Write(p.Out)
	return nil
}
