package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func shopWithMethod(method, function, image string) string {
	return fmt.Sprintf(`{"name":"shop","classes":[{"key":"K","function_bindings":[{"name":%q,"function_key":%[2]q,"stateless":true}]}],`+
		`"functions":[{"key":%[2]q,"provision_config":{"container_image":%q}}]}`, method, function, image)
}

// release stores a package, and records the next revision of its deployment d as good. Without whole, it
// does that as release 0.9 did.
func (a *api) release(pkg string, whole bool) {
	a.t.Helper()
	a.do(call{"PUT", "/api/v1/packages/shop", pkg, nil})
	a.putDeployment("d", "shop", "edge-1")
	d := a.storedD()
	made, err := plan.Make(plan.Input{
		Deployment: d, Package: decode[model.Package](a.t, a.must(a.get("/api/v1/packages/shop"), 200).body),
		Clusters: []plan.Cluster{{Name: "edge-1", Status: model.ClusterHealthy}}, Policy: plan.DefaultPolicy(),
	})
	if err != nil {
		a.t.Fatal(err)
	}
	r := model.Revision{
		Revision: d.Revision + 1, DeploymentKey: "d", Generation: d.Generation, Template: made.Template, GoodSince: new(time.Now()),
		Deployment: d, Bindings: made.Bindings,
	}
	if r.Deployment.Functions = made.Functions; whole {
		r.Class = &made.ClassSpec
	}
	a.apply(storage.RecordUnitStatus{Deployment: "d", Generation: d.Generation, Revision: &r, Observed: &model.DeploymentObserved{Revision: r.Revision}})
}

func (a *api) storedD() model.Deployment {
	a.t.Helper()
	return decode[model.Deployment](a.t, a.must(a.get(deps+"/d"), 200).body)
}

func TestUndoIsExactOrRefused(t *testing.T) {
	t.Parallel()
	newImage, newClass := shopWithMethod("f", "F", "img:2"), shopWithMethod("g", "G", "img:2")
	for name, test := range map[string]struct {
		next          string
		whole, pinned bool
		status        int
	}{
		"a changed class":                    {next: newClass, whole: true, status: 200, pinned: true},
		"a revision of 0.9, the same class":  {next: newImage, status: 200, pinned: true},
		"a revision of 0.9, a changed class": {next: newClass, status: 409},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := start(t, options{})
			a.release(shopWithMethod("f", "F", "img:1"), test.whole)
			a.release(test.next, test.whole)
			a.must(a.do(call{"POST", deps + "/d/rollback", "", nil}), test.status)
			if d := a.storedD(); (d.PinnedTo() == 1) != (test.status == 200) || (d.PinnedClass() != nil) != test.pinned {
				t.Errorf("got %+v", d.Rollout)
			}
		})
	}
}

func TestAPinnedClassLastsUntilTheOwnFile(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	pkg := shopWithMethod("g", "G", "img:2")
	a.release(shopWithMethod("f", "F", "img:1"), true)
	a.release(pkg, true)
	if diff := string(a.must(a.get(deps+"/d/revisions/1/diff"), 200).body); !strings.Contains(diff, "- name: f") || !strings.Contains(diff, "- name: g") {
		t.Errorf("the diff lacks the class:\n%s", diff)
	}
	a.must(a.do(call{"POST", deps + "/d/rollback", "", nil}), 200)
	if got := decode[model.Methods](t, a.must(a.get(deps+"/d?view=methods"), 200).body).Methods; len(got) != 1 || got[0].Name != "f" {
		t.Errorf("got the methods %+v, want f", got)
	}

	d := a.storedD()
	d.Meta, d.DeploymentObserved, d.Rollout.PinnedClass = model.Meta{}, model.DeploymentObserved{}, nil
	dropped, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	embedded := strings.TrimSuffix(pkg, "}") + `,"deployments":[` + string(dropped) + `]}`
	for _, write := range []call{
		{"PUT", deps + "/d", string(dropped), nil},
		{"PUT", "/api/v1/packages/shop?apply_deployments=true", embedded, nil},
		{"POST", "/api/v1/apply", embedded, nil},
	} {
		a.must(a.do(write), 200)
		if d := a.storedD(); d.PinnedClass() == nil {
			t.Fatalf("%s dropped the class", write.path)
		}
	}
	a.putDeployment("d", "shop", "edge-1")
	if d := a.storedD(); d.Rollout != nil {
		t.Errorf("after its own file: got %+v", d.Rollout)
	}
}

func TestAPackageThatDropsACheckedMethodWarns(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"PUT", "/api/v1/packages/shop", shopWithMethod("f", "F", "img:1"), nil}), 201)
	a.must(a.do(call{"PUT", deps + "/d", `{"key":"d","package_name":"shop","class_key":"K","rollout":{"check":{"method":"f"}}}`, nil}), 201)
	for i, test := range []struct {
		method, path string
		warns        bool
	}{
		{"POST", "/api/v1/apply?dry_run=true&allow=check:d", true},
		{"POST", "/api/v1/packages/shop?dry_run=true", false}, // a client of the platform is not refused
		{"PUT", "/api/v1/packages/shop?allow=check:d", true},
		{"PUT", "/api/v1/packages/shop", false}, // this write takes nothing away
	} {
		got := a.must(a.do(call{test.method, test.path, shopWithMethod("g", "F", "img:1"), nil}), 200)
		if strings.Contains(string(got.body), "can only fail") != test.warns {
			t.Errorf("write %d: got %s, want a warning: %t", i, got.body, test.warns)
		}
	}
}
