package backup

import (
	"context"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (c *chain) recordOf(site string) changefeed.SiteRecord {
	index, err := c.feedOf("till/default").ReadIndex(c.Context())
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
		unit := model.UnitStatus{ID: "u", Cluster: "new", Phase: model.UnitDeploying, UnitCall: model.UnitCall{CRMID: "u"}, UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{Claim: "c"}}}
		opened := time.Now()
		c.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{unit}})
		if got := c.recordOf("new"); got.Since.Sub(opened).Abs() > 10*time.Second || !got.CompleteUntil.IsZero() || !got.LeftAt.IsZero() {
			c.Errorf("got %+v, want only since, at %v", got, opened)
		}
		if got := c.recordOf("s0"); !got.Since.IsZero() {
			c.Errorf("got since %v for a shop that had sold before", got.Since)
		}
		leaving := unit
		leaving.Phase = model.UnitDeleting
		c.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{leaving}})
		left := time.Now()
		// The end of that unit changes nothing in the deployment's status.
		c.apply(storage.RecordUnitStatus{Deployment: "till", Generation: c.subject().Generation, Remove: []storage.UnitRef{storage.RefOf(unit)}})
		c.pass(2 * time.Minute)
		c.elect(0)
		c.pass(3 * time.Minute)
		if got := c.recordOf("new"); got.LeftAt.Sub(left).Abs() > 20*time.Second || got.Since.IsZero() {
			c.Errorf("got %+v, want left_at %v", got, left)
		}
		c.recordUnits(storage.RecordUnitStatus{Put: []model.UnitStatus{unit}})
		if got := c.recordOf("new"); !got.LeftAt.IsZero() {
			c.Errorf("got left_at %v after the return", got.LeftAt)
		}
	})
}

// Fault: The destination takes new files, but does not replace sites.json.
// Expected: One Warning says so at once, and the sales arrive when that has ended.
func TestALockedIndexIsToldAtOnce(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(3)
		c.set(func() {
			c.fault = func(ctx context.Context, call, name string) error {
				if call == "put" && name == indexName {
					return refused(ctx, call, name)
				}
				return nil
			}
		})
		for range 2 {
			c.sellFor(2)
			c.warns(model.ReasonChangesStopped, 1)
		}
		c.set(func() { c.fault = nil })
		c.pass(3 * time.Minute)
		if lacks := c.judgeMerge("s0", time.Now()); len(lacks) > 0 {
			c.Errorf("the merge lacks %v", lacks)
		}
	})
}

// Fault: A shop is offline for an hour. Then it is online three times, each too shortly for a read to succeed.
// Expected: Only the visits make it a site that is behind. A read ends that.
func TestAFlappingShopIsBehind(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		expect := func(want string) {
			c.Helper()
			if got := c.scheduler.Failures("till")["s0"]; got != want {
				c.Errorf("got %q, want %q", got, want)
			}
		}
		c.sellFor(3)
		c.set(func() { c.offline = "s0" })
		c.sellFor(60)
		expect("")
		c.set(func() { c.disks["s0"].isFull = true })
		for range 3 {
			c.set(func() { c.offline = "" })
			c.pass(20 * time.Second)
			c.set(func() { c.offline = "s0" })
			c.pass(time.Minute)
		}
		expect("its changes are not collected: it is online only for moments")
		c.set(func() { c.offline, c.disks["s0"].isFull = "", false })
		c.pass(7 * time.Minute)
		expect("")
	})
}

// Fault: A user turns the collection off.
// Expected: The files stay for their time, and then go.
func TestChangesExpireAfterTheirCollectionHasEnded(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(3)
		c.depose()
		policy := &model.BackupPolicy{Interval: "24h", KeepChanges: new(model.Duration("24h"))}
		document, err := model.EncodeDeployment(model.Deployment{Key: "till", PackageName: "p", ClassKey: "C", Backup: policy})
		c.must(err)
		c.apply(storage.PutDeployment{Key: "till", Package: "p", Class: "C", Document: document})
		c.elect(0)
		c.pass(2 * day)
		if len(c.sharedFiles()) == 0 {
			c.Error("the files are gone too early")
		}
		c.pass(day + 2*time.Hour)
		if files := c.sharedFiles(); len(files) > 0 {
			c.Errorf("got %v, want no file", files)
		}
	})
}
