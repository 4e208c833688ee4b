package httpapi_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// inGroupG returns a member of group g. more holds further settings of its rollout.
func inGroupG(key, more string) string {
	return fmt.Sprintf(`{"key":%q,"package_name":"shop","class_key":"K","placement":{"everywhere":true},"rollout":{"group":"g"%s}}`, key, more)
}

// shopWithMembers returns package shop with the members m0, m1 and so on. Its function has a variable of this size.
func shopWithMembers(members, size int) string {
	var all []string
	for i := range members {
		all = append(all, inGroupG(fmt.Sprint("m", i), `,"wave":"1"`))
	}
	return fmt.Sprintf(`{"name":"shop","classes":[{"key":"K","function_bindings":[{"name":"f","function_key":"F"}]}],`+
		`"functions":[{"key":"F","provision_config":{"container_image":"img:1"},"config":{"A":%q}}],"deployments":[%s]}`, strings.Repeat("x", size), strings.Join(all, ","))
}

const shopWithItsDeployments = "/api/v1/packages/shop?apply_deployments=true"

// writesOfDeployment returns the calls that store a deployment of package shop, their dry runs first.
func writesOfDeployment(d string) []call {
	embedded := strings.Replace(shopWithMembers(0, 1), `"deployments":[`, `"deployments":[`+d, 1)
	return []call{
		{"POST", deps + "?dry_run=true", d, nil}, {"POST", applyPath + "?dry_run=true", d, nil}, {"PUT", shopWithItsDeployments + "&dry_run=true", embedded, nil},
		{"POST", deps, d, nil}, {"POST", applyPath, d, nil}, {"PUT", shopWithItsDeployments, embedded, nil},
	}
}

// refusesEach checks that the calls are refused with a text, and store nothing.
func (a *api) refusesEach(calls []call, status int, text string) {
	a.t.Helper()
	before := a.dump()
	for _, c := range calls {
		if got := a.do(c); got.status != status || !strings.Contains(string(got.body), text) {
			a.t.Errorf("%s: got %d %.300s, want %d with %q", c.path, got.status, got.body, status, text)
		}
	}
	if !cmp.Equal(a.dump(), before) {
		a.t.Error("a refused write has changed the store")
	}
}

func TestAGroupHasALimitOfMembers(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"PUT", shopWithItsDeployments, shopWithMembers(model.MaxGroupMembers, 1), nil}), 201)
	a.refusesEach(writesOfDeployment(inGroupG("more", "")), 400, "deployment/more: rollout.group: group g would have 21 members")
	a.must(a.do(call{"POST", deps, inGroupG("m0", ""), nil}), 200)
	a.must(a.do(call{"POST", deps, strings.Replace(inGroupG("more", ""), `"g"`, `"h"`, 1), nil}), 200)
}

// Fault: A package grows until the pinned documents of its group would not fit into one write.
// Expected: The package is refused, although the write has no member.
func TestAGroupMustFitIntoItsRollback(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"PUT", shopWithItsDeployments, shopWithMembers(19, 39<<10), nil}), 201)
	grown := shopWithMembers(0, 41<<10)
	a.refusesEach([]call{
		{"PUT", "/api/v1/packages/shop", grown, nil}, {"PUT", "/api/v1/packages/shop?dry_run=true", grown, nil},
		{"POST", applyPath, grown, nil}, {"POST", applyPath + "?dry_run=true", grown, nil},
	}, 400, "package/shop: rollout.group: a rollback of group g would store")
	a.refusesEach([]call{{"POST", deps, inGroupG("more", ""), nil}}, 400, "the limit is 768 KiB")
}

func TestOnlyADeploymentThatRunsEverywhereJoinsAGroup(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"PUT", "/api/v1/packages/shop", shopWithMembers(0, 1), nil}), 201)
	a.putDeployment("d", "shop", "edge-1")
	a.recordRevision("d", 1, "t", true)
	const said = "deployment/d: rollout.group: needs a deployment that already runs with placement.everywhere"
	a.refusesEach(writesOfDeployment(inGroupG("d", "")), 400, said)
	a.must(a.do(call{"POST", deps, strings.Replace(inGroupG("d", ""), `"group":"g"`, "", 1), nil}), 200)
	a.refusesEach(writesOfDeployment(inGroupG("d", "")), 400, said)
	a.recordRevision("d", 2, "t", true)
	a.must(a.do(call{"POST", deps, inGroupG("d", ""), nil}), 200)
}

// A dry run refuses a field of this release while the store would, and takes a variable of the same name.
func TestADryRunWaitsForEveryNode(t *testing.T) {
	t.Parallel()
	a := start(t, options{deps: func(d *httpapi.Deps) {
		d.AllUpgraded = func() error { return storage.RequireLevel(storage.CurrentLevel, []string{"n3"}) }
	}})
	a.must(a.do(call{"PUT", "/api/v1/packages/shop", shopWithMembers(0, 1), nil}), 201)
	const deployment = `{"deployments":[{"key":"d","package_name":"shop","class_key":"K",%s}]}`
	a.must(a.do(call{"POST", "/api/v1/apply?dry_run=true", fmt.Sprintf(deployment, `"env_overrides":{"backup":{"config":{"enabled":"no"}}}`), nil}), 200)
	a.must(a.do(call{"POST", "/api/v1/apply?dry_run=true", fmt.Sprintf(deployment, `"backup":{"enabled":false}`), nil}), 412)
}

func TestAGroupThatHoldsItsReleasesWarns(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"PUT", shopWithItsDeployments, shopWithMembers(2, 1), nil}), 200)
	for rollout, want := range map[string]string{
		`,"wave":"2"`:               "until its members agree: deployments m0 and m1 differ in rollout.wave",
		`,"wave":"1","return_to":1`: "rollout.return_to still pins m1, but not m0",
		`,"wave":"1"`:               "",
	} {
		for _, c := range writesOfDeployment(inGroupG("m1", rollout)) {
			body := string(a.must(a.do(c), 200).body)
			if !strings.Contains(body, want) || strings.Contains(body, "holds its releases") != (want != "") {
				t.Errorf("%s with %s: got %s, want the warning %q", c.path, rollout, body, want)
			}
		}
	}
}

func TestEachMemberIsPlannedOnce(t *testing.T) {
	t.Parallel()
	var planned atomic.Int32
	a := start(t, options{deps: func(d *httpapi.Deps) {
		input := d.PlanInput
		d.PlanInput = func(d model.Deployment, p model.Package) plan.Input {
			planned.Add(1)
			return input(d, p)
		}
	}})
	a.addCluster("edge-1", "http://edge-1")
	a.setHealth("edge-1", model.ClusterHealthy, nil)
	for _, c := range []call{{"PUT", shopWithItsDeployments + "&dry_run=true", shopWithMembers(10, 1), nil}, {"POST", applyPath + "?dry_run=true", shopWithMembers(10, 1), nil}} {
		planned.Store(0)
		body := string(a.must(a.do(c), 200).body)
		if got := planned.Load(); got != 10 || !strings.Contains(body, `"changing":["m0","m1",`) {
			t.Errorf("%s: got %d plans, want 10, and members that change: %s", c.path, got, body)
		}
	}
}
