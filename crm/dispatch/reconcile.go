package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// reconcile checks one deployment, records the intent and the latest results, and then starts the
// calls that are due. It does not wait for them: each result queues the deployment again. So a
// hung cluster delays neither the worker nor the records of other clusters.
//
// again is the time until the next reconcile if nothing happens earlier; 0 means that only an event
// triggers one.
func (r *run) reconcile(ctx context.Context, key string) (again time.Duration, err error) {
	if left := r.pauseLeft(key); left > 0 {
		return left, nil
	}
	r.metrics.reconciles.Inc()
	s, exists, err := r.load(ctx, key)
	if err != nil {
		return r.backoff(key), err
	}
	if !exists {
		r.forget(key)
		return 0, nil
	}
	if r.seek(ctx, s) {
		return 0, nil // the search queues the deployment again when it ends
	}
	pending := r.takePending(key)
	in, err := r.readInput(ctx, s, pending)
	if err != nil {
		return r.backoff(key), err
	}
	if in.NeedsFormat {
		raised, err := r.raiseFormat(ctx)
		if raised {
			s.Format = storage.ContentFormat
			in, err = r.readInput(ctx, s, pending)
		}
		if err != nil {
			return r.backoff(key), err
		}
	}
	switch waits, err := r.judgeReplaced(ctx, in); {
	case err != nil:
		return r.backoff(key), err
	case waits:
		return 0, nil
	}
	d := decision.Decide(in)
	in.Desired = d.Desired
	// If recording fails, the results are kept for the next reconcile.
	if err := r.carryOut(ctx, in, d); err != nil {
		return r.backoff(key), err
	}
	if d.Forget {
		r.forget(key)
		r.deps.Logger.Info("deployment removed", "deployment", key, "request_id", s.Deployment.MadeBy().ID)
		return 0, nil
	}
	r.recorded(key, d)
	r.pace(in, d)
	r.settle(key, pending, in.Desired)
	r.backUpFirst(ctx, key, d.Observed.Revision, d.Backups)
	r.rescueObjects(ctx, key, d.Units)
	if d.ReturnTo != nil {
		if err := r.returnTo(ctx, in.Stored, *d.ReturnTo); err != nil {
			return r.backoff(key), err
		}
		return 0, nil // the change itself triggers another reconcile
	}
	again = decision.Sooner(d.Again, r.dispatch(ctx, &in, &d))
	again = decision.Sooner(again, r.callChecks(ctx, in, d))
	again = decision.Sooner(again, r.fetchModules(ctx, key, d.Fetches))
	again = decision.Sooner(again, r.lookForCopies(ctx, in, d))
	if in.NeedsFormat {
		again = decision.Sooner(again, formatRetry)
	}
	if d.RecordsReturn(in) {
		r.queue.Add(key) // the rollback itself is the next step
	}
	return decision.Sooner(again, r.note(key, in.Desired, d)), nil
}

// capabilitiesOf returns how a cluster's CRM handles units, or the zero value if the cluster does not
// exist.
func (r *run) capabilitiesOf(cluster string) plan.Capabilities {
	view, exists := r.deps.Inventory.Cluster(cluster)
	if !exists {
		return plan.Capabilities{}
	}
	return view.Capabilities()
}

// planner returns a function that plans a deployment. The function returns the cached plan if the
// inputs have not changed.
func (r *run) planner(ctx context.Context, s decision.Stored, shardType, noVolume string, inMemory bool) (func([]model.AvoidedCluster) (plan.Plan, error), error) {
	if s.Package == nil || s.Deployment.DeletionRequestedAt != nil {
		return nil, nil
	}
	r.mu.Lock()
	kept, epoch := r.cacheOf(s.Deployment.Key).plan, r.epoch
	r.mu.Unlock()
	if kept != nil && (noVolume != "" || inMemory || kept.plan.ShardType != shardType) {
		kept = nil
	}
	if !kept.holds(s, s.Deployment.AvoidedClusters, epoch) {
		// The inventory must include everything committed before this state, such as a cluster that
		// the deployment names.
		ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
		defer cancel()
		if err := r.deps.Inventory.WaitFor(ctx, s.Index); err != nil {
			return nil, fmt.Errorf("wait for inventory: %w", err)
		}
	}
	return func(avoided []model.AvoidedCluster) (plan.Plan, error) {
		if kept.holds(s, avoided, epoch) {
			return kept.plan, nil
		}
		d := s.Deployment
		d.AvoidedClusters = avoided
		in := r.inputWithoutClusters(d, *s.Package)
		in.Have = s.Units
		in.ShardType, in.Before, in.NoVolume, in.FoundInMemory = shardType, s.Revision, cmp.Or(noVolume, in.NoVolume), inMemory
		made, err := r.makePlan(in)
		if err == nil {
			r.mu.Lock()
			k := r.cacheOf(d.Key)
			k.plan = &keptPlan{
				generation: d.Generation, pkg: s.Package.ResourceVersion,
				placed: made.Placed, avoided: avoided, epoch: epoch, plan: made, made: time.Now(),
			}
			r.mu.Unlock()
		}
		return made, err
	}, nil
}

// carryOut records a decision.
func (r *run) carryOut(ctx context.Context, in decision.Input, d decision.Decision) error {
	for i := range d.Amended {
		if err := r.recordRevision(ctx, in, &d.Amended[i]); err != nil {
			return err
		}
	}
	command := in.Command(d)
	if command == nil {
		return nil
	}
	for _, part := range split(*command) {
		if err := r.record(ctx, part); err != nil {
			return err
		}
	}
	for _, event := range d.Events {
		r.deps.Logger.Info("deployment event", "deployment", event.Name, "reason", event.Reason, "message", event.Message, "cluster", event.Cluster, "request_id", event.RequestID)
	}
	return nil
}

// recordRevision commits a change to a stored revision.
func (r *run) recordRevision(ctx context.Context, in decision.Input, revision *model.Revision, events ...model.Event) error {
	d := &in.Stored.Deployment
	return r.record(ctx, storage.RecordUnitStatus{
		Deployment: d.Key, Generation: d.Generation, Created: *cmp.Or(d.CreatedAt, &time.Time{}), Revision: revision, Events: events,
	})
}

// maxRecords limits the unit records per command. A log entry has a size limit, and a deployment
// may have more units than fit into one.
const maxRecords = 500

// split cuts a command into parts of at most maxRecords. The last part carries the status of the
// whole deployment. An interruption between two parts is as harmless as one before the first: the
// next reconcile does the rest.
func split(command storage.RecordUnitStatus) []storage.RecordUnitStatus {
	var parts []storage.RecordUnitStatus
	for len(command.Put)+len(command.Remove) > maxRecords {
		part := storage.RecordUnitStatus{Deployment: command.Deployment, Generation: command.Generation, Created: command.Created}
		puts := min(maxRecords, len(command.Put))
		removes := min(maxRecords-puts, len(command.Remove))
		part.Put, command.Put = command.Put[:puts], command.Put[puts:]
		part.Remove, command.Remove = command.Remove[:removes], command.Remove[removes:]
		parts = append(parts, part)
	}
	return append(parts, command)
}

// record commits a command on behalf of this leader run. A conflict means that the deployment or
// the leader has changed, so the deployment must be reconciled again.
func (r *run) record(ctx context.Context, command storage.RecordUnitStatus) error {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	r.metrics.writes.Inc()
	// gofail: var intentBeforeRecord struct{}
	result, err := r.deps.Store.Apply(ctx, storage.Request{Command: command, LeaderTerm: r.term})
	if err != nil {
		return fmt.Errorf("record state of deployment %s: %w", command.Deployment, err)
	}
	r.mu.Lock()
	k := r.cacheOf(command.Deployment)
	k.written, k.generation = result.Index, command.Generation
	r.mu.Unlock()
	return nil
}

// returnTo replaces a deployment's document with an earlier one. The decision is already recorded,
// so the next leader carries it out if this run does not. It never overwrites a change that a user
// made in the meantime.
func (r *run) returnTo(ctx context.Context, s decision.Stored, d model.Deployment) error {
	document, err := model.EncodeDeployment(d)
	if err != nil {
		return fmt.Errorf("encode deployment %s: %w", s.Deployment.Key, err)
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	r.metrics.writes.Inc()
	r.metrics.rollbacks.Inc()
	// gofail: var wishBeforeRecord struct{}
	by := s.Deployment.MadeBy()
	_, err = r.deps.Store.Apply(ctx, storage.Request{LeaderTerm: r.term, From: storage.From{RequestID: by.ID, TraceParent: by.TraceParent}, Command: storage.PutDeployment{
		Key: s.Deployment.Key, Mode: storage.Update, IfMatch: s.Deployment.ResourceVersion,
		Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments(),
	}})
	if err != nil {
		return fmt.Errorf("return deployment %s to an earlier revision: %w", s.Deployment.Key, err)
	}
	return nil
}

// note remembers whether a deployment would use another cluster if it could. It returns when to
// plan it again even without a change, or 0 for never.
func (r *run) note(key string, desired status.Desired, d decision.Decision) time.Duration {
	another, soon := wants(desired, d.Observed)
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	if another {
		r.wanting[key] = true
	} else {
		delete(r.wanting, key)
	}
	if !soon {
		return 0
	}
	k.plan = nil // otherwise the cached plan would be reused
	return wait.Jitter(r.cfg.ReplanInterval, 0.2)
}
