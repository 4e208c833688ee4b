package failover

import (
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// A round walks through all clusters, so a change of a deployment starts one only if it could
// decide something.
func TestChangesMatterOnlyInTrouble(t *testing.T) {
	t.Parallel()
	const placed, avoiding = `{"placed_on":[{"cluster":"a"}]}`, `{"avoided_clusters":[{"cluster":"a"}]}`
	d := newDeployments(nil, 0)
	for _, step := range []struct {
		name     string
		troubled []string
		document string
		want     bool
	}{
		{"all is well", nil, placed, false},
		{"another cluster is lost", []string{"b"}, placed, true},
		{"that cluster is back", nil, placed, false},
		{"it begins to avoid a cluster", nil, avoiding, true},
		{"it stops avoiding the cluster", nil, placed, true},
		{"all is well again", nil, placed, false},
	} {
		d.concerned(step.troubled)
		got, err := d.noteAll([]storage.Event{{Key: "cart", Document: []byte(step.document)}})
		if err != nil || got != step.want {
			t.Errorf("%s: got %t and error %v, want %t", step.name, got, err, step.want)
		}
	}
}
