package plan

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

func quantity(text string) *model.Quantity { return ptr(model.Quantity(text)) }

// TestOverridesReachTheirClustersOnly: resources, networking and variables of one cluster, by its
// name or by the environment that was targeted, and of a single function.
func TestOverridesReachTheirClustersOnly(t *testing.T) {
	t.Parallel()
	d := cart("a", "b", "edge")
	d.EnvOverrides = map[string]model.EnvOverride{
		"b": {
			ProvisionConfig: &model.ProvisionConfig{Port: ptr(uint16(9090)), NeedHTTP2: true, MemoryLimit: quantity("256Mi"), MaxScale: ptr(uint32(1))},
			Config:          map[string]string{"CACHE": "cache.b"},
			Functions:       []model.FunctionOverride{{FunctionKey: "Cart.add", Config: map[string]string{"CACHE": "none"}}, {FunctionKey: "Cart.sum"}},
		},
		"edge":      {ProvisionConfig: &model.ProvisionConfig{CPURequest: quantity("2")}},
		"elsewhere": {Config: map[string]string{"X": "y"}},
	}
	in := input(d, named("a", "b")...)
	in.Clusters = append(in.Clusters, cluster("c", func(c *Cluster) { c.Environments = []string{"edge"} }))
	in.Package.Functions[0].Config = map[string]string{"LOG": "info"}
	usual := &model.ProvisionConfig{
		ContainerImage: ptr("img:1"), MemoryRequest: quantity("512Mi"), MemoryLimit: quantity("1Gi"), CPULimit: quantity("500m"), MinScale: ptr(uint32(2)),
	}
	in.Package.Functions[0].ProvisionConfig = usual
	before := *usual
	plan := mustMake(t, in)

	inB := *usual
	inB.Port, inB.NeedHTTP2, inB.MemoryRequest, inB.MemoryLimit = ptr(uint16(9090)), true, quantity("256Mi"), quantity("256Mi")
	inB.MinScale, inB.MaxScale = ptr(uint32(1)), ptr(uint32(1))
	inC := *usual
	inC.CPURequest, inC.CPULimit = quantity("2"), quantity("2")
	for _, unit := range plan.Units {
		want, config := usual, map[string]string{"LOG": "info"}
		switch unit.TargetCluster {
		case "b":
			want, config = &inB, map[string]string{"LOG": "info", "CACHE": "none"}
		case "c":
			want = &inC
		}
		if diff := cmp.Diff(want, unit.Functions[0].ProvisionConfig); diff != "" {
			t.Errorf("%s (-want +got):\n%s", unit.TargetCluster, diff)
		}
		if diff := cmp.Diff(config, unit.Functions[0].Config); diff != "" {
			t.Errorf("variables in %s (-want +got):\n%s", unit.TargetCluster, diff)
		}
	}
	if *usual != before || len(plan.Units) != 3 {
		t.Errorf("got %d units, want 3, and the package as it was", len(plan.Units))
	}
	if notes := strings.Join(plan.Requirements.Notes, "\n"); !strings.Contains(notes, "b: function Cart.add: min_scale 2 is limited to max_scale 1") {
		t.Errorf("notes: got %q, want the limit in b", notes)
	}
}

// TestOverridesInOtherWords leave units alone.
func TestOverridesInOtherWords(t *testing.T) {
	t.Parallel()
	wish := func(cpu string) Input {
		d := cart("a", "b")
		own := &model.ProvisionConfig{CPULimit: quantity(cpu)}
		d.EnvOverrides = map[string]model.EnvOverride{"a": {ProvisionConfig: own, Functions: []model.FunctionOverride{{FunctionKey: "Cart.add", ProvisionConfig: own}}}}
		return input(d, named("a", "b")...)
	}
	first, second := wish("1"), wish("1000m")
	made := mustMake(t, first)
	first.Deployment.Functions = made.Functions
	second.LastRevision = &model.Revision{Deployment: first.Deployment}
	if again := mustMake(t, second); again.Units[0].ID != made.Units[0].ID || again.Template != made.Template {
		t.Errorf("got unit %s of template %s, want %s of %s", again.Units[0].ID, again.Template, made.Units[0].ID, made.Template)
	}
}
