package dispatch

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestOwnChangesAreNoNews: a run reconciles changes made by others, even if they share an index
// with its own command.
func TestOwnChangesAreNoNews(t *testing.T) {
	t.Parallel()
	r := (&Dispatcher{cfg: DefaultConfig()}).newRun(t.Context(), 1)
	r.records.written["cart"] = lastWrite{index: 5, generation: 2}
	document := func(generation uint64) []byte {
		return storage.BuildDocument(storage.Stamp{ResourceVersion: 5, Generation: generation}, nil, []byte(`"key":"cart"}`))
	}
	for i, c := range []struct {
		event       storage.Event
		known, ours bool
	}{
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 5, Document: document(2)}, true, true},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 4, Document: document(2)}, true, true},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 5, Document: document(3)}, false, false},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 6, Document: document(2)}, true, false},
		{storage.Event{Type: storage.EventPut, Key: "other", Index: 5, Document: document(2)}, false, false},
		{storage.Event{Type: storage.EventDelete, Key: "cart", Index: 5}, false, false},
		{storage.Event{Type: storage.EventPut, Key: "cart", Index: 5, Document: []byte("?")}, false, false},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			if known, ours := r.records.recognize(c.event); known != c.known || ours != c.ours {
				t.Errorf("%+v: got %v and %v, want %v and %v", c.event, known, ours, c.known, c.ours)
			}
		})
	}
}

func TestSplit(t *testing.T) {
	t.Parallel()
	whole := storage.RecordUnitStatus{Deployment: "d", Generation: 3, Observed: &model.DeploymentObserved{}}
	for i := range 2*maxRecords + 7 {
		whole.Put = append(whole.Put, model.UnitStatus{Cluster: "a", ID: fmt.Sprint(i)})
		whole.Remove = append(whole.Remove, storage.UnitRef{Cluster: "b", Unit: fmt.Sprint(i)})
	}
	var joined storage.RecordUnitStatus
	parts := split(whole)
	for i, part := range parts {
		if n := len(part.Put) + len(part.Remove); n > maxRecords || n == 0 {
			t.Errorf("part %d: got %d records, want 1 to %d", i, n, maxRecords)
		}
		if last := i == len(parts)-1; (part.Observed != nil) != last || part.Deployment != "d" || part.Generation != 3 {
			t.Errorf("part %d: got %+v, want the observed state in the last alone", i, part.Observed)
		}
		joined.Put, joined.Remove = append(joined.Put, part.Put...), append(joined.Remove, part.Remove...)
	}
	if !slices.Equal(joined.Put, whole.Put) || !slices.Equal(joined.Remove, whole.Remove) {
		t.Error("the parts are not the whole")
	}
	if got := split(storage.RecordUnitStatus{Deployment: "d", Forget: true}); len(got) != 1 || !got[0].Forget {
		t.Errorf("small: got %+v, want it as it is", got)
	}
}

// How calls count for the circuit breaker: a refusal counts as a response, and a call that was
// never made does not.
func TestCallsTellOfTheirCluster(t *testing.T) {
	t.Parallel()
	lost := &crm.CallError{Class: crm.ClassRetryable}
	for name, test := range map[string]struct {
		err, want error
		says      bool
	}{
		"success":              {nil, nil, true},
		"no answer":            {lost, lost, true},
		"refusal":              {&crm.CallError{Class: crm.ClassTerminal, Status: 422}, nil, true},
		"unit is unknown":      {&crm.CallError{Class: crm.ClassNotFound, Status: 404}, nil, true},
		"term is old":          {&crm.CallError{Class: crm.ClassFenced, Status: 409}, nil, true},
		"caller gave up":       {&crm.CallError{Class: crm.ClassCanceled}, nil, false},
		"unusable credentials": {&crm.CallError{Class: crm.ClassTerminal, NotSent: true}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			says, got := aboutCluster(test.err)
			if !errors.Is(got, test.want) || says != test.says {
				t.Errorf("got %v, %v; want %v, %v", got, says, test.want, test.says)
			}
		})
	}
}

func TestDrainedClusterIsOnlyCordonedUntilItIsAvoided(t *testing.T) {
	t.Parallel()
	clusters := func() []plan.Cluster {
		return []plan.Cluster{{Name: "a", Draining: true}, {Name: "b", Draining: true}, {Name: "c", Draining: true}, {Name: "d"}}
	}
	d := model.Deployment{}
	d.PlacedOn = []model.PlacedCluster{{Cluster: "a"}, {Cluster: "b"}, {Cluster: "d"}}
	d.AvoidedClusters = []model.AvoidedCluster{{Cluster: "b"}}
	got := planClusters(clusters(), d)
	for i, want := range []plan.Cluster{{Name: "a", Cordoned: true}, {Name: "b", Draining: true}, {Name: "c", Draining: true}, {Name: "d"}} {
		if got[i].Cordoned != want.Cordoned || got[i].Draining != want.Draining {
			t.Errorf("%s: got cordoned %v, draining %v; want %v, %v", want.Name, got[i].Cordoned, got[i].Draining, want.Cordoned, want.Draining)
		}
	}
}
