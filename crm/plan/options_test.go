package plan

import (
	"maps"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestOptionsAndFuel: a deployment's options win, and each of these makes another data grid.
func TestOptionsAndFuel(t *testing.T) {
	t.Parallel()
	in := input(cart("a"), cluster("a"))
	module := &model.ProvisionConfig{WasmModuleURL: ptr("oci://registry.example.com/cart:1")}
	in.Package.Functions[0].ProvisionConfig = module
	last := mustMake(t, in)
	for i, change := range []func(){
		func() { in.Package.Classes[0].Options = map[string]string{"a": "class", "b": "class"} },
		func() { in.Deployment.ODGM = &model.ODGMDataSpec{Options: map[string]string{"b": "deployment"}} },
		func() { module.WasmFuel = ptr[uint64](1e12) },
	} {
		grid, template := GridDigestOf(last.Units[0]), last.Template
		change()
		if last = mustMake(t, in); GridDigestOf(last.Units[0]) == grid || last.Template == template {
			t.Errorf("change %d leaves the data grid or the revision as it was", i)
		}
	}
	if got, want := last.Units[0].ODGM.Options, map[string]string{"a": "class", "b": "deployment"}; !maps.Equal(got, want) || in.Package.Classes[0].Options["b"] != "class" {
		t.Errorf("got options %v, want %v, and the class unchanged", got, want)
	}
}
