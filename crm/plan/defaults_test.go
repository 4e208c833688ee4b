package plan

import (
	"errors"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// safeInput is a new deployment with the defaults of release 1.0, of a class that leaves out persistent.
func safeInput(targets ...string) Input {
	in := inputWithState(model.StateSpecification{}, targets...)
	in.Deployment.Defaults.Safe = true
	in.Clusters = append(in.Clusters, Cluster{Name: "other"}, Cluster{Name: "shut", Capabilities: Capabilities{Platform: true}})
	for i := range in.Clusters {
		in.Clusters[i].Status, in.Clusters[i].Weight = model.ClusterHealthy, 100
	}
	return in
}

func everywhere(in *Input) { in.Deployment.Placement = &model.Placement{Everywhere: true} }

func persistentIs(persistent bool) func(*Input) {
	return func(in *Input) { in.Package.Classes[0].StateSpec.Persistent = &persistent }
}

func TestWhoGetsAVolume(t *testing.T) {
	t.Parallel()
	grid := func(g model.ODGMDataSpec) func(*Input) { return func(in *Input) { in.Deployment.ODGM = &g } }
	inMemoryBackend := grid(model.ODGMDataSpec{Options: map[string]string{backendOption: "memory"}})
	for name, test := range map[string]struct {
		targets []string
		changes []func(*Input)
		want    string
	}{
		"one cluster":              {[]string{"a"}, nil, "volume"},
		"no state_spec":            {[]string{"a"}, []func(*Input){func(in *Input) { in.Package.Classes[0].StateSpec = nil }}, "volume"},
		"every site":               {[]string{"a", "b"}, []func(*Input){everywhere}, "volume"},
		"no site with volumes":     {[]string{"other"}, []func(*Input){everywhere}, "memory"},
		"no site has answered":     {[]string{"new"}, []func(*Input){everywhere}, model.ReasonAwaitingProbes},
		"a forecast does not wait": {[]string{"new"}, []func(*Input){func(in *Input) { in.PreviewOnly = true }}, "memory"},
		"two clusters":             {[]string{"a", "b"}, nil, "memory"},
		"availability needs two": {nil, []func(*Input){func(in *Input) {
			in.Deployment.NFRRequirements.Availability, in.Clusters = new(0.999), in.Clusters[:2]
		}}, "memory"},
		"availability needs a second cluster that is missing": {nil, []func(*Input){func(in *Input) {
			in.Deployment.NFRRequirements.Availability, in.Clusters = new(0.999), in.Clusters[:1]
		}}, "memory"},
		"failover":              {[]string{"a"}, []func(*Input){func(in *Input) { in.Deployment.Failover = &model.Failover{Enabled: true} }}, "memory"},
		"shards that copy":      {[]string{"a"}, []func(*Input){grid(model.ODGMDataSpec{ShardType: new("mst")})}, "memory"},
		"another backend":       {[]string{"a"}, []func(*Input){inMemoryBackend}, "memory"},
		"no access":             {[]string{"shut"}, nil, "memory, with a warning"},
		"another CRM":           {[]string{"other"}, nil, "memory"},
		"access is unknown":     {[]string{"new"}, nil, model.ReasonAwaitingProbes},
		"false":                 {[]string{"a"}, []func(*Input){persistentIs(false)}, "memory"},
		"false at every site":   {[]string{"a"}, []func(*Input){persistentIs(false), everywhere}, "memory"},
		"odgm.volume":           {[]string{"shut"}, []func(*Input){grid(model.ODGMDataSpec{Volume: &model.VolumeSpec{}})}, "volume"},
		"true without access":   {[]string{"shut"}, []func(*Input){persistentIs(true)}, "volume"},
		"true in two clusters":  {[]string{"a", "b"}, []func(*Input){persistentIs(true)}, "memory, with a warning"},
		"true, another backend": {[]string{"a"}, []func(*Input){persistentIs(true), inMemoryBackend}, model.ReasonNoVolume},
		"an older deployment":   {[]string{"a"}, []func(*Input){func(in *Input) { in.Deployment.Defaults.Safe = false }}, "memory"},
		"already in memory":     {[]string{"a"}, []func(*Input){func(in *Input) { in.Deployment.Revision = 1 }}, "memory"},
		"no objects": {[]string{"a"}, []func(*Input){func(in *Input) {
			in.Package.Functions = []model.Function{{Key: "f"}}
			in.Package.Classes[0] = model.Class{Key: "Cart", FunctionBindings: []model.FunctionBinding{{Name: "f", FunctionKey: "f", Stateless: true}}}
		}}, "memory"},
	} {
		in := safeInput(test.targets...)
		for _, change := range test.changes {
			change(&in)
		}
		p, err := Make(in)
		got := "memory"
		if refusal, is := errors.AsType[*Error](err); is {
			got = refusal.Reason
		} else if p.Volume() != nil {
			got = "volume"
		} else if p.NoVolume != "" {
			got = "memory, with a warning"
		}
		if got != test.want || p.Defaults.Volume != (got == "volume" || name == "no access") {
			t.Errorf("%s: got %s (%v) and %+v, want %s", name, got, err, p.Defaults, test.want)
		}
	}
}

func TestModulesGetOneCore(t *testing.T) {
	t.Parallel()
	unitOf := func(changes ...func(*Input)) model.DeploymentUnit {
		in := safeInput("a")
		in.Package.Functions = []model.Function{{Key: "f", ProvisionConfig: &model.ProvisionConfig{WasmModuleURL: new("http://modules/f.wasm")}}}
		in.Package.Classes[0].FunctionBindings = []model.FunctionBinding{{Name: "f", FunctionKey: "f"}}
		for _, change := range changes {
			change(&in)
		}
		p, err := Make(in)
		if err != nil {
			t.Fatal(err)
		}
		return p.Units[0]
	}
	limit := func(q model.Quantity) func(*Input) {
		return func(in *Input) { in.Deployment.ODGM = &model.ODGMDataSpec{CPULimit: &q} }
	}
	older := func(in *Input) { in.Deployment.Defaults.Safe = false }
	noModule := func(in *Input) { in.Package.Functions[0].ProvisionConfig = nil }
	for name, test := range map[string]struct {
		unit model.DeploymentUnit
		want model.Quantity
	}{
		"on a volume":             {unitOf(), "1"},
		"in memory at every site": {unitOf(persistentIs(false), everywhere), "1"},
		"a written limit":         {unitOf(limit("4")), "4"},
		"shards that copy":        {unitOf(persistentIs(false)), ""},
		"an older deployment":     {unitOf(persistentIs(true), older), ""},
		"no module":               {unitOf(noModule), ""},
	} {
		if got := valueOr(test.unit.ODGM.CPULimit, ""); got != test.want {
			t.Errorf("%s: got the limit %q, want %q", name, got, test.want)
		}
	}
	if got, want := unitOf(limit("1")).ID, unitOf().ID; got != want {
		t.Errorf("with the default spelled out: got unit %s, want %s", got, want)
	}
}
