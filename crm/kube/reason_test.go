package kube

import (
	"encoding/json"
	"strings"
	"testing"
)

// The messages are those of Kubernetes 1.34.
func TestReason(t *testing.T) {
	t.Parallel()
	const ready = `status: {conditions: [{type: Ready, status: "True"}]}`
	status := func(state string) string {
		return edit(sampleUnit, ready, "status: {phase: Pending, containerStatuses: [{name: function, "+state+"}]}")
	}
	for _, test := range []struct{ name, unit, want string }{
		{"nothing", sampleUnit, ""},
		{"still starting", status("state: {waiting: {reason: ContainerCreating}}"), ""},
		{"image, tried", status(`state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "x:1": failed to resolve reference "x:1": x:1: not found'}}`),
			"image x:1 cannot be pulled: not found"},
		{"image, between tries", status(`state: {waiting: {reason: ImagePullBackOff, message: 'Back-off pulling image "x:1": ErrImagePull: failed to pull and unpack image "x:1": failed to resolve reference "x:1": x:1: not found'}}`),
			"image x:1 cannot be pulled: not found"},
		{"crash", status("restartCount: 3, state: {waiting: {reason: CrashLoopBackOff, message: back-off 40s}}, lastState: {terminated: {exitCode: 1, reason: Error}}"),
			"container crashed with exit code 1 (3 times)"},
		{"first crash", status("state: {terminated: {exitCode: 2, reason: Error}}"), "container crashed with exit code 2"},
		{"memory", status("restartCount: 2, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}"),
			"container ran out of memory (2 times)"},
		{"configuration", status(`state: {waiting: {reason: CreateContainerConfigError, message: 'secret "s" not found'}}`), `container cannot be created: secret "s" not found`},
		{"no room", edit(sampleUnit, ready, `status: {phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable,
  message: "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod."}]}`),
			"no node has room: 0/3 nodes are available: 3 Insufficient cpu."},
		{"quota", edit(sampleUnit, "availableReplicas: 1", `conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate,
  message: 'pods "u-5d-x" is forbidden: exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2'}]`),
			"exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2"},
		{"min_scale 0", edit(sampleUnit, "spec:\n  replicas: 1", "spec:\n  replicas: 0"), "it is scaled to 0 pods"},
		{"does not listen", edit(sampleUnit, ready, "status: {phase: Running}", "availableReplicas: 1", "conditions: [{type: Progressing, reason: ProgressDeadlineExceeded}]"),
			"container runs, but does not become ready: does it listen on port 80?"},
		{"a pod of other content", edit(status("state: {waiting: {reason: ErrImagePull}}"), `image: "x:1", env`, `image: "x:0", env`), ""},
		{"the data grid", edit(sampleUnit, ready+"\n---", "status: {}\n---", "{running: {startedAt", "{terminated: {exitCode: 1}, x: {y",
			`conditions: [{type: Ready, status: "True"}]
  containerS`, "containerS"), "data grid: container crashed with exit code 1 (2 times)"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			_, n := newAPIServer(t, test.unit)
			state, err := n.ObserveUnit(t.Context(), "u", sampleFunctions("x:1"))
			if err != nil || state.Message != test.want {
				t.Errorf("reason is %q, %v, want %q", state.Message, err, test.want)
			}
		})
	}
}

func TestReasonIsShort(t *testing.T) {
	t.Parallel()
	var s State
	s.blame(Trouble{Message: strings.Repeat("ä\n", maxReason)}, "f", true)
	if want := "f: " + strings.Repeat("ä ", 64) + "ä…"; s.Message != want {
		t.Errorf("reason is %q, want %q", s.Message, want)
	}
}

// Fault: An init container can't start, or it runs again after a power cut.
// Expected: Only a failure is the pod's trouble, and a missing image also keeps the site from starting offline.
func TestInitContainersAreJudged(t *testing.T) {
	t.Parallel()
	const cut = `,"restartCount":3,"lastState":{"terminated":{"exitCode":255}}`
	for state, want := range map[string]string{
		`{"waiting":{"reason":"ImagePullBackOff","message":"pm:0: not found"}}`: "init container wait: image pm:0 cannot be pulled: not found",
		`{"waiting":{"reason":"CrashLoopBackOff"}}` + cut:                       "init container wait: container crashed with exit code 255 (3 times)",
		`{"waiting":{"reason":"PodInitializing"}}` + cut:                        "",
		`{"running":{}}` + cut:                                                  "",
		`{"terminated":{"exitCode":0}}` + cut:                                   "",
	} {
		var p pod
		if err := json.Unmarshal([]byte(`{"spec":{"initContainers":[{"name":"wait","image":"pm:0"}]},
			"status":{"initContainerStatuses":[{"name":"wait","state":`+state+`}]}}`), &p); err != nil {
			t.Fatal(err)
		}
		if got := p.trouble().Message; got != want {
			t.Errorf("%s: got %q, want %q", state, got, want)
		}
		if got := pulledImages([]pod{p}); (len(got) == 1) != strings.Contains(want, "pulled") {
			t.Errorf("%s: got the obstacles %+v", state, got)
		}
	}
}
