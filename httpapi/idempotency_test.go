package httpapi_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// again sends a request twice, as clients do that got no answer, and returns the second answer
// when it is as the first one.
func (a *api) again(c call, status int) answer {
	a.t.Helper()
	c.headers = append(c.headers, "Idempotency-Key: "+c.method+c.path)
	first := a.must(a.do(c), status)
	second := a.must(a.do(c), status)
	if diff := cmp.Diff(string(first.body), string(second.body)); diff != "" {
		a.t.Errorf("%s %s: the answers differ (-first +second):\n%s", c.method, c.path, diff)
	}
	return second
}

// When a create-only request is retried, the object already exists, because the first attempt
// created it.
func TestCreatedOnceThoughSentAgain(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	for _, tt := range []struct{ path, body string }{
		{pkgs + "/p", `{"name":"p"}`}, {deps + "/d", deploymentJSON("d", "shop")}, {clusters + "/c", `{"name":"c","base_url":"http://c.invalid"}`},
	} {
		a.again(call{"PUT", tt.path, tt.body, []string{"If-None-Match: *"}}, 201)
		a.must(a.do(call{"PUT", tt.path, tt.body, []string{"If-None-Match: *", "Idempotency-Key: other"}}), 412)
	}
}

// A retried apply of a version that was read is reported as stored. Other callers who read the same
// version are refused.
func TestAppliedOnceThoughSentAgain(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	const text = "name: shop\nclasses:\n- key: K\n"
	yaml := "Content-Type: application/yaml"
	seen := "If-Match: " + a.must(a.do(call{"POST", "/api/v1/apply?dry_run=true", text, []string{yaml}}), 200).header.Get("ETag")
	apply := func(text, key string, status int) answer {
		return a.must(a.do(call{"POST", "/api/v1/apply", text, []string{yaml, seen, "Idempotency-Key: " + key}}), status)
	}
	apply(text, "one", 200)
	if got := apply(text, "one", 200); !decode[struct{ Stored bool }](t, got.body).Stored {
		t.Errorf("sent again: %s", got.body)
	}
	apply(text+"version: '2'\n", "other", 412)
}

// A deployment that was deleted with its only cluster is told as deleted when the request is sent
// again, whether its unit is still there or nothing is.
func TestDeletedFromItsClusterThoughSentAgain(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	for _, key := range []string{"runs", "new"} {
		a.putDeployment(key, "shop", "e")
	}
	a.record(storage.RecordUnitStatus{Deployment: "runs", Generation: 1,
		Put:      []model.UnitStatus{unit("u", "runs", "e", "", 1, model.UnitRunning)},
		Observed: observed(1, model.DeploymentRunning)})
	a.again(call{"DELETE", deps + "/runs?cluster=e", "", nil}, 200)
	a.again(call{"DELETE", deps + "/new?cluster=e", "", nil}, 200)
	a.must(a.do(call{"DELETE", deps + "/none?cluster=e", "", []string{"Idempotency-Key: none"}}), 404)
}

// A rollback goes back by one, though its request is sent again; the next one goes further.
func TestRollbackGoesBackOnceThoughSentAgain(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	a.threeRevisions("d")
	a.again(call{"POST", deps + "/d/rollback", "", nil}, 200)
	if rps, _ := a.wish("d"); rps != 30 {
		t.Errorf("after one rollback it asks for %d, want 30", rps)
	}
	a.must(a.do(call{"POST", deps + "/d/rollback", "", []string{"Idempotency-Key: next"}}), 200)
	if rps, _ := a.wish("d"); rps != 10 {
		t.Errorf("after another one it asks for %d, want 10", rps)
	}
}

// A cluster of the configuration that is put cordoned is so when the request is sent again.
func TestClusterOfConfigPutThoughSentAgain(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.apply(putClusterOfConfig(t, "conf"))
	for range 2 {
		a.must(a.do(call{"PUT", clusters + "/conf", `{"name":"conf","base_url":"http://conf","protocol":"http","cordoned":true}`, []string{"Idempotency-Key: k"}}), 200)
	}
}

// A retried request does not undo what another caller did in between.
func TestCordonSentAgainAfterOthers(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.addCluster("edge-1", "http://crm:1")
	cordon := call{"POST", clusters + "/edge-1/cordon", "", []string{"Idempotency-Key: k"}}
	a.must(a.do(cordon), 200)
	a.must(a.do(call{"POST", clusters + "/edge-1/uncordon", "", []string{"Idempotency-Key: other"}}), 200)
	a.must(a.do(cordon), 200)
	if c := decode[model.Cluster](t, a.get(clusters+"/edge-1").body); c.Cordoned {
		t.Error("it is cordoned again")
	}
}
