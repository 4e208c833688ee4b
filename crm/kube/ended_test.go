package kube

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// endedPod is a pod of sampleUnit's data grid that is older than the running one.
func endedPod(phase string) string {
	return `---
apiVersion: v1
kind: Pod
metadata: {name: u-odgm-0, labels: {oaas.io/owner: u, app: u-odgm}, creationTimestamp: "2025-01-01T00:00:00Z"}
spec: {containers: [{name: odgm, image: "odgm:1"}]}
status: {phase: ` + phase + `}
`
}

// Fault: Kubernetes keeps a pod that has ended, as after an eviction or the shutdown of a machine.
// Expected: Every call but that for logs answers as if the pod were gone.
func TestEndedPodChangesNoAnswer(t *testing.T) {
	t.Parallel()
	answers := func(t *testing.T, objects string) []any {
		s, n := newAPIServer(t, objects)
		var all []any
		note := func(answer ...any) { all = append(all, answer...) }
		note(n.ReadAndProtect(t.Context()))
		note(n.ObserveUnit(t.Context(), "u", sampleFunctions("x:1")))
		s.drop("pods/u-odgm-1")
		note(n.ObserveUnit(t.Context(), "u", sampleFunctions("x:1")))
		note(n.StopGrid(t.Context(), "u"))
		s.drop("classruntimes/u", "deployments/u", "deployments/u-odgm", "pods/u-1")
		note(n.FinishDeletion(t.Context(), "u"))
		return all
	}
	for _, phase := range []string{"Failed", "Succeeded"} {
		t.Run(phase, func(t *testing.T) {
			t.Parallel()
			if diff := cmp.Diff(answers(t, sampleUnit+endedPod(phase)), answers(t, sampleUnit), cmpopts.IgnoreUnexported(State{})); diff != "" {
				t.Errorf("answers (-got +want):\n%s", diff)
			}
		})
	}
}

func TestEndedPodKeepsItsLog(t *testing.T) {
	t.Parallel()
	_, n := newAPIServer(t, sampleUnit+endedPod("Failed"))
	sources, err := n.LogSources(t.Context(), "u", true)
	if err != nil || len(sources) != 2 || sources[0].Pod != "u-odgm-0" {
		t.Errorf("got %+v, %v, want the ended pod and its successor", sources, err)
	}
}

// Retire may have detached the pod from its ReplicaSet, and then nobody else deletes it.
func TestFinishDeletesAnEndedPod(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, endedPod("Failed"))
	if gone, err := n.FinishDeletion(t.Context(), "u"); !gone || err != nil {
		t.Errorf("gone is %v, %v, want true", gone, err)
	}
	if diff := cmp.Diff(s.written(), []string{"DELETE pods/u-odgm-0"}); diff != "" {
		t.Errorf("writes (-got +want):\n%s", diff)
	}
}

// Fault: A site keeps so many evicted pods that a list of all exceeds the limit of an answer.
// Expected: Each request for pods has the API server filter them, or asks for one page.
func TestEvictedPodsFillNoAnswer(t *testing.T) {
	t.Parallel()
	n := siteThatAnswers(t, func(r *http.Request) string {
		query := r.URL.Query()
		if strings.HasSuffix(r.URL.Path, "/pods") && query.Get("fieldSelector") != livePods && !query.Has("limit") {
			return `{"kind":"PodList","items":[` + strings.Repeat("{},", maxSiteValues) + `{}]}`
		}
		return `{"kind":"Any"}`
	})
	_, look := n.ObserveUnit(t.Context(), "u", nil)
	_, running := n.RunningGrid(t.Context(), "u")
	_, logs := n.LogSources(t.Context(), "u", true)
	_, finish := n.FinishDeletion(t.Context(), "u")
	for call, err := range map[string]error{"Look": look, "RunningGrid": running, "LogSources": logs, "Finish": finish} {
		if errors.Is(err, errTooLarge) {
			t.Errorf("%s: %v", call, err)
		}
	}
}
