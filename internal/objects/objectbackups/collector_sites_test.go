package objectbackups

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (c *chain) recordOf(site string) siteRecord {
	index, err := c.feedOf("till/default").readIndex(c.Context())
	c.must(err)
	return index.Sites[site]
}

// recordUnits changes the units of the deployment, and waits for the next file.
func (c *chain) recordUnits(record storage.RecordUnitStatus) {
	s := c.subject()
	record.Deployment, record.Generation = s.Key, s.Generation
	record.Observed = &model.DeploymentObserved{ObservedGeneration: s.Generation, Revision: s.Revision + 1}
	c.apply(record)
	c.pass(2 * time.Minute)
}

// Fault: A new shop goes offline before its class has run. Later its unit is gone, a leader changes, and the shop returns.
// Expected: sites.json has the shop from its first unit on, and says when it has left.
func TestTheIndexFollowsTheLifeOfAShop(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.pass(3 * time.Minute)
		c.apply(storage.PutCluster{Name: "new", Document: []byte(`"name":"new"`), ManagedBy: model.ManagedByAPI})
		unit := model.UnitStatus{ID: "u", Cluster: "new", CRMID: "u", Phase: model.UnitDeploying, Volume: &model.UnitVolume{Claim: "c"}}
		opened := time.Now()
		c.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{unit}})
		if got := c.recordOf("new"); got.Since.Sub(opened).Abs() > 10*time.Second || !got.CompleteUntil.IsZero() || !got.LeftAt.IsZero() {
			c.Errorf("got %+v, want only since, at %v", got, opened)
		}
		if got := c.recordOf("s0"); !got.Since.IsZero() {
			c.Errorf("got since %v for a shop that had sold before", got.Since)
		}
		left := time.Now()
		c.recordUnits(storage.RecordUnitStatus{Remove: []storage.UnitRef{storage.RefOf(unit)}})
		c.elect(0)
		c.pass(3 * time.Minute)
		if got := c.recordOf("new"); got.LeftAt.Sub(left).Abs() > 10*time.Second || got.Since.IsZero() {
			c.Errorf("got %+v, want left_at %v", got, left)
		}
		c.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{unit}})
		if got := c.recordOf("new"); !got.LeftAt.IsZero() {
			c.Errorf("got left_at %v after the return", got.LeftAt)
		}
	})
}
