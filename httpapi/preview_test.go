package httpapi_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestAPreviewIsAPrecondition: a request that sends its dry run's tag is refused after a change of what the dry run has
// covered, and is not refused after a change of status.
func TestAPreviewIsAPrecondition(t *testing.T) {
	t.Parallel()
	deployAnother := func(a *api) { a.putDeployment("till", "shop", "e1") }
	for name, tt := range map[string]struct {
		request call
		change  func(*api)
	}{
		"delete a package":    {call{method: "DELETE", path: pkgs + "/shop?cascade=true"}, deployAnother},
		"delete a deployment": {call{method: "DELETE", path: deps + "/cart?"}, func(a *api) { a.putDeployment("cart", "shop", "e1", "e2") }},
		"delete a cluster":    {call{method: "DELETE", path: clusters + "/e1?force=true"}, func(a *api) { deployAnother(a); a.reportUnit("till", model.UnitRunning) }},
		"apply":               {call{method: "POST", path: "/api/v1/apply?", body: `{"name":"other"}`}, func(a *api) { a.putPackage("other", "theirs") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := start(t, options{})
			a.addCluster("e1", "http://e1.invalid")
			a.addCluster("e2", "http://e2.invalid")
			a.must(a.putPackage("shop"), 201)
			a.putDeployment("cart", "shop", "e1")
			a.reportUnit("cart", model.UnitPending)
			previewed := func() call {
				dryRun, confirmed := tt.request, tt.request
				dryRun.path += "&dry_run=true"
				confirmed.headers = []string{"X-Oprc-Preview: " + a.must(a.do(dryRun), 200).header.Get("X-Oprc-Preview")}
				return confirmed
			}

			outdated := previewed()
			tt.change(a)
			before := a.dump()
			if got := a.must(a.do(outdated), 412); !strings.Contains(string(got.body), model.ReasonPreviewChanged) {
				t.Errorf("the refusal lacks its reason: %s", got.body)
			}
			if diff := cmp.Diff(before, a.dump()); diff != "" {
				t.Errorf("the refused request changed something (-before +after):\n%s", diff)
			}

			current := previewed()
			a.reportUnit("cart", model.UnitRunning)
			if got := a.do(current); got.status/100 != 2 {
				t.Errorf("after a change of status: %d %s", got.status, got.body)
			}
		})
	}
}

// reportUnit records the phase of a deployment's unit in the cluster e1.
func (a *api) reportUnit(key string, phase model.UnitPhase) {
	a.t.Helper()
	generation := decode[model.Deployment](a.t, a.must(a.get(deps+"/"+key), 200).body).Generation
	a.apply(storage.RecordUnitStatus{Deployment: key, Generation: generation, Put: []model.UnitStatus{{ID: "u-" + key, DeploymentKey: key, Cluster: "e1", Generation: generation, Phase: phase}}})
}
