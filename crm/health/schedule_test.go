package health

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

func TestOnlyAHealthySiteIsProbedRarely(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		health model.ClusterHealth
		want   time.Duration
	}{
		"a direct cluster":        {model.ClusterHealth{Status: model.ClusterHealthy}, 3 * time.Second},
		"a healthy site":          {model.ClusterHealth{Status: model.ClusterHealthy, Agent: &model.AgentStatus{Connected: true}}, 15 * time.Second},
		"a site without a tunnel": {model.ClusterHealth{Status: model.ClusterUnhealthy, Circuit: model.CircuitOpen, Agent: &model.AgentStatus{}}, 3 * time.Second},
	} {
		s := seed(DefaultConfig(), "a", c.health, time.Now())
		if got := delay(DefaultConfig(), &s); (got - c.want).Abs() > c.want/10 {
			t.Errorf("%s: got %v between probes, want about %v", name, got, c.want)
		}
	}
}
