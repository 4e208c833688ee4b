package kube_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Fault: a Secret is rotated while calls go on; later it is missing, and then the Deployment is.
// Expected: no call fails, the data grid stays, and done means that no pod has the old value. The
// unit keeps serving, and what the CRM writes later replaces no pod.
func TestRestartOfFunctionsUnderLoad(t *testing.T) {
	t.Parallel()
	const secret = "oaas.shop.a-name-that-is-long-enough-to-make-the-message-longer-than-others"
	p, ctx := newPlatform(t), t.Context()
	if _, err := p.RestartFunctions(ctx, "u"); !errors.Is(err, kube.ErrNotYet) {
		t.Errorf("got %v for a unit that does not exist yet", err)
	}
	wanted := functions("cart:1")
	wanted[0].Secrets = []string{secret}
	look := func() kube.State {
		t.Helper()
		state, err := p.ObserveUnit(ctx, "u", wanted)
		if err != nil {
			t.Fatal(err)
		}
		return state
	}
	change := func() {
		t.Helper()
		p.until("change", func() error { return p.Change(ctx, "u", wanted) })
		p.pass(time.Minute)
		p.until("resume", func() error { return p.SyncSecrets(ctx, "u", wanted) })
		p.pass(time.Minute)
	}
	p.deploy("u", "cart:1")
	p.until("protect", func() error { return p.ReadAndProtect(ctx) })
	change()
	gateway, grid := p.cluster.Gateway(), look().Grid
	p.until("put", func() error { return gateway.Put("shop.Cart", "c", []byte("x")) })

	// restart calls the function until the restart has the wanted result, and returns its messages.
	restart := func(want model.ClusterRestart) (messages []string) {
		t.Helper()
		if got, err := p.RestartFunctions(ctx, "u"); err != nil || got.State != model.RestartUnderWay {
			t.Fatalf("got %+v, %v", got, err)
		}
		for range 60 {
			got, err := p.FunctionsRestarted(ctx, "u")
			if _, failed := gateway.Invoke("shop.Cart", "c", "add"); err != nil || failed != nil {
				t.Fatal(err, failed)
			}
			if got == want {
				return slices.Compact(messages)
			}
			if s := look(); want.Message == "" && (!s.Ready || !s.SpecApplied || !s.Protected || s.Message != "") {
				t.Fatalf("the unit does not count as serving: %+v", s)
			}
			messages = append(messages, got.Message)
			p.pass(time.Second)
		}
		t.Fatalf("got %q, want %+v", slices.Compact(messages), want)
		return nil
	}
	p.cluster.RotateSecret(secret)
	if got, want := restart(model.ClusterRestart{State: model.RestartDone}), []string{"new pods are starting", "old pods are stopping"}; !slices.Equal(got, want) {
		t.Errorf("got the steps %q, want %q", got, want)
	}
	for range 10 {
		if got, err := gateway.Invoke("shop.Cart", "c", "add"); err != nil || got.Secrets != secret+"#1" {
			t.Fatalf("got %+v, %v, want the rotated value", got, err)
		}
	}

	sets := p.cluster.ReplicaSets("u")
	wanted[0].ProvisionConfig.MinScale = new(uint32(2))
	change()
	if got := p.cluster.ReplicaSets("u"); len(got) != len(sets) || !look().UpToDate {
		t.Errorf("got the ReplicaSets %q after the CRM scaled the function, and %q before", got, sets)
	}

	p.cluster.SetFaults(sim.Faults{MissingSecrets: []string{secret}})
	restart(model.ClusterRestart{State: model.RestartUnderWay, OldPods: true, Message: "the Secret " + secret +
		" does not exist; to create it, run kubectl -n edge create secret generic " + secret + " --from-literal=KEY=VALUE"})
	if s := look(); !s.Ready || !strings.Contains(s.Message, secret) || s.Grid != grid || p.platform.Lost("shop.Cart") != (sim.Losses{}) {
		t.Errorf("got %+v, want the reason, the old pods and the data grid %+v", s, grid)
	}

	if err := p.cluster.DeleteObject("deployments", "u"); err != nil {
		t.Fatal(err)
	}
	if _, err := p.RestartFunctions(ctx, "u"); err == nil || !strings.Contains(err.Error(), "function add has no Deployment") {
		t.Errorf("got %v without a Deployment", err)
	}
}
