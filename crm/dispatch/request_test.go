package dispatch

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestRequestIsTold: the calls, events and revision that result from a request carry its id, even
// if another leader does the work.
func TestRequestIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		request := func(id string, d model.Deployment) {
			t.Helper()
			document, err := model.EncodeDeployment(d)
			if err != nil {
				t.Fatal(err)
			}
			_, err = w.store.Apply(t.Context(), storage.Request{From: storage.From{RequestID: id, TraceParent: parent}, Command: storage.PutDeployment{
				Key: d.Key, Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments(),
			}})
			if err != nil {
				t.Fatal(err)
			}
		}
		request("one", cart("a"))
		stop := w.lead(1)
		w.running()
		w.converged()
		seen := len(w.sims["a"].Calls(0))
		for _, call := range w.sims["a"].Calls(0) {
			if call.CorrelationID != "one" || call.Traceparent != parent {
				t.Errorf("got call %+v, want it to tell of request one", call)
			}
		}
		stop()
		request("two", cart("a", "b"))
		w.lead(2)
		w.running()
		w.converged()
		if calls := w.sims["a"].Calls(0)[seen:]; slices.ContainsFunc(calls, func(c sim.Call) bool { return c.CorrelationID != "two" }) {
			t.Errorf("got calls %+v, want all to tell of request two", calls)
		}
		ids := map[string]bool{}
		for _, event := range w.eventList("cart") {
			ids[event.RequestID] = true
		}
		if !ids["one"] || !ids["two"] || len(ids) != 2 {
			t.Errorf("events tell of the requests %v", ids)
		}
		if revisions := w.revisions(); revisions[0].RequestID != "one" {
			t.Errorf("got revision %+v, want it to tell of request one", revisions[0])
		}
	})
}

// TestSenderIsTold: a revision and its immediate effects name the user who changed the deployment
// or its package. Later effects name no user.
func TestSenderIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		ana, ben := model.ChangedBy{By: "token:a", ByName: "ana"}, model.ChangedBy{By: "local:0"}
		put := func(d model.Deployment, by model.ChangedBy) {
			t.Helper()
			command, err := storage.NewPutDeployment(d, storage.Upsert, 0)
			if err == nil {
				_, err = w.store.Apply(t.Context(), storage.Request{From: storage.From{RequestID: "r", By: by}, Command: command})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		put(cart("a"), ana)
		w.lead(1)
		w.running()
		w.converged()
		command, err := storage.NewPutPackage(shop("shop:2"), storage.Update, 0)
		if err == nil {
			_, err = w.store.Apply(t.Context(), storage.Request{From: storage.From{By: ben}, Command: command})
		}
		if err != nil {
			t.Fatal(err)
		}
		until(t, "the new revision", func() bool { return len(w.revisions()) == 2 })
		w.phase(model.RolloutComplete)
		for i, want := range []model.ChangedBy{ana, ben} {
			if revisions := w.revisions(); len(revisions) != 2 || revisions[i].ChangedBy != want {
				t.Errorf("got revisions %+v, want number %d by %+v", revisions, i+1, want)
			}
		}
		told := map[string]model.ChangedBy{}
		for _, event := range w.eventList("cart") {
			told[event.Reason] = event.ChangedBy
		}
		if told["Placed"] != ana || told["RolloutStarted"] != ben || told["RolloutComplete"] != (model.ChangedBy{}) {
			t.Errorf("events are by %+v", told)
		}
	})
}
