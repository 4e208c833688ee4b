package httpapi_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// If a change would delete a platform data grid and its objects, the plan says so, and the change
// waits until exactly that plan is approved.
func TestLoseObjects(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"POST", clusters, `{"name":"real","base_url":"http://real:8088","protocol":"grpc"}`, nil}), 201)
	a.setHealth("real", model.ClusterHealthy, nil)
	body := `{"key":"d","package_name":"shop","class_key":"K","target_envs":["real"],"odgm":{"collections":["c"]}}`
	a.must(a.do(call{"PUT", deps + "/d", body, nil}), 201)
	type waiting struct {
		Waits string
		Units []struct{ ID string }
	}
	first := decode[waiting](t, a.must(a.get(deps+"/d/plan"), 200).body)
	if first.Waits != "" || len(first.Units) != 1 {
		t.Fatalf("a first plan: got %+v, want one unit and nothing to wait for", first)
	}
	unit := first.Units[0].ID
	a.apply(storage.RecordUnitStatus{Deployment: "d", Generation: 1, Put: []model.UnitStatus{
		{ID: unit, DeploymentKey: "d", Cluster: "real", Generation: 1, Phase: model.UnitRunning, UnitCall: model.UnitCall{CRMID: unit}},
	}})
	if got := decode[map[string]any](t, a.must(a.do(call{"POST", deps + "/d/lose-objects", "", nil}), 200).body); got["status"] != "unchanged" {
		t.Errorf("allowed where nothing is lost: got %v, want unchanged", got)
	}

	another := strings.Replace(body, `["c"]`, `["c","d"]`, 1)
	dry := decode[waiting](t, a.must(a.do(call{"PUT", deps + "/d?dry_run=true", another, nil}), 200).body)
	a.must(a.do(call{"PUT", deps + "/d", another, nil}), 200)
	stored := decode[waiting](t, a.must(a.get(deps+"/d/plan"), 200).body)
	for what, got := range map[string]waiting{"dry run": dry, "plan": stored} {
		if got.Waits != "it would lose the objects of shop.K in real" {
			t.Errorf("%s: got %q, want it to name the class and the cluster", what, got.Waits)
		}
	}
	if got := decode[map[string]any](t, a.must(a.do(call{"POST", deps + "/d/lose-objects", "", nil}), 200).body); got["status"] != "allowed" {
		t.Errorf("got %v, want allowed", got)
	}
	if got := decode[waiting](t, a.must(a.get(deps+"/d/plan"), 200).body); got.Waits != "" {
		t.Errorf("once it was allowed: got %q, want nothing to wait for", got.Waits)
	}
	// A different plan needs a new approval.
	third := strings.Replace(a.document("d"), `"d"]`, `"d","e"]`, 1)
	a.must(a.do(call{"PUT", deps + "/d", third, nil}), 200)
	if got := decode[waiting](t, a.must(a.get(deps+"/d/plan"), 200).body); got.Waits == "" {
		t.Error("another plan: got nothing to wait for, want it to wait again")
	}
}

// document is a stored deployment as clients write it back.
func (a *api) document(key string) string {
	a.t.Helper()
	d := decode[model.Deployment](a.t, a.must(a.get(deps+"/"+key), 200).body)
	members, err := model.EncodeDeployment(d)
	if err != nil {
		a.t.Fatal(err)
	}
	return "{" + string(members) + "}"
}
