package kube

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestProtect(t *testing.T) {
	t.Parallel()
	surplus := edit(samplePods[strings.Index(samplePods, "---"):], "u-odgm-1", "u-odgm-0",
		"creationTimestamp", `deletionTimestamp: "2026-01-01T00:00:00Z", deletionGracePeriodSeconds: 30, creationTimestamp`)
	s, n := newAPIServer(t, sampleUnit+surplus)
	if err := n.ReadAndProtect(t.Context()); err != nil {
		t.Fatal(err)
	}
	want := []string{"PATCH deployments/u-odgm oprc-pm", "DELETE pods/u-odgm-0", "PATCH deployments/u oprc-pm-keep"}
	if diff := cmp.Diff(s.written(), want); diff != "" {
		t.Errorf("writes (-got +want):\n%s", diff)
	}
	if err := n.ReadAndProtect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := s.written(); len(got) != 0 {
		t.Errorf("what is so already was written again: %v", got)
	}
	state, err := n.ObserveUnit(t.Context(), "u", nil)
	if err != nil || !state.Protected {
		t.Errorf("state is %+v, %v, want a protected unit", state, err)
	}
}

// Between reading a data grid's Deployment and pausing it the CRM may write it.
func TestProtectWhileTheCRMWrites(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, sampleUnit)
	s.refuse = func(r *http.Request) (int, object) {
		if r.Method == http.MethodPatch {
			s.version++
			member(s.objects["deployments/u-odgm"], "metadata")["resourceVersion"] = "newer"
		}
		return 0, nil
	}
	if err := n.ReadAndProtect(t.Context()); !errors.Is(err, ErrNotYet) || err.Error() != "the Deployment u-odgm is being changed" {
		t.Errorf("error is %v, want that the data grid changes", err)
	}
	if paused := member(s.objects["deployments/u-odgm"], "spec")["paused"]; paused != nil {
		t.Errorf("the data grid was paused all the same")
	}
}

// What somebody else has set on a function stays, in whole.
func TestProtectLeavesOthersSettings(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, has, want string }{
		{"nothing", "", `{"lifecycle":{"preStop":{"sleep":{"seconds":5}}},"readinessProbe":{"periodSeconds":1,"tcpSocket":{"port":80}}}`},
		{"our probe, for another port", "readinessProbe: {tcpSocket: {port: 81}, periodSeconds: 1}",
			`{"lifecycle":{"preStop":{"sleep":{"seconds":5}}},"readinessProbe":{"periodSeconds":1,"tcpSocket":{"port":80}}}`},
		{"a probe", "readinessProbe: {httpGet: {port: 80}, periodSeconds: 1}",
			`{"lifecycle":{"preStop":{"sleep":{"seconds":5}}},"readinessProbe":{"httpGet":{"port":80},"periodSeconds":1}}`},
		{"a pause", "lifecycle: {preStop: {exec: {command: [x]}}}",
			`{"lifecycle":{"preStop":{"exec":{"command":["x"]}}},"readinessProbe":{"periodSeconds":1,"tcpSocket":{"port":80}}}`},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s, n := newAPIServer(t, edit(sampleUnit, "        image: x:1\n", "        image: x:1\n        "+test.has+"\n"))
			if err := n.ReadAndProtect(t.Context()); err != nil {
				t.Fatal(err)
			}
			template := member(member(member(s.objects["deployments/u"], "spec"), "template"), "spec")
			c := template["containers"].([]any)[0].(object)
			if got := asJSON(t, object{"lifecycle": c["lifecycle"], "readinessProbe": c["readinessProbe"]}); got != test.want {
				t.Errorf("the container has %s, want %s", got, test.want)
			}
		})
	}
}

func TestProtectHasToWait(t *testing.T) {
	t.Parallel()
	grid := samplePods[strings.Index(samplePods, "---"):]
	for _, test := range []struct{ name, unit, want string }{
		{"no pod", edit(sampleUnit, grid, "", "{replicas: 1, template: {spec: {containers: [{name: odgm", "{replicas: 0, template: {spec: {containers: [{name: odgm"), "the unit has no data grid yet"},
		{"two pods", edit(sampleUnit, "{replicas: 1, template: {spec: {containers: [{name: odgm", "{paused: true, replicas: 1, template: {spec: {containers: [{name: odgm") +
			edit(grid, "u-odgm-1", "u-odgm-2"), "2 data grids of the unit run side by side"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s, n := newAPIServer(t, test.unit)
			if err := n.ReadAndProtect(t.Context()); !errors.Is(err, ErrNotYet) || err.Error() != test.want {
				t.Errorf("error is %v, want %q", err, test.want)
			}
			if got := s.written(); len(got) != 0 {
				t.Errorf("written: %v", got)
			}
		})
	}
}

// TestProtectWithoutSleep: before 1.30 Kubernetes refuses or drops the pause. The unit runs without it.
func TestProtectWithoutSleep(t *testing.T) {
	t.Parallel()
	hook := []byte(`"lifecycle":{"preStop":{"sleep":{"seconds":5}}},`)
	for code, message := range map[int]string{
		http.StatusUnprocessableEntity: "spec.template.spec.containers[0].lifecycle.preStop: Required value: must specify a handler type",
		http.StatusInternalServerError: `.spec.template.spec.containers[name="function"].lifecycle.preStop.sleep: field not declared in schema`,
		0:                              "dropped",
	} {
		s, n := newAPIServer(t, sampleUnit)
		sent := false
		s.refuse = func(r *http.Request) (int, object) {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, hook, nil)))
			if !bytes.Contains(body, hook) {
				return 0, nil
			}
			sent = true
			return failure(code, "", message, "u")
		}
		err := n.ReadAndProtect(t.Context())
		state, unseen := n.ObserveUnit(t.Context(), "u", nil)
		if err != nil || unseen != nil || !state.Protected || !sent {
			t.Errorf("%s: got %+v, %v, %v, want a protected unit", message, state, err, unseen)
		}
	}
}

// ReadAndProtect protects the unit u as it is now.
func (n *Namespace) ReadAndProtect(ctx context.Context) error {
	u, err := n.unit(ctx, "u")
	if err != nil {
		return err
	}
	return n.Protect(ctx, &State{seen: u})
}
