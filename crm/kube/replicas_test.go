package kube

import (
	"errors"
	"net/http"
	"testing"
)

// TestScaledDown: a pod yields only to pods of its set that remain.
func TestScaledDown(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, metadata, spec string
		ordinal              int
		want                 bool
	}{
		{"the last that stays", "{name: pm}", "{replicas: 3}", 2, false},
		{"the first that goes", "{name: pm}", "{replicas: 3}", 3, true},
		{"one of many that go", "{name: pm}", "{replicas: 1}", 4, true},
		{"all are stopped", "{name: pm}", "{replicas: 0}", 0, false},
		{"all are stopped, a later one", "{name: pm}", "{replicas: 0}", 4, false},
		{"the set is deleted", "{name: pm, deletionTimestamp: '2026-01-01T00:00:00Z'}", "{replicas: 3}", 3, false},
		{"numbers from 1, the last", "{name: pm}", "{replicas: 3, ordinals: {start: 1}}", 3, false},
		{"numbers from 1, one that goes", "{name: pm}", "{replicas: 3, ordinals: {start: 1}}", 4, true},
		{"the first number was raised", "{name: pm}", "{replicas: 3, ordinals: {start: 2}}", 1, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			_, n := newAPIServer(t, "{apiVersion: apps/v1, kind: StatefulSet, metadata: "+test.metadata+", spec: "+test.spec+"}")
			got, _, err := n.ScaledDown(t.Context(), "pm", test.ordinal)
			if err != nil || got != test.want {
				t.Errorf("got %v, %v, want %v", got, err, test.want)
			}
		})
	}
}

// TestScaledDownUnknown: what cannot be read is an error, and no reason to leave.
func TestScaledDownUnknown(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, "")
	if down, _, err := n.ScaledDown(t.Context(), "pm", 3); down || !errors.Is(err, ErrNotFound) {
		t.Errorf("no such set: got %v, %v", down, err)
	}
	s.refuse = func(*http.Request) (int, object) {
		return failure(http.StatusForbidden, "Forbidden", `statefulsets.apps "pm" is forbidden: User "x" cannot get resource "statefulsets"`, "pm")
	}
	if down, _, err := n.ScaledDown(t.Context(), "pm", 3); down || !errors.Is(err, ErrForbidden) {
		t.Errorf("without the right: got %v, %v", down, err)
	}
}
