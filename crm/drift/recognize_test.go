package drift

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// TestOrphanThatSaysWhoseItIs: if adoption is on, a unit whose note names a known deployment is
// handed to that deployment. A unit of an unknown deployment is reported.
func TestOrphanThatSaysWhoseItIs(t *testing.T) {
	t.Parallel()
	for policy, want := range map[OrphanPolicy][]string{
		OrphanAdopt:  {"found p cart " + unit(0), "wake cart"},
		OrphanReport: {},
	} {
		t.Run(string(policy), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.cfg.OrphanPolicy = policy
			server := sim.StartForTest(t, sim.Config{Name: "p", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
			dir := filepath.Join(w.secrets, "p")
			if err := errors.Join(os.MkdirAll(dir, 0o700), server.WriteKubeconfig(filepath.Join(dir, "kubeconfig"))); err != nil {
				t.Fatal(err)
			}
			w.register(model.Cluster{Name: "p", BaseURL: server.GRPCURL(), Protocol: model.ProtocolGRPC, Kubernetes: &model.ClusterKubernetes{}})
			client, _ := w.fleet.Client("p")
			w.leave(client, "cart", unit(0))
			w.leave(client, "other", unit(1))
			l := w.comparer("p", 1)
			for range 2 {
				l.checkOnce(t.Context())
			}
			if diff := cmp.Diff(w.sink.list(), want); diff != "" {
				t.Errorf("got -, want +\n%s", diff)
			}
			l.checkOnce(t.Context())
			if told := w.events("p"); !slices.Contains(told, "OrphanFound "+unit(1)) || slices.Contains(told, "OrphanFound "+unit(0)) != (policy == OrphanReport) {
				t.Errorf("events: got %v", told)
			}
		})
	}
}

// leave has a cluster of the platform run a unit with its note, as a control plane leaves it.
func (w *world) leave(client crm.Client, deployment, id string) {
	w.t.Helper()
	image := "img:1"
	content := model.DeploymentUnit{
		ID: id, DeploymentKey: deployment, PackageName: "shop", ClassKey: "Cart", TargetEnv: "p", TargetCluster: "p",
		Functions: []model.FunctionDeploymentSpec{{FunctionKey: "add", ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}},
		ODGM:      &model.UnitODGM{},
	}
	if _, err := client.Deploy(w.t.Context(), crm.Origin{}, content); err != nil {
		w.t.Fatal(err)
	}
	watcher := crm.AccessOf(client).Kubernetes
	if watcher == nil {
		w.t.Fatal("there is no access to the cluster's Kubernetes")
	}
	until(w.t, "unit "+id+" has its note", func() bool {
		if _, err := watcher.SyncUnit(w.t.Context(), crm.Origin{}, unitphase.Question{ID: id, Wanted: content, Note: crm.Note{Unit: id, Deployment: deployment, GridDigest: "g"}}); err != nil {
			return false
		}
		notes, err := watcher.UnitNotes(w.t.Context(), crm.Origin{}, "shop.Cart")
		return err == nil && slices.ContainsFunc(notes, func(n crm.Note) bool { return n.Unit == id && n.Deployment == deployment })
	})
}

// Fault: Another control plane makes a unit after the dispatcher has listed the cluster's notes.
// Expected: The next check tells the dispatcher, even if orphans are only reported.
func TestUnknownUnitsAreAnnounced(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.hold("a", unit(0))
	w.record("a", unit(0), model.UnitRunning)
	l := w.comparer("a", 1)
	l.checkOnce(t.Context())
	if got := w.sink.unknown.Load(); got != 0 {
		t.Errorf("got %d reports while every unit has a record, want none", got)
	}
	w.hold("a", unit(1))
	l.checkOnce(t.Context())
	if got := w.sink.unknown.Load(); got != 1 {
		t.Errorf("got %d reports of the unknown unit, want 1", got)
	}
}

// Fault: A stolen site shows a unit whose note names a deployment that is not meant for it.
// Expected: The note counts only if the site's weight lets any deployment run there.
func TestASiteCannotClaimAForeignDeployment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, weight := range []uint32{0, 100} {
		w.register(model.Cluster{Name: "site", BaseURL: model.SiteURL("site"), Weight: &weight})
		if got := w.comparer("site", 1).deployed(t.Context(), "cart"); got != (weight > 0) {
			t.Errorf("weight %d: the note counts: %v", weight, got)
		}
	}
}
