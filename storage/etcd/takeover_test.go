package etcd_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// legacyFullPackage is a package with a function, as the platform's legacy package manager stores it.
const legacyFullPackage = `{"name":"shop","version":null,"metadata":{"author":null,"description":null,"tags":[]},` +
	`"classes":[{"key":"Cart","description":null,"state_spec":{"consistency_model":"STRONG","persistent":false,"serialization_format":""},` +
	`"function_bindings":[{"name":"add","function_key":"Cart.add","access_modifier":"PUBLIC","stateless":false,"parameters":[]},` +
	`{"name":"put","function_key":"Cart.add","access_modifier":"PUBLIC","stateless":false,"parameters":[]}]}],` +
	`"functions":[{"key":"Cart.add","function_type":"CUSTOM","description":"adds","provision_config":` + legacyProvision + `,"config":{"HTTP_PORT":"80"}}],` +
	`"dependencies":[],"deployments":[]}`

const legacyProvision = `{"container_image":"img:1","port":null,"max_concurrency":0,"need_http2":false,"cpu_request":null,` +
	`"memory_request":null,"cpu_limit":null,"memory_limit":null,"min_scale":null,"max_scale":null}`

// legacyFullDeployment is a deployment of it: with the function copied once for each binding.
func legacyFullDeployment(key string, updated time.Time, clusters ...string) string {
	function := `{"function_key":"Cart.add","description":"adds","available_location":null,"qos_requirement":null,"provision_config":` +
		legacyProvision + `,"config":{"HTTP_PORT":"80"}}`
	var nodes []string
	for i, cluster := range clusters {
		nodes = append(nodes, fmt.Sprintf(`%q:[%d]`, cluster, 91+i))
	}
	list := `["` + strings.Join(clusters, `","`) + `"]`
	return fmt.Sprintf(`{"key":%q,"package_name":"shop","class_key":"Cart","target_envs":%s,`+
		`"nfr_requirements":{"min_throughput_rps":null,"availability":null,"cpu_utilization_target":null},"functions":[%s,%s],`+
		`"condition":"RUNNING","odgm":{"collections":["shop.Cart"],"replica_count":%d,"env_node_ids":{%s},"log":"info"},`+
		`"status":{"replication_factor":%d,"selected_envs":%s,"achieved_quorum_availability":0.99},"updated_at":%q}`,
		key, list, function, function, len(clusters), strings.Join(nodes, ","), len(clusters), list, updated.UTC().Format(time.RFC3339Nano))
}

var longAgo = time.Date(2025, 1, 2, 3, 4, 5, 0, time.UTC)

// unitsOf are the units that a node shows of a deployment, as "CLUSTER ID ADOPTION".
func unitsOf(t *testing.T, s storage.Store, deployment string) []string {
	t.Helper()
	var list []string
	_, err := s.View(within(t, patience), storage.ReadOptions{}, func(r storage.Reader) error {
		units, err := storage.DecodeUnits(r, deployment)
		for _, u := range units {
			list = append(list, strings.TrimSpace(u.Cluster+" "+u.ID+" "+string(u.Adoption)))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func wantUnits(t *testing.T, s storage.Store, deployment string, want ...string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s has the units %q", deployment, want), func() bool { return slices.Equal(unitsOf(t, s, deployment), want) })
}

// wantMapping waits until a mapping is that of a unit; empty: until there is none.
func wantMapping(t *testing.T, client *clientv3.Client, s *etcd.Store, deployment, cluster, want string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s is mapped to %q in %s", deployment, want, cluster), func() bool {
		return inEtcd(t, client, s, "deployments/"+deployment+"/clusters/"+cluster) == want
	})
}

// TestTakesDeploymentsOverWithTheirUnits: a deployment is never visible without its units, and it
// keeps the desired state that its original user set.
func TestTakesDeploymentsOverWithTheirUnits(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/field")
	write(t, client, cfg.Prefix, map[string]string{
		"packages/shop":                    legacyFullPackage,
		"deployments/cart":                 legacyFullDeployment("cart", longAgo, "a", "b"),
		"deployments/cart/clusters/a":      "cart-1a2b3c4d",
		"deployments/cart/clusters/b":      "cart-5e6f7a8b",
		"deployments/pinned":               strings.ReplaceAll(legacyFullDeployment("pinned", longAgo, "a"), "img:1", "img:0"),
		"deployments/pinned/clusters/a":    "cart-99999999",
		"deployments/pinned/clusters/gone": "cart-00000000",
	})
	node := open(t, cfg, "node")
	eventually(t, "the node is ready", func() bool { return node.Status().Ready })
	wantUnits(t, node, "cart", "a cart-1a2b3c4d open", "b cart-5e6f7a8b open")
	wantUnits(t, node, "pinned", "a cart-99999999 open", "gone cart-00000000 open")
	d, err := model.ParseDeployment(stored(t, node, storage.DeploymentKey("cart")))
	if err != nil {
		t.Fatal(err)
	}
	if len(d.Functions) > 0 || d.Condition != model.DeploymentRunning || len(d.PlacedOn) != 2 || d.PlacedOn[1].NodeIDs[0] != 92 {
		t.Errorf("got %+v, want it without copied functions, and placed", d)
	}
	if pinned, err := model.ParseDeployment(stored(t, node, storage.DeploymentKey("pinned"))); err != nil || len(pinned.Functions) != 2 {
		t.Errorf("got functions %+v, %v, want those that run", pinned.Functions, err)
	}
	sameState(t, node, open(t, cfg, "fresh"))
	wantQuiet(t, client, node)
}

// TestMappingsFollowTheRecords: while a rollback to the legacy package manager is possible, each
// unit has a mapping. Otherwise no mappings are written.
func TestMappingsFollowTheRecords(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/mappings")
	node := open(t, cfg, "node")
	leads(t, node)
	putCluster(t, node)
	apply(t, node, must(storage.NewPutPackage(model.Package{Name: "shop", Classes: []model.Class{{Key: "Cart"}}}, storage.Upsert, 0)))
	apply(t, node, must(storage.NewPutDeployment(model.Deployment{Key: "ours", PackageName: "shop", ClassKey: "Cart"}, storage.Upsert, 0)))
	unit := func(id, crmID string, phase model.UnitPhase) model.UnitStatus {
		return model.UnitStatus{ID: id, DeploymentKey: "ours", Cluster: "edge-1", Generation: 1, Phase: phase, UnitCall: model.UnitCall{CRMID: crmID}}
	}
	record := func(put []model.UnitStatus, remove ...string) {
		c := storage.RecordUnitStatus{Deployment: "ours", Generation: 1, Put: put}
		for _, id := range remove {
			c.Remove = append(c.Remove, storage.UnitRef{Cluster: "edge-1", Unit: id})
		}
		apply(t, node, c)
	}
	record([]model.UnitStatus{unit("u1", "u1", model.UnitRunning)})
	if got := inEtcd(t, client, node, "deployments/ours/clusters/edge-1"); got != "" {
		t.Errorf("without a trial there is a mapping: %q", got)
	}
	// The trial begins with the first takeover, and counts for all that runs.
	write(t, client, cfg.Prefix, map[string]string{
		"deployments/old/clusters/edge-1": "cart-1a2b3c4d", "deployments/old": legacyDeployment("old", "shop"),
	})
	wantUnits(t, node, "old", "edge-1 cart-1a2b3c4d open")
	wantMapping(t, client, node, "ours", "edge-1", "u1")
	for _, step := range []struct {
		put    []model.UnitStatus
		remove []string
		want   string
	}{
		{put: []model.UnitStatus{unit("u2", "", model.UnitPending)}, want: "u1"},
		{put: []model.UnitStatus{unit("u2", "crm-2", model.UnitRunning), unit("u1", "u1", model.UnitDeleting)}, want: "crm-2"},
		{remove: []string{"u1"}, want: "crm-2"},
		{put: []model.UnitStatus{unit("u2", "crm-2", model.UnitDeleting)}, want: "crm-2"},
		{remove: []string{"u2"}, want: ""},
		{put: []model.UnitStatus{unit("u3", "", model.UnitPending)}, want: "u3"},
	} {
		record(step.put, step.remove...)
		// In the same transaction: nobody waits.
		if got := inEtcd(t, client, node, "deployments/ours/clusters/edge-1"); got != step.want {
			t.Errorf("after %+v, %v: mapped to %q, want %q", step.put, step.remove, got, step.want)
		}
	}
	// What somebody removes is put back.
	if _, err := client.Delete(t.Context(), node.Key("deployments/ours/clusters/edge-1")); err != nil {
		t.Fatal(err)
	}
	wantMapping(t, client, node, "ours", "edge-1", "u3")
	sameState(t, node, open(t, cfg, "fresh"))
	wantQuiet(t, client, node)
}

func must[C storage.Command](c C, err error) storage.Command {
	if err != nil {
		panic(err)
	}
	return c
}

// TestUnitsThatAnEarlierReleaseTookOver: that release removed their mappings, did not record what
// they stand for, and recorded additional units that no cluster ever received.
func TestUnitsThatAnEarlierReleaseTookOver(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/release")
	before := open(t, cfg, "before")
	leads(t, before)
	putCluster(t, before)
	apply(t, before, must(storage.NewPutPackage(model.Package{Name: "shop", Classes: []model.Class{{Key: "Cart"}}}, storage.Upsert, 0)))
	apply(t, before, must(storage.NewPutDeployment(model.Deployment{Key: "cart", PackageName: "shop", ClassKey: "Cart"}, storage.Upsert, 0)))
	apply(t, before, storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Put: []model.UnitStatus{
		{ID: "cart-1a2b3c4d", DeploymentKey: "cart", Cluster: "edge-1", Generation: 1, Phase: model.UnitRunning, UnitCall: model.UnitCall{CRMID: "cart-1a2b3c4d", Message: model.AdoptedMessage}},
		{ID: "cart-abcdefghij234567", DeploymentKey: "cart", Cluster: "edge-1", Generation: 1, Phase: model.UnitPending, UnitCall: model.UnitCall{LastError: "deploy: no answer", Attempts: 7}},
	}})
	if err := before.Close(); err != nil {
		t.Fatal(err)
	}
	node := open(t, cfg, "node")
	wantUnits(t, node, "cart", "edge-1 cart-1a2b3c4d open")
	wantMapping(t, client, node, "cart", "edge-1", "cart-1a2b3c4d")
	sameState(t, node)
	wantQuiet(t, client, node)
}

// TestEarlierPackageManagerWentOn: if the legacy package manager replaced a unit, the new unit
// counts and the old one is held. A deployment that it is about to start is left to it.
func TestEarlierPackageManagerWentOn(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/wenton")
	write(t, client, cfg.Prefix, map[string]string{
		"packages/shop": legacyFullPackage, "deployments/cart": legacyFullDeployment("cart", longAgo, "a"), "deployments/cart/clusters/a": "cart-1a2b3c4d",
	})
	node := open(t, cfg, "node")
	wantUnits(t, node, "cart", "a cart-1a2b3c4d open")
	write(t, client, cfg.Prefix, map[string]string{"deployments/new": legacyFullDeployment("new", time.Now(), "a", "b")})
	write(t, client, cfg.Prefix, map[string]string{"deployments/new/clusters/a": "cart-11111111"})
	write(t, client, cfg.Prefix, map[string]string{"deployments/cart/clusters/a": "cart-22222222"})
	wantUnits(t, node, "cart", "a cart-1a2b3c4d held", "a cart-22222222 open")
	if got := stored(t, node, storage.DeploymentKey("new")); got != nil || !node.Status().Ready {
		t.Errorf("while it is brought up: %s, ready %t", got, node.Status().Ready)
	}
	write(t, client, cfg.Prefix, map[string]string{"deployments/new/clusters/b": "cart-33333333"})
	wantUnits(t, node, "new", "a cart-11111111 open", "b cart-33333333 open")
	wantMapping(t, client, node, "cart", "a", "cart-22222222")
	sameState(t, node, open(t, cfg, "fresh"))
	wantQuiet(t, client, node)
}

// TestUnitTurnsUpWhileItsDeploymentEnds: a unit that the legacy package manager created late does
// not undo a user's deletion of its deployment. It is deleted like the other units.
func TestUnitTurnsUpWhileItsDeploymentEnds(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/late")
	node := onTrial(t, client, cfg)
	apply(t, node, storage.DeleteDeployment{Key: "cart"})
	write(t, client, cfg.Prefix, map[string]string{"deployments/cart/clusters/c": "cart-9a8b7c6d"})
	wantUnits(t, node, "cart", "a cart-1a2b3c4d open", "b cart-5e6f7a8b open", "c cart-9a8b7c6d open")
	if got := whatIs(t, node, "deployments/cart"); got != "ending" {
		t.Errorf("it is %s", got)
	}
	sameState(t, node, open(t, cfg, "fresh"))
}

// TestBroughtUpWhileAUserWrites: overwriting one document that the legacy package manager just
// wrote does not take over another document before its units exist.
func TestBroughtUpWhileAUserWrites(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/broughtup")
	node := onTrial(t, client, cfg)
	leads(t, node)
	write(t, client, cfg.Prefix, map[string]string{"deployments/one": legacyFullDeployment("one", time.Now(), "a")})
	write(t, client, cfg.Prefix, map[string]string{"deployments/two": legacyFullDeployment("two", time.Now(), "a")})
	putDeployment(t, node, "two", "shop")
	if got := stored(t, node, storage.DeploymentKey("one")); got != nil {
		t.Errorf("the other one, without its unit: %s", got)
	}
	write(t, client, cfg.Prefix, map[string]string{"deployments/one/clusters/a": "one-1a2b3c4d"})
	wantUnits(t, node, "one", "a one-1a2b3c4d open")
	sameState(t, node, open(t, cfg, "fresh"))
}

// TestRecordedWhileAUnitIsTakenOver: what the dispatcher records about a unit while that unit is
// being replaced is not overwritten with stale data.
func TestRecordedWhileAUnitIsTakenOver(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/recorded")
	node := onTrial(t, client, cfg)
	leads(t, node)
	wantQuiet(t, client, node)
	unit := func() model.UnitStatus {
		u, err := model.ParseUnit(stored(t, node, storage.UnitKey("cart", "a", "cart-1a2b3c4d")))
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	down := unit()
	down.Phase, down.LastError = model.UnitDown, "no answer"
	recorded := make(chan error, 1)
	var once sync.Once
	node.OnAnswer(func(err error) error {
		once.Do(func() {
			// Both wait for this answer, the takeover with what it read before.
			go func() {
				_, err := node.Apply(within(t, patience), storage.Request{LeaderTerm: node.Status().Term, Command: storage.RecordUnitStatus{
					Deployment: "cart", Generation: down.Generation, Put: []model.UnitStatus{down},
				}})
				recorded <- err
			}()
			eventually(t, "the record waits", func() bool { return node.Queued() == 1 })
			write(t, client, cfg.Prefix, map[string]string{"deployments/cart/clusters/a": "cart-99999999"})
			eventually(t, "the takeover waits", func() bool { return node.Queued() == 2 })
		})
		return err
	})
	put(t, node, "p", "1")
	if err := <-recorded; err != nil {
		t.Fatal(err)
	}
	wantUnits(t, node, "cart", "a cart-1a2b3c4d held", "a cart-99999999 open", "b cart-5e6f7a8b open")
	if got := unit(); got.Phase != model.UnitDown || got.LastError != "no answer" {
		t.Errorf("it is %s, %q", got.Phase, got.LastError)
	}
}

// TestUnitTurnsUpOfAPinnedDeployment: functions that a user names stay named, although they are those
// of the package now, when an earlier package manager makes another unit.
func TestUnitTurnsUpOfAPinnedDeployment(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/pinned")
	write(t, client, cfg.Prefix, map[string]string{"packages/shop": legacyFullPackage})
	node := open(t, cfg, "node")
	leads(t, node)
	eventually(t, "the package is taken over", func() bool { return whatIs(t, node, "packages/shop") == "there" })
	p, err := model.ParsePackage(stored(t, node, storage.PackageKey("shop")))
	if err != nil {
		t.Fatal(err)
	}
	apply(t, node, must(storage.NewPutDeployment(model.Deployment{
		Key: "cart", PackageName: "shop", ClassKey: "Cart", Functions: p.FunctionsOf("Cart"),
	}, storage.Upsert, 0)))
	before := stored(t, node, storage.DeploymentKey("cart"))
	write(t, client, cfg.Prefix, map[string]string{"deployments/cart/clusters/a": "cart-1a2b3c4d"})
	wantUnits(t, node, "cart", "a cart-1a2b3c4d open")
	if after := stored(t, node, storage.DeploymentKey("cart")); string(after) != string(before) {
		t.Errorf("the deployment was %s, and is %s", before, after)
	}
}
