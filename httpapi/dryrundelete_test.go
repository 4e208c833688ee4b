package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// noVersion is the header that a client sends if it may reach a node that would mistake a dry run
// for a real deletion.
const noVersion = `If-Match: "9223372036854775807"`

// TestDeletionsAreRehearsed: a dry run reports what else would be deleted and what would be
// refused, and changes nothing.
func TestDeletionsAreRehearsed(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	for _, name := range []string{"e1", "e2", "e3"} {
		a.addCluster(name, "http://"+name+".invalid")
	}
	a.must(a.putPackage("shop"), 201)
	a.must(a.putPackage("base"), 201)
	a.must(a.do(call{"PUT", pkgs + "/top", `{"name":"top","dependencies":["base"]}`, nil}), 201)
	for key, homes := range map[string][]string{"cart": {"e2", "e1"}, "till": {"e1"}} {
		a.putDeployment(key, "shop", homes...)
		record := storage.RecordUnitStatus{Deployment: key, Generation: 1}
		for _, home := range homes {
			record.Put = append(record.Put, model.UnitStatus{ID: "u-" + key, DeploymentKey: key, Cluster: home, Generation: 1, Phase: model.UnitRunning})
		}
		a.apply(record)
	}
	before := a.dump()
	type plan struct {
		Would                 string
		Deployments, Clusters []string
		Units                 int
	}
	for path, want := range map[string]plan{
		pkgs + "/shop?cascade=true&dry_run=true": {"delete", []string{"cart", "till"}, []string{"e1", "e2"}, 3},
		pkgs + "/top?dry_run=true":               {"delete", []string{}, []string{}, 0},
		deps + "/cart?dry_run=true":              {"delete", []string{}, []string{"e1", "e2"}, 2},
		clusters + "/e3?dry_run=true":            {"delete", []string{}, []string{}, 0},
		clusters + "/e1?dry_run=true&force=true": {"delete", []string{}, []string{"e1"}, 2},
	} {
		got := decode[plan](t, a.must(a.do(call{"DELETE", path, "", []string{noVersion}}), 200).body)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", path, diff)
		}
	}
	for path, want := range map[string]int{
		pkgs + "/shop?dry_run=true": 409, pkgs + "/base?dry_run=true": 409, pkgs + "/none?dry_run=true": 404,
		deps + "/none?dry_run=true": 404, deps + "/cart?dry_run=true&cluster=e1": 400, deps + "/cart?dry_run=perhaps": 400,
		clusters + "/e1?dry_run=true": 409, clusters + "/none?dry_run=true": 404,
	} {
		a.must(a.do(call{"DELETE", path, "", nil}), want)
	}
	a.must(a.do(call{"DELETE", deps + "/cart?dry_run=true", "", []string{`If-Match: "1"`}}), 412)
	if diff := cmp.Diff(before, a.dump()); diff != "" {
		t.Errorf("a dry run changed something (-before +after):\n%s", diff)
	}
	// A node that does not know the dry run sees this, and leaves all as it is.
	for _, path := range []string{pkgs + "/top", deps + "/cart", clusters + "/e3"} {
		a.must(a.do(call{"DELETE", path, "", []string{noVersion}}), 412)
	}
	a.must(a.do(call{"POST", clusters + "/e1/drain", "", []string{noVersion}}), 412)
}

func TestPackageViews(t *testing.T) {
	t.Parallel()
	for name, chunk := range map[string]int{"whole": 4 << 20, "streamed": 64} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkPackageViews(t, chunk)
		})
	}
}

func checkPackageViews(t *testing.T, chunk int) {
	a := start(t, options{config: func(c *httpapi.Config) { c.ListChunkBytes = chunk }})
	a.must(a.putPackage("shop"), 201)
	a.must(a.do(call{"PUT", pkgs + "/top", `{"name":"top","version":"2","dependencies":["shop"]}`, nil}), 201)
	a.putDeployment("cart", "shop", "e1")
	a.putDeployment("till", "shop", "e1")
	type line struct {
		Name, Version         string
		Classes, Dependencies []string
		Deployments           int
	}
	got := decode[[]line](t, a.must(a.get(pkgs+"?view=summary"), 200).body)
	want := []line{{"shop", "1", []string{"K"}, []string{}, 2}, {"top", "2", []string{}, []string{"shop"}, 0}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("summaries (-want +got):\n%s", diff)
	}
	for query, want := range map[string]string{"depends_on=shop": "[top]", "depends_on=top": "[]", "view=summary&depends_on=shop": "[top]"} {
		if got := fmt.Sprint(names(t, a.must(a.get(pkgs+"?"+query), 200).body)); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	text := string(a.must(a.get(pkgs+"/top?view=yaml"), 200).body)
	if !strings.HasPrefix(text, "name: top\n") || strings.Contains(text, "resource_version") {
		t.Errorf("YAML of a package:\n%s", text)
	}
	a.must(a.do(call{"POST", pkgs + "/top", text, []string{"Content-Type: application/yaml"}}), 200)
	a.must(a.get(pkgs+"/none?view=yaml"), 404)
	a.must(a.get(pkgs+"/top?view=summary"), 400)
	a.must(a.get(pkgs+"?view=yaml"), 400)
}
