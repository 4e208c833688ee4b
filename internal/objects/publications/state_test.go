package publications

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// Fault: A unit's record has the mark of the present version, but no longer describes the volume that serves.
// Expected: The site is not shown with that version.
func TestWhenAMarkCounts(t *testing.T) {
	t.Parallel()
	done := func(claim string, ago time.Duration) model.ObjectRestore {
		at := time.Now().Add(-ago)
		return model.ObjectRestore{Step: model.RestoreDone, RestoreClaims: model.RestoreClaims{Claim: claim}, SwitchedAt: at, EndedAt: at}
	}
	for name, c := range map[string]struct {
		restore model.ObjectRestore
		change  func(*site, *storage.Publication)
		want    model.DeliveryReason
	}{
		"a restore fills":             {restore: model.ObjectRestore{Step: model.RestoreFilling}},
		"a restore switches":          {restore: model.ObjectRestore{Step: model.RestoreSwitching}, want: model.DeliveryRestoring},
		"the record lacks the switch": {restore: done("c-b", 0), want: model.DeliveryRestoring},
		"the record has the switch":   {restore: done("c", 0)},
		"the site was replaced later": {restore: done("c-b", time.Hour)},
		"a mend has only imported":    {restore: model.ObjectRestore{Step: model.RestoreDone, EndedAt: time.Now()}},
		"other partitions":            {change: func(at *site, _ *storage.Publication) { at.Volume.Partitions++ }, want: model.DeliveryUnderway},
		"etcd has lost a version":     {change: func(_ *site, p *storage.Publication) { p.Stamp-- }, want: model.DeliverySuspended},
	} {
		p := &storage.Publication{Publication: model.Publication{Name: "p"}, Stamp: 7}
		at := &site{UnitStatus: model.UnitStatus{Cluster: "a", UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{Claim: "c"}}}}
		at.Disk = model.UnitDisk{ServesObjects: true, Published: fmt.Sprintf(`{"marks":[{"id":%q,"stamp":7,"name":"p"}]}`, at.markID(p))}
		if c.change != nil {
			c.change(at, p)
		}
		tree := memory.NewTree()
		record, err := json.Marshal(c.restore)
		err = errors.Join(err, tree.Put(storage.ObjectRestoreKey("d", "a"), record), tree.Put(storage.ClusterHealthKey("a"), []byte(`{"status":"Healthy"}`)), at.read(tree, "d"))
		var got model.DeliveryReason
		for _, lack := range (&State{sites: []*site{at}}).status(p, nil).Lacking {
			got = lack.Reason
		}
		if got != c.want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}
