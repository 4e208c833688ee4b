package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
)

// largePackage is the package shop with the classes C0, C1 and so on, each with its own function.
// C0 is persistent.
func largePackage(n int, image string) string {
	var classes, functions []string
	for i := range n {
		classes = append(classes, fmt.Sprintf(`{"key":"C%d","state_spec":{"persistent":%t},"function_bindings":[{"name":"run","function_key":"f%[1]d"}]}`, i, i == 0))
		functions = append(functions, fmt.Sprintf(`{"key":"f%d","provision_config":{"container_image":%q}}`, i, image))
	}
	return `{"name":"shop","classes":[` + strings.Join(classes, ",") + `],"functions":[` + strings.Join(functions, ",") + `]}`
}

// Fault: the state machine and the routes decoded the whole package for each deployment.
// Expected: a request about one deployment costs the same beside 100 and 1,000 classes.
func TestRequestsFollowTheClass(t *testing.T) { // not parallel: it counts the allocations of the process
	a := startPlanning(t)
	const d = `{"key":"d","package_name":"shop","class_key":"C7","target_envs":["edge-1"]`
	calls := []call{
		{"PUT", deps + "/d", d + `}`, nil},
		{"PUT", deps + "/d", d + `,"env_overrides":{"edge-1":{"functions":[{"function_key":"f7","config":{"A":"b"}}]}}}`, nil},
		{"PUT", deps + "/d?dry_run=true", d + `}`, nil},
		{"GET", deps + "/d/plan", "", nil},
		{"GET", deps + "/d?view=methods", "", nil},
	}
	costs := func(classes int) (all []float64) {
		a.must(a.do(call{"PUT", pkgs + "/shop", largePackage(classes, "img"), nil}), 200)
		a.do(calls[1])
		for _, c := range calls {
			all = append(all, testing.AllocsPerRun(10, func() { a.must(a.do(c), 200) }))
		}
		return all
	}
	small, large := costs(100), costs(1000)
	for i, c := range calls {
		if large[i] > 1.3*small[i] {
			t.Errorf("%s %s %s: got %.0f allocations beside 1,000 classes, want about %.0f, as beside 100", c.method, c.path, c.body, large[i], small[i])
		}
	}
}

// A dry run gives its package the version that the next write gets.
func TestDryRunOfALargePackageLeavesNoTrace(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	put := func(query string, classes int, image string) {
		a.must(a.do(call{"PUT", pkgs + "/shop" + query, largePackage(classes, image), nil}), 200)
	}
	deploy := func(class, more string) answer {
		return a.do(call{"POST", deps, `{"key":"d","package_name":"shop","target_envs":["edge-1"],"class_key":"` + class + `"` + more + `}`, nil})
	}
	put("", 100, "one")
	a.must(deploy("C7", ""), 200)
	put("?dry_run=true", 101, "dry")
	put("", 100, "two")
	if got := decode[planned](t, a.get(deps+"/d/plan").body); *got.Units[0].Functions[0].ProvisionConfig.ContainerImage != "two" {
		t.Errorf("got the units %s, want the image two", mustJSON(t, got.Units))
	}
	a.must(deploy("C100", ""), 400)
	for _, test := range []struct{ class, more, warning string }{
		{"C7", `,"functions":[{"function_key":"f42x"}]`, "is not defined in package shop; known: f42"},
		{"C0", "", "objects are in memory"},
	} {
		if got := a.must(deploy(test.class, test.more), 200); !strings.Contains(string(got.body), test.warning) {
			t.Errorf("got %s, want the warning %q", got.body, test.warning)
		}
	}
}
