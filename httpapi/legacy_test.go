package httpapi_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func legacySwitch(c *httpapi.Config) { c.Legacy = true }

// TestFilledDeployments: with the switch on, deployments show where and what they run, unless the
// caller requests a view. Otherwise they are returned as stored.
func TestFilledDeployments(t *testing.T) {
	t.Parallel()
	for name, legacy := range map[string]bool{"on": true, "off": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := start(t, options{config: func(c *httpapi.Config) { c.Legacy = legacy }})
			a.must(a.putPackage("shop"), 201)
			a.putDeployment("D", "shop")
			a.putDeployment("new", "shop")
			a.record(storage.RecordUnitStatus{Deployment: "D", Generation: 1, Observed: &model.DeploymentObserved{
				ObservedGeneration: 1, Condition: model.DeploymentRunning, Revision: 1, PlacedOn: []model.PlacedCluster{{Cluster: "edge-1", NodeIDs: []uint64{7}}},
			}, Revision: &model.Revision{Revision: 1, DeploymentKey: "D", Generation: 1, Deployment: model.Deployment{
				Functions: []model.FunctionDeploymentSpec{{FunctionKey: "F", Config: map[string]string{"as": "planned"}}},
			}}})
			stored := a.must(a.get(deps+"/D?view=full"), 200)
			if text := string(stored.body); !strings.Contains(text, `"functions":[]`) || strings.Contains(text, "target_envs") {
				t.Errorf("?view=full shows %s", text)
			}
			got := a.must(a.get(deps+"/D"), 200)
			list := a.must(a.get(deps), 200)
			there, elsewhere := names(t, a.must(a.get(deps+"?target_env=edge-1"), 200).body), names(t, a.must(a.get(deps+"?target_env=edge-2"), 200).body)
			if !legacy {
				if string(got.body) != string(stored.body) || len(there) > 0 {
					t.Errorf("without the switch: %s, and %v there", got.body, there)
				}
				return
			}
			if got.header.Get("ETag") != stored.header.Get("ETag") {
				t.Errorf("tags %s and %s", got.header.Get("ETag"), stored.header.Get("ETag"))
			}
			if len(there) != 1 || there[0] != "D" || len(elsewhere) != 0 {
				t.Errorf("in edge-1 runs %v, in edge-2 %v", there, elsewhere)
			}
			for _, d := range append(decode[[]model.Deployment](t, list.body), decode[model.Deployment](t, got.body)) {
				if len(d.Functions) != 1 || d.Functions[0].FunctionKey != "F" || d.ODGM.Collections[0] != "shop.K" {
					t.Errorf("%s is answered as %+v", d.Key, d)
				}
				if d.Key == "D" && (d.Functions[0].Config["as"] != "planned" || d.TargetEnvs[0] != "edge-1" || d.ODGM.EnvNodeIDs["edge-1"][0] != 7) {
					t.Errorf("it does not tell what runs: %+v", d)
				}
			}
			a.must(a.get(deps+"/none"), 404)
		})
	}
}

// TestNeverSeen: the platform's pages would show the year 1.
func TestNeverSeen(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: legacySwitch})
	a.addCluster("edge-1", "http://127.0.0.1:1")
	for _, path := range []string{"/api/v1/envs", "/api/v1/envs/health", "/api/v1/envs/edge-1/health"} {
		if got := string(a.must(a.get(path), 200).body); !strings.Contains(got, `"last_seen":null`) {
			t.Errorf("%s: %s", path, got)
		}
	}
}
