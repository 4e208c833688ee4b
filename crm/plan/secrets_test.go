package plan

import (
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func withAccess(c *Cluster) { c.Capabilities = Capabilities{Platform: true, InPlace: true} }

// secretInput is cart in project shop, with secrets, in the clusters a and b.
func secretInput(secrets ...string) Input {
	in := input(cart("a", "b"), cluster("a", withAccess), cluster("b", withAccess))
	in.Deployment.Project, in.Package.Functions[0].Secrets = "shop", secrets
	return in
}

func TestUnitsHaveFullNamesAndRevisionsShortOnes(t *testing.T) {
	t.Parallel()
	in := secretInput("db")
	in.Package.Functions[0].PullSecrets = []string{"registry"}
	in.Deployment.EnvOverrides = map[string]model.EnvOverride{"b": {Secrets: []string{"cache"}}}
	p := mustMake(t, in)
	for i, want := range [][]string{{"oaas.shop.db"}, {"oaas.shop.db", "oaas.shop.cache"}} {
		if f := p.Units[i].Functions[0]; !slices.Equal(f.Secrets, want) || !slices.Equal(f.PullSecrets, []string{"oaas.shop.registry"}) {
			t.Errorf("unit %d: got %v and %v, want %v and the registry", i, f.Secrets, f.PullSecrets, want)
		}
	}
	if f := p.Functions[0]; !slices.Equal(f.Secrets, []string{"db"}) || !slices.Equal(f.PullSecrets, []string{"registry"}) {
		t.Errorf("functions of the plan: got %v and %v, want the short names", f.Secrets, f.PullSecrets)
	}
}

func TestOtherSecretsAreAChangeInPlace(t *testing.T) {
	t.Parallel()
	first := secretInput("db", "cache")
	before := mustMake(t, first)
	for name, edit := range map[string]func(*Input){
		"added":     func(in *Input) { in.Package.Functions[0].Secrets = []string{"db", "cache", "mail"} },
		"reordered": func(in *Input) { in.Package.Functions[0].Secrets = []string{"cache", "db"} },
		"removed":   func(in *Input) { in.Package.Functions[0].Secrets = nil },
		"pulled":    func(in *Input) { in.Package.Functions[0].PullSecrets = []string{"registry"} },
		"moved":     func(in *Input) { in.Deployment.Project = "" },
		"overridden": func(in *Input) {
			in.Deployment.EnvOverrides = map[string]model.EnvOverride{"a": {Secrets: []string{"db"}}}
		},
	} {
		in := again(secretInput("db", "cache"), before)
		in.LastRevision = &model.Revision{Deployment: first.Deployment, Bindings: before.Bindings}
		in.LastRevision.Deployment.Functions = before.Functions
		edit(&in)
		p := mustMake(t, in)
		if p.Template == before.Template || p.Units[0].ID == before.Units[0].ID || GridDigestOf(p.Units[0]) != GridDigestOf(before.Units[0]) {
			t.Errorf("%s: want another template and content, and the same data grid", name)
		}
	}
}

func TestProjectCountsOnlyWithSecrets(t *testing.T) {
	t.Parallel()
	for _, secrets := range [][]string{nil, {}, {"db"}} {
		in := secretInput()
		in.Deployment.EnvOverrides = map[string]model.EnvOverride{"a": {Functions: []model.FunctionOverride{{FunctionKey: "Cart.add", Secrets: secrets}}}}
		before := mustMake(t, in)
		in.Deployment.Project = "web"
		p, same := mustMake(t, in), len(secrets) == 0
		if p.Template == before.Template != same || p.Units[0].ID == before.Units[0].ID != same || p.Units[1].ID != before.Units[1].ID {
			t.Errorf("secrets %v: a move led from %s %v to %s %v", secrets, before.Template, unitIDs(before), p.Template, unitIDs(p))
		}
	}
}

func TestSecretsThatNoFunctionCanGetAreRefused(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "a.b", "../oprc-pm-keys", "DB", "db\n", "db,keys"} {
		_, err := fails(t, secretInput(name), ReasonInvalidSecrets)
		contains(t, err.Message, "not a valid name")
		in := secretInput()
		in.Deployment.EnvOverrides = map[string]model.EnvOverride{"b": {PullSecrets: []string{name}}}
		_, _ = fails(t, in, ReasonInvalidSecrets)
	}
	in := secretInput("db")
	in.Deployment.EnvOverrides = map[string]model.EnvOverride{"b": {ProvisionConfig: &model.ProvisionConfig{WasmModuleURL: ptr("http://modules/cart.wasm")}}}
	_, err := fails(t, in, ReasonInvalidSecrets)
	contains(t, err.Message, "function Cart.add is a WASM module in cluster b")
}

// Fault: The first plan after a takeover has secrets, which the unit that runs can't have.
// Expected: The unit is changed in place.
func TestAdoptedUnitsGetTheirSecrets(t *testing.T) {
	t.Parallel()
	in := secretInput("db")
	p := mustMake(t, in)
	have := AdoptLegacyUnits(p, []model.UnitStatus{{ID: "cart-1a2b", Cluster: "a", Phase: model.UnitRunning, Adoption: model.AdoptionOpen, UnitCall: model.UnitCall{CRMID: "cart-1a2b"}}})
	p = MatchRecorded(p, have, func(string) Capabilities { return in.Clusters[0].Capabilities })
	if got := Compare(p, have)[0]; got.Action != ChangeInPlace || got.Unit != "cart-1a2b" {
		t.Errorf("got %+v, want a change in place", got)
	}
}
