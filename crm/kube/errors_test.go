package kube

import (
	"context"
	"errors"
	"net/http"
	"testing"
)

func TestErrors(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		code   int
		reason string
		text   string
		object string
		want   error
		says   string
	}{
		{"no right", 403, "Forbidden", `classruntimes.oaas.io "u" is forbidden: User "pm" cannot get resource "classruntimes" in API group "oaas.io" in the namespace "oaas"`, "u",
			ErrForbidden, "the right to get classruntimes.oaas.io in namespace oaas is missing"},
		{"a rule of the cluster", 403, "Forbidden", "admission webhook says no", "u", ErrInvalid, "Kubernetes refuses: admission webhook says no"},
		{"bad credentials", 401, "Unauthorized", "Unauthorized", "", ErrForbidden, "Kubernetes does not accept the credentials"},
		{"conflict", 409, "Conflict", "Apply failed with\n1 conflict", "u", ErrConflict, "Apply failed with 1 conflict"},
		{"invalid", 422, "Invalid", "spec.x: Required value", "u", ErrInvalid, "Kubernetes refuses: spec.x: Required value"},
		{"broken", 500, "InternalError", "etcd is away", "", ErrTemporary, "the Kubernetes API answers with status 500"},
		{"other cluster", 404, "NotFound", "the server could not find the requested resource", "",
			ErrInvalid, "this Kubernetes has no classruntimes.oaas.io: is it the one in which the CRM runs?"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s, n := newAPIServer(t, sampleUnit)
			s.refuse = func(*http.Request) (int, object) { return failure(test.code, test.reason, test.text, test.object) }
			if err := n.ReadAndProtect(t.Context()); !errors.Is(err, test.want) || err.Error() != test.says {
				t.Errorf("error is %v, want %q", err, test.says)
			}
		})
	}
}

func TestServerIsAway(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, sampleUnit)
	s.server.Close()
	_, err := n.ObserveUnit(t.Context(), "u", nil)
	if want := "the Kubernetes API cannot be reached"; !errors.Is(err, ErrTemporary) || err.Error() != want {
		t.Errorf("error is %v, want %q", err, want)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := n.ObserveUnit(ctx, "u", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("error is %v, want that the caller gave up", err)
	}
}
