package kube

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRestore(t *testing.T) {
	t.Parallel()
	waiting := edit(sampleUnit, sampleGrid, edit(sampleGrid, "{replicas: 1,", "{paused: true, replicas: 1,", " replicas: 1, updatedReplicas: 1", " replicas: 0"))
	runtimeOnly := edit(sampleUnit, sampleFunction, "", sampleGrid, "")
	for _, test := range []struct {
		name, unit string
		want       []string
		// annotated and addons are what the resource has after it.
		annotated bool
		addons    string
	}{
		{"nothing is missing", sampleUnit, nil, false, "null"},
		{"all is missing", runtimeOnly, []string{"PATCH classruntimes/u oprc-pm"}, true, "null"},
		// The CRM would wait for what it has just made.
		{"all, too early for the CRM", edit(runtimeOnly, "phase: available", "phase: progressing"), []string{"PATCH classruntimes/u oprc-pm"}, false, `["odgm","oprc-pm-asked-again"]`},
		{"the function", edit(sampleUnit, sampleFunction, ""), []string{"PATCH deployments/u-odgm oprc-pm", "PATCH classruntimes/u oprc-pm"}, false, `["odgm","oprc-pm-asked-again"]`},
		{"the data grid, asked before", edit(sampleUnit, sampleGrid, "", "addons: null", "addons: [odgm, oprc-pm-asked-again]"), []string{"PATCH classruntimes/u oprc-pm"}, false, `["odgm"]`},
		{"the function, asked already", edit(sampleUnit, sampleFunction, "", "generation: 1", "generation: 2"), nil, false, "null"},
		{"the pod of a paused data grid", edit(waiting, "app: u-odgm}", "app: x}"), []string{"PATCH deployments/u-odgm oprc-pm"}, false, "null"},
		{"that pod is just being replaced", waiting, nil, false, "null"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s, n := newAPIServer(t, test.unit)
			if err := n.RecreateMissing(t.Context(), "u", nil, nil, nil); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(s.written(), test.want); diff != "" {
				t.Errorf("writes (-got +want):\n%s", diff)
			}
			resource := s.objects["classruntimes/u"]
			if got := member(member(resource, "metadata"), "annotations")[askedAnnotation] != nil; got != test.annotated {
				t.Errorf("annotated: %v, want %v", got, test.annotated)
			}
			if got := asJSON(t, member(resource, "spec")["addons"]); got != test.addons {
				t.Errorf("add-ons are %s, want %s", got, test.addons)
			}
		})
	}
}
