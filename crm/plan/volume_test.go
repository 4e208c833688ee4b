package plan

import (
	"errors"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func inputWithState(state model.StateSpecification, targets ...string) Input {
	seen := Capabilities{Platform: true, InPlace: true}
	return Input{
		Package:    model.Package{Name: "shop", Classes: []model.Class{{Key: "Cart", StateSpec: &state}}},
		Deployment: model.Deployment{Key: "cart", PackageName: "shop", ClassKey: "Cart", TargetEnvs: targets},
		Clusters:   []Cluster{{Name: "a", Capabilities: seen}, {Name: "b", Capabilities: seen}, {Name: "new", AccessUndetected: true}},
		ShardType:  ReplicatingShardType,
	}
}

// TestNamesOnDiskNeverChange: with other values, no deployment finds its objects any more.
func TestNamesOnDiskNeverChange(t *testing.T) {
	t.Parallel()
	for _, cluster := range []string{"a", "b"} {
		p, err := Make(inputWithState(model.StateSpecification{Persistent: new(true)}, cluster))
		if err != nil {
			t.Fatal(err)
		}
		unit := p.AsDeployed(p.Units[0])
		claim, path, shard := unit.Volume.Claim, unit.ODGM.Options["storage_path"], unit.ODGM.CollectionAssignments["shop.Cart"][0].Shards[0]
		if claim != "cart-ycwmx4h6kuf3g5du" || path != "/data/odgm" || shard != 86234684063745 {
			t.Errorf("got claim %s, folder %s/%d", claim, path, shard)
		}
	}
}

func TestPersistentClassWaitsForAnUnknownCluster(t *testing.T) {
	t.Parallel()
	_, err := Make(inputWithState(model.StateSpecification{Persistent: new(true)}, "new"))
	if e, is := errors.AsType[*Error](err); !is || e.Reason != model.ReasonAwaitingProbes {
		t.Errorf("got %v, want a wait for the first probe", err)
	}
}

func TestOnlyNewDeploymentsGetNewDefaults(t *testing.T) {
	t.Parallel()
	strong := model.StateSpecification{ConsistencyModel: model.ConsistencyStrong}
	for _, test := range []struct {
		in       Input
		revision uint64
		want     string
	}{
		{inputWithState(strong, "a"), 0, "raft"},
		{inputWithState(strong, "a"), 1, "mst"},
		{inputWithState(strong, "a", "b"), 0, "mst"},
		{inputWithState(model.StateSpecification{Persistent: new(true)}, "a"), 1, "mst"},
	} {
		test.in.Deployment.Revision = test.revision
		p, err := Make(test.in)
		if err != nil {
			t.Fatal(err)
		}
		if grid := p.Units[0].ODGM; *grid.ShardType != test.want || grid.ZenohMode != nil || p.Volume() != nil {
			t.Errorf("%+v: got %s shards in %+v, want %s in memory", test.in.Deployment, *grid.ShardType, p.Units[0], test.want)
		}
	}
}
