package kube

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

func decoded[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// TestTheGuardFitsItsSite checks the last patch that a site accepts.
func TestTheGuardFitsItsSite(t *testing.T) {
	t.Parallel()
	module := "http://agent" + tunnel.CachePath + strings.Repeat("a", 64)
	for name, test := range map[string]struct {
		oldAgent, openShift bool
		user, refuses       string
		// limits are those of the data grid. A patch that lacks demands is refused.
		limits, demands string
		has, lacks      string
	}{
		"usual":                      {has: `"runAsUser":0 "containers":[{"name":"odgm"}, "prepare","always","/data","` + module + `" tcp/router:1 "shareProcessNamespace":true`, lacks: "resources Probe"},
		"a data grid with its user":  {user: `"runAsUser":7`, has: `"runAsUser":7`},
		"OpenShift":                  {openShift: true, has: guardContainer, lacks: "runAsUser"},
		"a webhook refuses root":     {refuses: "runAsUser", has: guardContainer + " runAsNonRoot"},
		"a webhook refuses guards":   {refuses: guardContainer, has: awaitContainer + " " + module + " " + droppedAnnotation, lacks: "shareProcessNamespace"},
		"a webhook refuses us":       {refuses: "pm:1", has: droppedAnnotation},
		"a data grid with limits":    {limits: `"requests":{"cpu":"10m"}`, has: guardContainer, lacks: "resources"},
		"a webhook demands requests": {limits: `"requests":{"cpu":"10m"}`, demands: "requests", has: guardContainer + ` "runAsUser":0 256Mi`},
		"it refuses root too":        {limits: `"requests":{"cpu":"10m"}`, demands: "requests", refuses: "runAsUser", has: guardContainer + " runAsNonRoot 256Mi"},
		"it refuses only root":       {limits: `"requests":{"cpu":"10m"}`, refuses: "runAsUser", has: guardContainer + " runAsNonRoot", lacks: "resources"},
		"an old agent":               {oldAgent: true, lacks: "template"},
	} {
		var accepted string
		n, err := Open(Config{Namespace: "oaas", Site: &tunnel.Site{Cluster: "edge", Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
			code := http.StatusNotFound
			switch {
			case r.Method == http.MethodPatch:
				patch, _ := io.ReadAll(r.Body)
				code = http.StatusBadRequest
				isRefused := test.refuses != "" && strings.Contains(string(patch), test.refuses)
				if !isRefused && strings.Contains(string(patch), test.demands) {
					code, accepted = http.StatusOK, string(patch)
				}
			case r.URL.Path == tunnel.GuardPath && !test.oldAgent, test.openShift:
				code = http.StatusOK
			}
			return &http.Response{StatusCode: code, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(strings.NewReader(`{"kind":"Any","image":"pm:1"}`))}, nil
		})}})
		grid := decoded[deployment](t, `{"metadata":{"name":"grid"},"spec":{"template":{"spec":{"securityContext":{`+test.user+`},
			"volumes":[{"name":"data","persistentVolumeClaim":{"claimName":"c"}}],"containers":[{"name":"odgm","resources":{`+test.limits+`},"env":[{"name":"OPRC_ZENOH_PEERS","value":"tcp/router:1"},
			{"name":"ODGM_COLLECTION","value":"[{\"invocations\":{\"fn_routes\":{\"a\":{\"wasm_module_url\":\"`+module+`\"}}}}]"}]}]}}}}`)
		if err == nil {
			err = n.addGuard(t.Context(), &grid, nil, model.DeploymentDefaults{})
		}
		for want, parts := range map[bool]string{true: test.has, false: test.lacks} {
			for part := range strings.FieldsSeq(parts) {
				if err != nil || strings.Contains(accepted, part) != want {
					t.Errorf("%s: got %v and %s, want %s in it: %v", name, err, accepted, part, want)
				}
			}
		}
	}
}

// Fault: The guard crashes again and again, so Kubernetes calls its pod not ready.
// Expected: The data grid is ready, is still the same process, and has no trouble.
func TestTheGuardIsNotTheDataGrid(t *testing.T) {
	t.Parallel()
	p := decoded[pod](t, `{"metadata":{"name":"p"},"status":{"conditions":[{"type":"Ready","status":"False"}],"containerStatuses":[
		{"name":"odgm","ready":true,"restartCount":0,"state":{"running":{"startedAt":"2026-01-02T03:00:00Z"}}},
		{"name":"volume-guard","restartCount":5,"state":{"terminated":{"exitCode":137}}}]}}`)
	if got := gridOf([]pod{p}); !got.Ready || got.Process() != "p/0" || got.Guard.Runs || p.trouble() != (Trouble{}) {
		t.Errorf("got %+v and %+v", got, p.trouble())
	}
}

// Fault: Evicted pods stay long after the pressure has ended.
// Expected: An eviction is reported only while a pod waits for a taint.
func TestOnlyAPresentEvictionIsReported(t *testing.T) {
	t.Parallel()
	for scheduler, want := range map[string]string{
		"1 Insufficient cpu.": "",
		"1 Insufficient cpu, 1 node(s) had untolerated taint(s).":                 "",
		"1 node(s) had untolerated taint {node.kubernetes.io/unreachable: }.":     "",
		"1 node(s) had untolerated taint {node.kubernetes.io/memory-pressure: }.": "memory",
		"1 node(s) had untolerated taint(s).":                                     "disk",
	} {
		n := siteThatAnswers(t, func(r *http.Request) string {
			if r.URL.Query().Get("fieldSelector") == endedPods {
				return `{"kind":"PodList","items":[{"status":{"message":"The node was low on resource: ephemeral-storage."}}]}`
			}
			return `{"kind":"PodList","items":[{"status":{"conditions":[{"type":"PodScheduled","message":"` + scheduler + `"}]}}]}`
		})
		if got := n.evictedFor(t.Context()); got != want {
			t.Errorf("%s: got %q, want %q", scheduler, got, want)
		}
	}
}

// Fault: A machine lacks memory, and the scheduler names only a taint.
// Expected: The pod's trouble is the known cause, or else a whole sentence.
func TestAPodThatWaitsForATaintNamesTheCause(t *testing.T) {
	t.Parallel()
	const waiting = `{"status":{"conditions":[{"type":"PodScheduled","status":"False","reason":"Unschedulable","message":
		"0/1 nodes are available: 1 node(s) had untolerated taint(s). no new claims to deallocate, preemption: 0/1 nodes are available: 1 Preemption is not helpful."}]}}`
	for evicted, want := range map[string]string{
		`{"status":{"message":"The node was low on resource: memory."}}`: "the kubelet has evicted pods, because the machine lacks memory",
		"": "no node has room: 0/1 nodes are available: 1 node(s) had untolerated taint(s).",
	} {
		n := siteThatAnswers(t, func(r *http.Request) string {
			if r.URL.Query().Get("fieldSelector") == endedPods {
				return `{"kind":"PodList","items":[` + evicted + `]}`
			}
			return `{"kind":"PodList","items":[` + waiting + `]}`
		})
		pods := []pod{decoded[pod](t, waiting)}
		n.noteEviction(t.Context(), pods)
		if got := pods[0].trouble(); got != troubled(model.ReasonUnschedulable, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

func TestWhichClaimsAreOnlyFolders(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		class string
		mib   int64
		want  bool
	}{{"gp3", 9500, false}, {"local-path", 9500, true}, {"standard", 64000, true}, {"standard", 2000, true}} {
		c := decoded[claim](t, `{"spec":{"storageClassName":"`+test.class+`"},"status":{"capacity":{"storage":"10Gi"}}}`)
		if got := c.isFolderOn(model.DiskSpace{Free: test.mib << 20}); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

// Fault: The link broke after a fallback had changed the template, and before it resumed the Deployment.
// Expected: The next attempt resumes it, and changes nothing else.
func TestAnInterruptedFallbackGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var managers []string
		n := siteThatAnswers(t, func(r *http.Request) string {
			if r.Method == http.MethodPatch {
				managers = append(managers, r.URL.Query().Get("fieldManager"))
			}
			return `{"kind":"Any","image":"pm:1"}`
		})
		grid := decoded[deployment](t, `{"metadata":{"name":"u-odgm"},"spec":{"paused":true,"replicas":1},"status":{"replicas":1}}`)
		stuck := decoded[pod](t, `{"status":{"initContainerStatuses":[{"name":"prepare-volume","state":{"waiting":{"reason":"ErrImagePull"}}}]}}`)
		s := State{GuardFailure: guardTrouble(&grid, []pod{stuck}), seen: &unit{base: "u", deployments: []deployment{grid}}}
		for range 2 {
			if err := n.DowngradeGuard(t.Context(), &s, nil); !errors.Is(err, ErrNotYet) {
				t.Fatal(err)
			}
			<-time.After(guardFallbackDelay)
		}
		if s.GuardFailure.Reason == "" || !slices.Equal(managers, []string{manager}) {
			t.Errorf("got %+v, and patches by %v", s.GuardFailure, managers)
		}
	})
}

func TestOnlyARefusalOfOurContainersDropsTheGuard(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]bool{
		"violates PodSecurity": true, "exceeded quota: q, requested: limits.cpu=2": true,
		"exceeded quota: q, requested: pods=1": false, "Internal error occurred: failed calling webhook": false,
	} {
		grid := decoded[deployment](t, `{"spec":{"template":{"spec":{"containers":[{"name":"volume-guard"}]}}},
			"status":{"conditions":[{"type":"ReplicaFailure","status":"True","message":"`+message+`"}]}}`)
		if got := guardTrouble(&grid, nil); (got.Reason != "") != want {
			t.Errorf("%s: got %+v", message, got)
		}
	}
}
