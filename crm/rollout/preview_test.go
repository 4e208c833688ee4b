package rollout

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: A release follows a rollback at once, and c still waits for its return with a unit that does not serve.
// Expected: Without a soak, c has nothing to lose and goes before a. With a soak, c serves again before its turn.
func TestPreviewDuringAReturn(t *testing.T) {
	t.Parallel()
	clusters := []Cluster{
		{Name: "a", Has: HasGood, Revision: 3, Serves: true},
		{Name: "b"},
		{Name: "c", Has: HasRejected, Revision: 2},
	}
	for want, spec := range map[string]model.Rollout{"[[b] [c] [a]]": {Wave: share("1")}, "[[b] [a] [c]]": {Soak: length("1m")}} {
		policy := NewPolicy(&model.Deployment{Rollout: &spec}, Update{Revision: 4, Good: 3}, Defaults{Deadline: deadlineTicks * tick})
		var waves [][]string
		for _, wave := range Preview(policy, nil, clusters, Clock{Now: before}).Waves {
			waves = append(waves, wave.Clusters)
		}
		if got := fmt.Sprint(waves); got != want {
			t.Errorf("the waves are %s, want %s", got, want)
		}
	}
}
