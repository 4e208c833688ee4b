package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// lastWrite is the index of the last command about a deployment, and the generation in that command.
type lastWrite struct{ index, generation uint64 }

// recordDecision records a decision.
func (x *records) recordDecision(ctx context.Context, in decision.Input, d decision.Decision) error {
	for i := range d.Amended {
		if err := x.recordRevision(ctx, in, &d.Amended[i]); err != nil {
			return err
		}
	}
	command := in.Command(d)
	if command == nil {
		return nil
	}
	for _, part := range split(*command) {
		if err := x.record(ctx, part); err != nil {
			return err
		}
	}
	for _, event := range d.Events {
		x.deps.Logger.Info("deployment event", "deployment", event.Name, "reason", event.Reason, "message", event.Message, "cluster", event.Cluster, "request_id", event.RequestID)
	}
	return nil
}

// recordRevision commits a change to a stored revision.
func (x *records) recordRevision(ctx context.Context, in decision.Input, revision *model.Revision, events ...model.Event) error {
	d := &in.Stored.Deployment
	return x.record(ctx, storage.RecordUnitStatus{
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
func (x *records) record(ctx context.Context, command storage.RecordUnitStatus) error {
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	x.metrics.writes.Inc()
	// gofail: var intentBeforeRecord struct{}
	result, err := x.deps.Store.Apply(ctx, storage.Request{Command: command, LeaderTerm: x.term})
	if err != nil {
		return fmt.Errorf("record state of deployment %s: %w", command.Deployment, err)
	}
	x.mu.Lock()
	x.written[command.Deployment] = lastWrite{result.Index, command.Generation}
	x.mu.Unlock()
	return nil
}

// returnTo replaces a deployment's document with an earlier one. The decision is already recorded,
// so the next leader carries it out if this run does not. It never overwrites a change that a user
// made in the meantime.
func (x *records) returnTo(ctx context.Context, s decision.Stored, d model.Deployment) error {
	document, err := model.EncodeDeployment(d)
	if err != nil {
		return fmt.Errorf("encode deployment %s: %w", s.Deployment.Key, err)
	}
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	x.metrics.writes.Inc()
	x.metrics.rollbacks.Inc()
	// gofail: var wishBeforeRecord struct{}
	by := s.Deployment.MadeBy()
	_, err = x.deps.Store.Apply(ctx, storage.Request{LeaderTerm: x.term, From: storage.From{RequestID: by.ID, TraceParent: by.TraceParent}, Command: storage.PutDeployment{
		Key: s.Deployment.Key, Mode: storage.Update, IfMatch: s.Deployment.ResourceVersion,
		Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments(),
	}})
	if err != nil {
		return fmt.Errorf("return deployment %s to an earlier revision: %w", s.Deployment.Key, err)
	}
	return nil
}

// recognize reports whether this run knows the generation in an event: its last command was accepted with this
// generation, so it had seen the full desired state by then. ours means that it also made the change itself, or has
// already acted on it. The index alone can't tell, because one index may hold several changes.
func (x *records) recognize(event storage.Event) (known, ours bool) {
	if event.Type != storage.EventPut {
		return false, false
	}
	stamp, err := storage.ReadStamp(event.Document)
	if err != nil {
		return false, false // the reconcile decodes the whole document and reports the error
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	last, exists := x.written[event.Key]
	known = exists && stamp.Generation == last.generation
	return known, known && event.Index <= last.index
}
