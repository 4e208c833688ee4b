package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

type deployedScript struct {
	Success          bool
	Message, Error   string
	Errors, Warnings []string
	URL              string `json:"artifact_url"`
}

// deployScript deploys a source as the class shop.K. more has further members of the request.
func (a *api) deployScript(source, more string, status int) deployedScript {
	a.t.Helper()
	body := fmt.Sprintf(`{"source":%q,"package_name":"shop","class_key":"K"%s}`, source, more)
	return decode[deployedScript](a.t, a.must(a.do(call{"POST", "/api/v1/scripts/deploy", body, nil}), status).body)
}

// Fault: a second deploy dropped targets, odgm, methods and the function's settings.
// Expected: it changes the module and what it names, and warns as other writes do.
func TestDeployScriptKeepsWhatIsStored(t *testing.T) {
	t.Parallel()
	a := scripted(t)
	// The deployment has its own copy of the function, which must get the module too.
	const old = `"provision_config":{"wasm_module_url":"https://m/old.wasm","wasm_fuel":7}`
	a.must(a.do(call{"PUT", pkgs + "/shop?apply_deployments=true", `{"name":"shop","classes":[{"key":"K","function_bindings":[
		{"name":"add","function_key":"shop-K-wasm","stateless":true,"parameters":["n"]},{"name":"gone","function_key":"shop-K-wasm"},{"name":"mail","function_key":"mail"}]}],
		"functions":[{"key":"shop-K-wasm","config":{"A":"b"},` + old + `},{"key":"mail","secrets":["smtp"],"pull_secrets":["registry"],"provision_config":{"container_image":"mail:1"}}],
		"deployments":[{"key":"shop-K","class_key":"K","target_envs":["mars"],"odgm":{"partition_count":2},"rollout":{"strategy":"parallel","return_to":1},
			"functions":[{"function_key":"shop-K-wasm",` + old + `}],"env_overrides":{"mars":{"provision_config":{"wasm_module_url":"https://m/mars.wasm"}},
			"moon":{"functions":[{"function_key":"mail","secrets":["relay"]}]}}}]}`, nil}), 201)
	stored := func() (model.Package, model.Deployment) {
		return decode[model.Package](t, a.must(a.get(pkgs+"/shop"), 200).body), decode[model.Deployment](t, a.must(a.get(deps+"/shop-K?view=full"), 200).body)
	}
	wantP, wantD := stored()
	check := func(got deployedScript) {
		t.Helper()
		p, d := stored()
		wantP.Meta, wantD.Meta, wantD.DeploymentObserved = p.Meta, d.Meta, d.DeploymentObserved
		wantP.Functions[0].FunctionType = model.FunctionWASM
		wantP.Functions[0].ProvisionConfig.WasmModuleURL, wantD.Functions[0].ProvisionConfig.WasmModuleURL = &got.URL, &got.URL
		if diff := cmp.Diff(p, wantP) + cmp.Diff(d, wantD); diff != "" {
			t.Errorf("-got +want:\n%s", diff)
		}
	}
	wantD.Rollout.ReturnTo = 0
	got := a.deployScript("1", "", 200)
	check(got)
	for _, want := range []string{"config of a WASM function", "mars names code of its own", "no cluster"} {
		if !strings.Contains(strings.Join(got.Warnings, "\n"), want) {
			t.Errorf("got the warnings %q, want one with %q", got.Warnings, want)
		}
	}

	methods := wantP.Classes[0].FunctionBindings
	methods[1].Name, wantD.TargetEnvs = "new", []string{"venus"}
	check(a.deployScript("2", `,"function_bindings":[{"name":"add"},{"name":"new"}],"target_envs":["venus"]`, 200))
}

// Fault: a deploy said "deployed successfully" while its change waited.
// Expected: it answers 202 with the reason and the ways on.
func TestDeployScriptSaysThatItWaits(t *testing.T) {
	t.Parallel()
	a := scripted(t)
	a.must(a.do(call{"POST", clusters, `{"name":"real","base_url":"http://real:8088","protocol":"grpc"}`, nil}), 201)
	a.setHealth("real", model.ClusterHealthy, nil)
	const named = `,"target_envs":["real"],"function_bindings":[{"name":"add"}]`
	if got := a.deployScript("1", named, 200); !got.Success || got.Warnings != nil {
		t.Errorf("the first deploy: %+v", got)
	}
	a.must(a.do(call{"POST", deps + "/shop-K/pause", "", nil}), 200)
	if got := a.deployScript("1", named, 202); got.Success || !strings.Contains(fmt.Sprint(got.Errors), "paused") {
		t.Errorf("while the rollout is paused: %+v", got)
	}
	a.must(a.do(call{"POST", deps + "/shop-K/resume", "", nil}), 200)

	unit := decode[struct{ Units []model.DeploymentUnit }](t, a.must(a.get(deps+"/shop-K/plan"), 200).body).Units[0]
	a.apply(storage.RecordUnitStatus{Deployment: "shop-K", Generation: unit.Generation, Put: []model.UnitStatus{
		{ID: unit.ID, DeploymentKey: "shop-K", Cluster: "real", Generation: unit.Generation, Phase: model.UnitRunning, UnitCall: model.UnitCall{CRMID: unit.ID}},
	}})
	if got := a.deployScript("1", named, 200); !got.Success {
		t.Errorf("the same source again: %+v", got)
	}
	got := a.deployScript("2", named, 202)
	if text := fmt.Sprint(got.Errors); got.Success || strings.Contains(got.Message, "success") ||
		!strings.Contains(text, "it would lose the objects of shop.K in real") || !strings.Contains(text, "rollout resume shop-K --lose-objects") {
		t.Errorf("another source: %+v", got)
	}
}

// Fault: the platform's pages printed nothing for a refused script, and nobody was told that a
// script without bindings has no method to call.
// Expected: errors repeats error, and a warning asks for the methods.
func TestScriptMistakesAreTold(t *testing.T) {
	t.Parallel()
	a := scripted(t)
	if got := a.deployScript("", "", 400); got.Error == "" || !cmp.Equal(got.Errors, []string{got.Error}) {
		t.Errorf("no source: %+v", got)
	}
	if got := a.deployScript("1", "", 200); !strings.Contains(fmt.Sprint(got.Warnings), "only a method named K can be called") {
		t.Errorf("no bindings: %+v", got)
	}
}
