package plan

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestHoldsObjects: a class may keep objects unless it says that it does without.
func TestHoldsObjects(t *testing.T) {
	t.Parallel()
	bound := func(stateless ...bool) model.Class {
		var c model.Class
		for _, s := range stateless {
			c.FunctionBindings = append(c.FunctionBindings, model.FunctionBinding{Name: "f", Stateless: s})
		}
		return c
	}
	described := bound(true)
	described.StateSpec = &model.StateSpecification{}
	tests := []struct {
		name  string
		class model.Class
		odgm  *model.ODGMDataSpec
		want  bool
	}{
		{"functions that need no object", bound(true, true), nil, false},
		{"one that does", bound(true, false), nil, true},
		{"objects alone", bound(), nil, true},
		{"a state that is described", described, nil, true},
		{"collections that are named", bound(true), &model.ODGMDataSpec{Collections: []string{"c"}}, true},
		{"a data grid that is described", bound(true), &model.ODGMDataSpec{}, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			if got := HasObjects(&model.Deployment{ODGM: test.odgm}, test.class); got != test.want {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}
