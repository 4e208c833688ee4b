package rollout

import (
	"fmt"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// BenchmarkPreview previews a release to 1,000 sites. It makes one decision for each wave.
func BenchmarkPreview(b *testing.B) {
	clusters := make([]Cluster, 1000)
	for i := range clusters {
		clusters[i] = Cluster{Name: fmt.Sprint("site-", i), Has: HasGood, State: Running, Serves: true}
	}
	for size, waves := range map[model.Share]int{"10%": 10, "1": 1000} {
		policy := NewPolicy(&model.Deployment{Rollout: &model.Rollout{Wave: &size}}, Update{Revision: 2, Good: 1}, Defaults{Deadline: time.Minute})
		b.Run(fmt.Sprint(waves, " waves"), func(b *testing.B) {
			for b.Loop() {
				if got := len(Preview(policy, nil, clusters, Clock{}).Waves); got != waves {
					b.Fatalf("got %d waves, want %d", got, waves)
				}
			}
		})
	}
}
