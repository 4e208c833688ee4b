package dispatch

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// lastWrite holds the Raft log index of this leader's last command about a deployment, and the deployment's generation
// in that command.
type lastWrite struct{ index, generation uint64 }

// recordDecisions records the decisions about a group's members, or about one deployment.
func (x *records) recordDecisions(ctx context.Context, g decision.Group, decisions []decision.Decision) error {
	for _, w := range g.Writes(decisions) {
		if err := x.record(ctx, w); err != nil {
			return err
		}
	}
	for i := range decisions {
		for _, event := range decisions[i].Events {
			x.deps.Logger.Info("deployment event", "deployment", event.Name, "reason", event.Reason, "message", event.Message, "cluster", event.Cluster, "request_id", event.RequestID)
		}
	}
	return nil
}

// record commits a Raft command with this leader's term. A conflict means that a deployment or the leader has changed,
// so the deployments must be reconciled again.
func (x *records) record(ctx context.Context, w decision.Write) error {
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	x.metrics.writes.Inc()
	// gofail: var intentBeforeRecord struct{}
	result, err := x.deps.Store.Apply(ctx, storage.Request{Command: w.Command(), LeaderTerm: x.term})
	if err != nil {
		return fmt.Errorf("record state of deployment %s: %w", w[0].Deployment, err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, member := range w {
		x.written[member.Deployment] = lastWrite{result.Index, member.Generation}
	}
	return nil
}

// lastIndex returns the log index of this leader's last command about a deployment, or 0.
func (x *records) lastIndex(key string) uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.written[key].index
}

// returnTo carries out a rollback: it replaces the document of each deployment in g with an earlier one. The decision
// to roll back is already recorded, so the next leader carries it out if this one does not. returnTo never overwrites a
// change that a user made in the meantime.
func (x *records) returnTo(ctx context.Context, g decision.Group, decisions []decision.Decision) error {
	var puts []storage.Command
	for i := range g {
		stored, d := &g[i].Stored.Deployment, decisions[i].RollbackTo
		document, err := model.EncodeDeployment(*d)
		if err != nil {
			return fmt.Errorf("encode deployment %s: %w", stored.Key, err)
		}
		puts = append(puts, storage.PutDeployment{
			Key: stored.Key, Mode: storage.Update, IfMatch: stored.ResourceVersion,
			Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments(),
		})
	}
	command := puts[0]
	if len(puts) > 1 {
		command = storage.Together{Commands: puts}
	}
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	x.metrics.writes.Inc()
	x.metrics.rollbacks.Inc()
	// gofail: var wishBeforeRecord struct{}
	by := g[0].Stored.Deployment.MadeBy()
	_, err := x.deps.Store.Apply(ctx, storage.Request{LeaderTerm: x.term, From: storage.From{RequestID: by.ID, TraceParent: by.TraceParent}, Command: command})
	if err != nil {
		return fmt.Errorf("return deployment %s to an earlier revision: %w", g[0].Stored.Deployment.Key, err)
	}
	return nil
}

// recognize compares an event of the store's watch with this leader's last write for the same deployment. known means
// that the deployment has the same generation in both, so the leader has already seen that desired state. ours means
// that, in addition, the leader made the change itself or has already acted on it. The log index alone cannot tell,
// because one log entry may hold several changes.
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
