package platform

import (
	"errors"
	"testing"
	"time"
)

// TestAPIRefuses pins what clients of Kubernetes rely on when something is wrong.
func TestAPIRefuses(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	apply := func(name, body string) Request {
		return Request{Verb: "patch", Kind: "deployments", Name: name, ContentType: patchApply, FieldManager: "test", Body: []byte(body)}
	}
	nobody := apply("u", `{}`)
	nobody.FieldManager = ""
	for name, tt := range map[string]struct {
		request Request
		status  int
	}{
		"get nothing":            {Request{Verb: "get", Kind: "deployments", Name: "none"}, 404},
		"unknown kind":           {Request{Verb: "list", Kind: "nodes"}, 404},
		"delete nothing":         {Request{Verb: "delete", Kind: "pods", Name: "none"}, 404},
		"merge into nothing":     {Request{Verb: "patch", Kind: "deployments", Name: "none", ContentType: patchMerge, Body: []byte(`{}`)}, 404},
		"an unknown patch":       {Request{Verb: "patch", Kind: "deployments", Name: "u", ContentType: "application/json-patch+json", Body: []byte(`{}`)}, 415},
		"no JSON":                {apply("u", `spec: {}`), 400},
		"no manager":             {nobody, 400},
		"an old version":         {apply("u", `{"metadata":{"resourceVersion":"1"}}`), 409},
		"another object":         {apply("u", `{"metadata":{"uid":"x"}}`), 409},
		"one that is gone":       {apply("none", `{"metadata":{"uid":"x"}}`), 409},
		"a field of the CRM":     {apply("u", `{"spec":{"replicas":3}}`), 409},
		"a part makes no whole":  {apply("none", `{"spec":{"paused":true}}`), 422},
		"a long label":           {apply("u", `{"metadata":{"labels":{"x":"0123456789012345678901234567890123456789012345678901234567890123"}}}`), 422},
		"a selector of its own":  {Request{Verb: "list", Kind: "pods", Selector: "app in (a)"}, 400},
		"change a pod":           {Request{Verb: "patch", Kind: "pods", Name: "none"}, 405},
		"delete another version": {Request{Verb: "delete", Kind: "deployments", Name: "u", Body: []byte(`{"preconditions":{"uid":"x"}}`)}, 409},
	} {
		_, err := c.HandleAPIRequest(tt.request)
		if refused := (*Refusal)(nil); !errors.As(err, &refused) || refused.Status != tt.status {
			t.Errorf("%s: got %v, want status %d", name, err, tt.status)
		}
	}
	l.wait(time.Minute)
	l.wantImage(c, "v1")
}

// TestNoChange: what changes nothing leaves the version, and wakes nobody.
func TestNoChange(t *testing.T) {
	l := newLab(t, Config{})
	c := l.cluster("a")
	l.deploy(c, unit("u", "v1"))
	pause := Request{Verb: "patch", Kind: "deployments", Name: "u-odgm", ContentType: patchApply, FieldManager: "test", Body: []byte(`{"spec":{"paused":true}}`)}
	for i, want := range []bool{true, false} {
		if got, err := c.HandleAPIRequest(pause); err != nil || got.Changed != want || got.Unit != "u" {
			t.Errorf("time %d: got %+v, %v, want changed %t", i+1, got, err, want)
		}
	}
	pause.Body = []byte(`{"spec":{}}`)
	if got, err := c.HandleAPIRequest(pause); err != nil || !got.Changed || at(got.Body, "spec", "paused") != nil {
		t.Errorf("given back: got %+v, %v, want it no longer paused", got, err)
	}
}
