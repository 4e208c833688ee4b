package httpapi_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// fails records that a deployment does not run in a cluster.
func (a *api) fails(key, cluster string) {
	a.t.Helper()
	a.record(storage.RecordUnitStatus{Deployment: key, Generation: 1,
		Put: []model.UnitStatus{{ID: "u-" + key, DeploymentKey: key, Cluster: cluster, Generation: 1, Phase: model.UnitDown}},
		Observed: &model.DeploymentObserved{
			ObservedGeneration: 1, Condition: model.DeploymentDown, Status: &model.DeploymentStatusSummary{LastError: cluster + ": no image"},
		}})
}

func TestSummaries(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	a.putDeployment("cart", "shop", "e1")
	a.putDeployment("cart-b", "shop", "e2")
	a.fails("cart", "e1")
	a.fails("cart-b", "e1")
	list := decode[[]model.DeploymentSummary](t, a.must(a.get(deps+"?view=summary"), 200).body)
	one := decode[model.DeploymentSummary](t, a.must(a.get(deps+"/cart?view=summary"), 200).body)
	if len(list) != 2 || list[0].State != model.StateDown || list[0].Why != "e1: no image" || list[0].ClassKey != "K" {
		t.Errorf("summaries: %+v", list)
	}
	if diff := cmp.Diff(list[0], one); diff != "" {
		t.Errorf("one summary (-listed +alone):\n%s", diff)
	}
	for query, want := range map[string][]string{
		"cluster=e1": {"cart", "cart-b"}, "cluster=e2": {}, "target_env=e2": {"cart-b"}, "name_pattern=t-": {"cart-b"}, "cluster=e1&name_pattern=cart&limit=1": {"cart"},
	} {
		for _, view := range []string{"", "&view=summary", "&view=full"} {
			if diff := cmp.Diff(want, names(t, a.must(a.get(deps+"?"+query+view), 200).body)); diff != "" {
				t.Errorf("%s%s (-want +got):\n%s", query, view, diff)
			}
		}
	}
	a.must(a.get(deps+"?view=yaml"), 400)
	a.must(a.get(deps+"/cart?view=poem"), 400)
	a.must(a.get(deps+"/none?view=summary"), 404)
	wish := a.must(a.get(deps+"/cart?view=yaml"), 200)
	if text := string(wish.body); !strings.HasPrefix(text, "key: cart\n") || strings.Contains(text, "condition") {
		t.Errorf("YAML of a deployment:\n%s", text)
	}
	a.must(a.do(call{"POST", deps, string(wish.body), []string{"Content-Type: application/yaml"}}), 200)
}

// TestWatchSummaries: a stream of summaries, with the units of one deployment only.
func TestWatchSummaries(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	a.registerClustersOf(storage.RecordUnitStatus{Put: []model.UnitStatus{{Cluster: "e1"}}})
	index := a.putDeployment("cart", "shop", "e1").header.Get("X-Oprc-Index")
	a.putDeployment("cart-b", "shop", "e1")
	full := a.watch("?kind=deployment,unit&since=" + index)
	brief := a.watch("?view=summary&kind=deployment,unit&deployment=cart&since=" + index)
	a.fails("cart-b", "e1")
	a.fails("cart", "e1")
	a.must(a.do(call{"DELETE", deps + "/cart-b", "", nil}), 200)

	var got []string
	for range 4 {
		c := brief.change()
		got = append(got, c.Kind+" "+c.Key)
		if c.Kind != "deployment" {
			continue
		}
		var summary model.DeploymentSummary
		if err := json.Unmarshal(c.Document, &summary); err != nil || summary.State == "" || bytes.Contains(c.Document, []byte("functions")) {
			t.Errorf("%s: %v, no summary: %s", c, err, c.Document)
		}
	}
	// Changes of one index come in an order of their own.
	want := []string{"deployment cart-b", "deployment cart-b", "deployment cart", "unit cart/e1/u-cart"}
	if strings.HasPrefix(got[2], "unit") {
		got[2], got[3] = got[3], got[2]
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
	if c := full.change(); !bytes.Contains(c.Document, []byte("functions")) {
		t.Errorf("another stream got %s", c.Document)
	}
	a.must(a.get("/api/v1/watch?view=short"), 400)
}

func TestPlatformSummary(t *testing.T) {
	t.Parallel()
	a, s := startWithSnapshots(t, nil)
	made := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	ours := a.store.Status().ClusterID
	s.list = []model.StoredBackup{
		{Name: "of others", CreatedAt: made.Add(time.Minute), Size: 9, Destination: "/backups", ClusterID: "another"},
		{Name: "of a clock that was ahead", CreatedAt: time.Now().AddDate(1, 0, 0), Size: 8, Destination: "/backups", ClusterID: ours},
		{Name: "newest", CreatedAt: made, Size: 7, Destination: "/backups", ClusterID: ours},
		{Name: "older", Destination: "/backups", ClusterID: ours},
	}
	type summary struct {
		Failover struct {
			Braked  bool
			Message string
		}
		Backup struct {
			Scheduled bool
			NewestAt  *time.Time `json:"newest_at"`
			Size      int64      `json:"newest_bytes"`
			NextAt    *time.Time `json:"next_at"`
			LastError string     `json:"last_error"`
			Running   *model.RunningBackup
		}
	}
	read := func() summary { return decode[summary](t, a.must(a.get("/api/v1/summary"), 200).body) }
	got := read()
	if got.Failover.Braked || !got.Backup.Scheduled || !got.Backup.NewestAt.Equal(made) || !got.Backup.NextAt.Equal(made.Add(time.Hour)) {
		t.Errorf("summary: %+v", got)
	}
	if got.Backup.Size != 7 || got.Backup.Running != nil {
		t.Errorf("backups: %+v", got.Backup)
	}
	// What moves is seen at once, and a new backup too.
	s.running = &model.RunningBackup{Since: made, Destination: "/backups", Step: model.BackupWrites, Done: 3, Size: 7}
	if got := read(); got.Backup.Running == nil || *got.Backup.Running != *s.running {
		t.Errorf("while one is made: %+v", got.Backup)
	}
	s.running, s.list = nil, nil
	a.must(a.do(call{"POST", "/api/v1/cluster/snapshots/run", "", nil}), 200)
	if got := read(); got.Backup.Running != nil || got.Backup.NewestAt == nil || time.Since(*got.Backup.NewestAt) > time.Hour {
		t.Errorf("after one was made: %+v", got.Backup)
	}
	tell := func(reason, message string) {
		a.apply(storage.RecordEvents{Events: []model.Event{{
			At: made, Type: model.EventAlarm, Kind: model.EventAboutCluster, Name: model.AllClusters, Reason: reason, Message: message,
		}}})
	}
	tell(model.EventFailoverBraked, "3 of 5 clusters look lost")
	if got := read(); !got.Failover.Braked || got.Failover.Message != "3 of 5 clusters look lost" {
		t.Errorf("with the brake on: %+v", got.Failover)
	}
	tell(model.EventFailoverResumed, "over")
	if got := read(); got.Failover.Braked {
		t.Errorf("with the brake off: %+v", got.Failover)
	}
	none := start(t, options{})
	if got := decode[summary](t, none.must(none.get("/api/v1/summary"), 200).body); got.Backup.Scheduled || got.Backup.NewestAt != nil {
		t.Errorf("without backups: %+v", got.Backup)
	}
}

// TestFailingBackupsAreTold: the summary reports a failed backup, whichever node made it.
func TestFailingBackupsAreTold(t *testing.T) {
	t.Parallel()
	a, _ := startWithSnapshots(t, nil)
	a.apply(storage.RecordEvents{Events: []model.Event{
		{At: time.Now(), Type: model.EventAlarm, Kind: model.EventAboutNode, Name: "n7", Reason: model.EventBackupFailed, Message: "the bucket is gone"},
		{At: time.Now(), Type: model.EventNormal, Kind: model.EventAboutNode, Name: "n8", Reason: "NodeJoined"},
	}})
	if got := string(a.must(a.get("/api/v1/summary"), 200).body); !strings.Contains(got, `"last_error":"the bucket is gone"`) {
		t.Errorf("summary: %s", got)
	}
}

// silentPlace is a place of backups that does not answer.
type silentPlace struct{ *snapshots }

func (silentPlace) List(ctx context.Context) ([]model.StoredBackup, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestBackupsThatDoNotAnswer: an unresponsive backup location does not block the rest.
func TestBackupsThatDoNotAnswer(t *testing.T) {
	t.Parallel()
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Snapshots = silentPlace{&snapshots{}} }})
	if got := string(a.must(a.get("/api/v1/summary"), 200).body); !strings.Contains(got, "the backup destination does not respond") {
		t.Errorf("summary: %s", got)
	}
}

// TestLargeListsAreCompressed: only lists are compressed, and only for clients that accept it.
func TestLargeListsAreCompressed(t *testing.T) {
	t.Parallel()
	for name, chunk := range map[string]int{"whole": 4 << 20, "streamed": 1 << 10} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkCompression(t, start(t, options{config: func(c *httpapi.Config) { c.ListChunkBytes = chunk }}))
		})
	}
}

func checkCompression(t *testing.T, a *api) {
	a.must(a.putPackage("shop"), 201)
	a.must(a.do(call{"POST", pkgs, fmt.Sprintf(`{"name":"large","metadata":{"description":%q}}`, strings.Repeat("word ", 8<<10)), nil}), 201)
	get := func(path, encoding string) (string, []byte) {
		request, err := http.NewRequest(http.MethodGet, "http://"+a.addr+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Accept-Encoding", encoding)
		response, err := a.client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return response.Header.Get("Content-Encoding"), body
	}
	_, plain := get(pkgs, "identity")
	encoding, small := get(pkgs, "gzip")
	unpacked, err := gzip.NewReader(bytes.NewReader(small))
	if err != nil || encoding != "gzip" || len(small) > len(plain)/4 {
		t.Fatalf("%d bytes of encoding %q for %d: %v", len(small), encoding, len(plain), err)
	}
	if whole, err := io.ReadAll(unpacked); err != nil || !bytes.Equal(whole, plain) {
		t.Errorf("the list is another one when it is compressed: %v", err)
	}
	for _, path := range []string{pkgs + "/large", deps} {
		if encoding, _ := get(path, "gzip"); encoding != "" {
			t.Errorf("%s has the encoding %q", path, encoding)
		}
	}
}

// TestReturnIsRehearsed: a dry run of a rollback reports what it would do, and changes nothing.
func TestReturnIsRehearsed(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	a.putDeployment("cart", "shop", "e1")
	first := decode[model.Deployment](t, a.must(a.get(deps+"/cart"), 200).body)
	good := time.Now()
	a.record(storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Revision: &model.Revision{
		Class:    &model.Class{Key: "K"},
		Revision: 1, DeploymentKey: "cart", Generation: 1, Template: "one", GoodSince: &good, Deployment: first,
	}, Observed: &model.DeploymentObserved{ObservedGeneration: 1, Revision: 1}})
	a.putDeployment("cart", "shop", "e1", "e2")
	before := a.dump()
	got := decode[struct {
		Would    string
		Revision uint64
	}](t, a.must(a.do(call{"POST", deps + "/cart/rollback?dry_run=true", `{"revision":1}`, nil}), 200).body)
	if got.Would != "update" || got.Revision != 1 {
		t.Errorf("a return to revision 1 would: %+v", got)
	}
	if diff := cmp.Diff(before, a.dump()); diff != "" {
		t.Errorf("the dry run changed something (-before +after):\n%s", diff)
	}
	a.must(a.do(call{"POST", deps + "/cart/rollback?dry_run=true", `{"revision":7}`, nil}), 404)
	if text := string(a.must(a.get(deps+"/cart/revisions/1?view=yaml"), 200).body); !strings.HasPrefix(text, "key: cart\n") {
		t.Errorf("revision 1 as YAML:\n%s", text)
	}
	second := decode[model.Deployment](t, a.must(a.get(deps+"/cart"), 200).body)
	a.record(storage.RecordUnitStatus{Deployment: "cart", Generation: 2, Revision: &model.Revision{
		Revision: 2, DeploymentKey: "cart", Generation: 2, Template: "two", Deployment: second,
	}, Observed: &model.DeploymentObserved{ObservedGeneration: 2, Revision: 2}})
	const diff = deps + "/cart/revisions/1/diff"
	for _, path := range []string{diff, diff + "?to=2"} {
		if text := string(a.must(a.get(path), 200).body); !strings.HasPrefix(text, "--- cart revision 1\n+++ cart revision 2\n") || !strings.Contains(text, "\n+  - e2\n") {
			t.Errorf("%s:\n%s", path, text)
		}
	}
	if text := string(a.must(a.get(diff+"?to=1"), 200).body); text != "" {
		t.Errorf("a revision differs from itself:\n%s", text)
	}
	for path, want := range map[string]int{diff + "?to=9": 404, diff + "?to=0": 400, diff + "?to=last": 400, deps + "/none/revisions/1/diff": 404, deps + "/cart/revisions/x/diff": 400} {
		a.must(a.get(path), want)
	}
	if got := string(a.must(a.get("/api/v1/session"), 200).body); !strings.Contains(got, `"needs":{}`) {
		t.Errorf("where everybody may do everything: %s", got)
	}
}

// TestDrainIsRehearsed: where each deployment would go, and which cannot leave.
func TestDrainIsRehearsed(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	for _, name := range []string{"e1", "e2"} {
		a.addCluster(name, "http://"+name+".invalid")
		a.setHealth(name, model.ClusterHealthy, nil)
	}
	a.must(a.putPackage("shop"), 201)
	a.must(a.do(call{"POST", deps, `{"key":"free","package_name":"shop","class_key":"K"}`, nil}), 200)
	a.putDeployment("both", "shop", "e1", "e2")
	for key, homes := range map[string][]string{"free": {"e1"}, "both": {"e1", "e2"}} {
		record := storage.RecordUnitStatus{Deployment: key, Generation: 1, Observed: &model.DeploymentObserved{ObservedGeneration: 1, Condition: model.DeploymentRunning}}
		for _, home := range homes {
			record.Put = append(record.Put, model.UnitStatus{ID: "u-" + key, DeploymentKey: key, Cluster: home, Generation: 1, Phase: model.UnitRunning})
			record.Observed.PlacedOn = append(record.Observed.PlacedOn, model.PlacedCluster{Cluster: home})
		}
		a.apply(record)
	}
	before := a.dump()
	got := decode[struct {
		Moves []struct {
			Deployment, Stays string
			To                []string
		}
	}](t, a.must(a.do(call{"POST", clusters + "/e1/drain?dry_run=true", "", nil}), 200).body)
	if len(got.Moves) != 2 || got.Moves[0].Stays == "" || got.Moves[1].Stays != "" || len(got.Moves[1].To) != 1 || got.Moves[1].To[0] != "e2" {
		t.Errorf("moves: %+v, want both to stay and free to go to e2", got.Moves)
	}
	if diff := cmp.Diff(before, a.dump()); diff != "" {
		t.Errorf("the dry run changed something (-before +after):\n%s", diff)
	}
	a.must(a.do(call{"POST", clusters + "/none/drain?dry_run=true", "", nil}), 404)
}
