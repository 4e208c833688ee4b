package dispatch

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// kubernetesRequests counts the calls to Kubernetes by verb and resource, such as "list pods". It leaves
// out port-forwards, and the watches of the cluster. Each watch begins with a list, which it leaves out too.
func kubernetesRequests(calls []sim.Call) map[string]int {
	counts := map[string]int{}
	for _, call := range calls {
		verb, isRequest := strings.CutPrefix(call.Name, "kube-")
		resource, _, _ := strings.Cut(call.Object, "/")
		switch {
		case !isRequest, verb == "forward":
		case verb == "watch":
			counts["list "+resource]--
		default:
			counts[verb+" "+resource]++
		}
	}
	return counts
}

// TestRequestsForANewUnitOnAVolume pins what a new unit costs: these requests take most of the leader's time
// when a fleet starts. If the counts change, correct "Where a new unit goes" in bench/DESIGN.md.
//
// The pods start within one poll, so the jitter of the polls changes no count. The leader looks at the unit
// twice: once to begin its data grid, and once to protect and verify it.
func TestRequestsForANewUnitOnAVolume(t *testing.T) {
	t.Parallel()
	for name, d := range map[string]model.Deployment{"in a named cluster": cart("a"), "at an untried site": atEdge("edge", nil)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, onPlatform(new(*sim.Platform), true), withConfig(func(c *Config) { *c = DefaultConfig() }))
				w.healthy("a", "b")
				w.label("edge", "a")
				w.putPackage(persistent("img:1"))
				w.lead(1)
				w.pass(time.Minute)
				before := len(w.sims["a"].Calls(0))

				w.put(d)
				w.pass(5 * time.Second) // a running unit gets its next look later

				if unit := w.unitIn("a"); unit.Phase != model.UnitRunning || unit.Volume == nil {
					t.Fatalf("got %+v, want a unit that runs on a volume", unit)
				}
				want := map[string]int{
					"get persistentvolumeclaims":    4, // both claims, to prepare the data grid and to verify it
					"create persistentvolumeclaims": 2, // the first is a dry run
					"get classruntimes":             3, // before the deploy call, and in each look
					"list deployments":              4, // for the notes of the class, in each look, and for the image of a predecessor
					"list pods":                     3, // in each look, and to protect the data grid
					"patch deployments":             6, // two prepare; then the probe, the start, the pause and the note
				}
				if got := kubernetesRequests(w.sims["a"].Calls(0)[before:]); !maps.Equal(got, want) {
					t.Errorf("got %v, want %v", got, want)
				}
			})
		})
	}
}
