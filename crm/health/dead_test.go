package health

import (
	"context"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// unavailable is what an ingress says that has lost its CRM.
func unavailable(context.Context) (model.ClusterHealth, error) {
	return model.ClusterHealth{}, &crm.CallError{Class: crm.ClassRetryable, Message: "answered 503, but the response is not from a CRM"}
}

// TestDeadClusterIsUnhealthyWithinTenSeconds: with the defaults, however it died, and at
// whatever moment between two probes.
//
// Fault: A cluster's CRM dies.
// Expected: Unhealthy on every node within 10 s on default settings, however it died.
func TestDeadClusterIsUnhealthyWithinTenSeconds(t *testing.T) {
	t.Parallel()
	for name, dead := range map[string]func(context.Context) (model.ClusterHealth, error){
		"nobody listens": refuses, "an ingress answers": unavailable, "silence": hangs,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(cfg *Config, _ *Deps) { *cfg = DefaultConfig() }, 41, func(w *world) {
				defer w.lead()()
				pass(time.Minute)
				for n := range 40 {
					w.crm(nth(n)).become(dead)
				}
				pass(10 * time.Second)
				for n := range 40 {
					w.want(nth(n), lost)
				}
				w.want(nth(40), healthy)
			})
		})
	}
}

// TestOneLostAnswerChangesNothing: whether a probe fails or waits in vain, the next one
// finds the cluster well, and nobody is told of it.
//
// Fault: One probe is missed.
// Expected: It is repeated after a second; nothing changes.
func TestOneLostAnswerChangesNothing(t *testing.T) {
	t.Parallel()
	for name, hiccup := range map[string]func(context.Context) (model.ClusterHealth, error){
		"nobody listens": refuses, "an ingress answers": unavailable, "silence": hangs,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(cfg *Config, _ *Deps) { *cfg = DefaultConfig() }, 1, func(w *world) {
				defer w.lead()()
				pass(time.Minute)
				records, probes := w.store.count(), len(w.crm(nth(0)).probes())
				w.crm(nth(0)).become(func(ctx context.Context) (model.ClusterHealth, error) {
					w.crm(nth(0)).become(well)
					return hiccup(ctx)
				})
				for len(w.crm(nth(0)).probes()) == probes {
					pass(50 * time.Millisecond)
				}
				pass(1200 * time.Millisecond)
				if got := len(w.crm(nth(0)).probes()) - probes; got != 2 {
					t.Errorf("probes soon after the one that was lost: got %d with it, want 2", got)
				}
				pass(time.Minute)
				w.want(nth(0), healthy)
				if got := w.store.count() - records; got != 0 {
					t.Errorf("records: got %d, want none", got)
				}
			})
		})
	}
}
