package httpapi

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/httpapi/internal/classes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

type shardName struct {
	collection string
	partition  uint32
}

// objectGrids has one data grid, with the collections a and b of two partitions each.
type objectGrids struct {
	echoGrids
	// onList, if set, runs before a partition 1 is listed.
	onList func(ctx context.Context) error
	// restarts changes the process, and open counts the shards that are not closed.
	restarts, open atomic.Int64

	mu     sync.Mutex
	stored map[shardName]map[string]model.Object
}

func (k *objectGrids) RunningGrid(_ context.Context, u model.UnitStatus) (model.RunningGrid, error) {
	g := model.RunningGrid{Cluster: u.Cluster, Process: fmt.Sprint(k.restarts.Load())}
	for _, name := range []string{"a", "b"} {
		g.Collections = append(g.Collections, model.GridCollection{Name: name, Partitions: 2, Held: []uint32{0, 1}, Methods: map[string]model.GridMethod{"echo": {}}})
	}
	return g, nil
}

func (k *objectGrids) OpenShard(_ context.Context, _ model.RunningGrid, collection string, partition uint32) (objects.Shard, error) {
	k.open.Add(1)
	return memoryShard{k: k, name: shardName{collection, partition}}, nil
}

type memoryShard struct {
	objects.Shard
	k    *objectGrids
	name shardName
}

func (s memoryShard) List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, _ error) {
	if s.k.onList != nil && s.name.partition == 1 {
		if err := s.k.onList(ctx); err != nil {
			return nil, nil, err
		}
	}
	s.k.mu.Lock()
	defer s.k.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.k.stored[s.name])) {
		if id <= string(cursor) || !strings.HasPrefix(id, prefix) {
			continue
		}
		if len(page) == limit {
			return page, []byte(page[limit-1].ID), nil
		}
		page = append(page, model.ObjectSummary{ID: id})
	}
	return page, nil, nil
}

func (s memoryShard) Get(_ context.Context, id string, maxBytes int) (model.Object, bool, error) {
	s.k.mu.Lock()
	defer s.k.mu.Unlock()
	o, found := s.k.stored[s.name][id]
	for _, value := range o.Entries {
		if maxBytes -= len(value.Data); maxBytes < 0 {
			return model.Object{}, false, model.Errorf(model.CodeTooLarge, "too large")
		}
	}
	return o, found, nil
}

func (s memoryShard) Set(_ context.Context, o model.Object) error {
	s.k.mu.Lock()
	defer s.k.mu.Unlock()
	if s.k.stored[s.name] == nil {
		s.k.stored[s.name] = map[string]model.Object{}
	}
	entries := map[string]model.ObjectValue{}
	maps.Copy(entries, s.k.stored[s.name][o.ID].Entries)
	maps.Copy(entries, o.Entries)
	s.k.stored[s.name][o.ID] = model.Object{ID: o.ID, Entries: entries}
	return nil
}

func (s memoryShard) Close() { s.k.open.Add(-1) }

const (
	ownObjects   = "/api/v1/deployments/" + ownWord + "-d/"
	objectSecret = "kept-in-an-object"
	fourObjects  = `{"id":"o1","entries":{"v":"<b>` + objectSecret + `"}}
{"id":"o2","entries":{"n":12345678901234567890}}
{"id":"o1","partition":1,"entries":{}}
{"id":"..","collection":"b","partition":1,"entries":{}}
`
	exportHead = `{"oprc_pm_export":1,"deployment":"` + ownWord + `-d","collections":["a","b"]}` + "\n"
)

// objectOwners are tenants whose own deployment has fourObjects, at a server with a port and an audit log.
type objectOwners struct {
	*tenants
	grids          *objectGrids
	addr, auditDir string
}

func newObjectOwners(t *testing.T, onList func(ctx context.Context, w *objectOwners) error, with ...func(*Deps)) *objectOwners {
	t.Helper()
	w := &objectOwners{grids: &objectGrids{stored: map[shardName]map[string]model.Object{}}, auditDir: t.TempDir()}
	if onList != nil {
		w.grids.onList = func(ctx context.Context) error { return onList(ctx, w) }
	}
	settings := audit.Config{Node: "n1", Audit: config.DefaultConfig().Audit}
	settings.Dir = w.auditDir
	quiet := slog.New(slog.DiscardHandler)
	records, err := audit.Open(settings, quiet, metrics.NewSet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = records.Close() })
	w.tenants = newTenants(t, slices.Insert(with, 0, func(d *Deps) { d.Kubernetes, d.Audit, d.Logger = w.grids, records, quiet })...)
	w.record(model.UnitRunning)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w.addr = l.Addr().String()
	var serving sync.WaitGroup
	serving.Go(func() { _ = w.Serve(l) })
	t.Cleanup(func() {
		w.stopped()
		serving.Wait()
		if open, slots := w.grids.open.Load(), w.classes.SlotsInUse(); open != 0 || slots != 0 {
			t.Errorf("%d shards and %d slots or turns are left", open, slots)
		}
	})
	w.send(w.developer[ownWord], "POST", "import", fourObjects, 200)
	return w
}

// record stores what the dispatcher has seen of the deployment's unit.
func (w *objectOwners) record(phase model.UnitPhase) {
	w.Helper()
	unit := model.UnitStatus{ID: ownWord + "-u", DeploymentKey: ownWord + "-d", Cluster: "east", Phase: phase, Revision: 1}
	command := storage.RecordUnitStatus{Deployment: ownWord + "-d", Generation: 1, Put: []model.UnitStatus{unit}}
	if _, err := w.store.Apply(w.Context(), storage.Request{Command: command}); err != nil {
		w.Fatal(err)
	}
}

// stopped returns once every request has ended.
func (w *objectOwners) stopped() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := w.Shutdown(ctx); err != nil {
		w.Error(err)
	}
}

// audited stops the server, and returns its audit log.
func (w *objectOwners) audited() string {
	w.Helper()
	w.stopped()
	if err := w.node.Audit.Close(); err != nil {
		w.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(w.auditDir, "audit-*"))
	text, err := os.ReadFile(files[0])
	if err != nil {
		w.Fatal(err)
	}
	return string(text)
}

// start sends a request about the own deployment's objects, and returns when the response begins.
func (w *objectOwners) start(who, method, path string, body io.Reader) *http.Response {
	w.Helper()
	request, err := http.NewRequestWithContext(w.Context(), method, "http://"+w.addr+ownObjects+path, body)
	if err != nil {
		w.Fatal(err)
	}
	request.Header.Set("Authorization", who)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { _ = response.Body.Close() })
	return response
}

// send is do over the port. The body of a response that breaks off ends with the error.
func (w *objectOwners) send(who, method, path, body string, want int, parts ...string) string {
	w.Helper()
	response := w.start(who, method, path, strings.NewReader(body))
	text, err := io.ReadAll(response.Body)
	if err != nil {
		text = append(text, err.Error()...)
	}
	if response.StatusCode != want {
		w.Errorf("%s %s: status %d, want %d: %.500s", method, path, response.StatusCode, want, text)
	}
	hasAll(w, string(text), parts...)
	return string(text)
}

func hasAll(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %s in:\n%.3000s", part, text)
		}
	}
}

// objectRoutes has a request for each route, about collection b.
var objectRoutes = [][3]string{
	{"GET", "objects", ""}, {"GET", "object?id=..&collection=b&partition=1", ""}, {"POST", "export", ""}, {"POST", "import", `{"id":"new","collection":"b"}`},
}

func TestOnlyDevelopersOfTheProjectReachObjects(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	// A developer in another project who may view this one.
	viewer, token := w.issue(model.RoleViewer, time.Hour)
	w.do(w.admin, "POST", "/api/v1/access/grants", `{"principal":"`+viewer.Principal()+`","role":"developer","project":"`+foreignWord+`"}`, 200)
	for _, r := range objectRoutes {
		for who, want := range map[string]int{"": 401, w.viewer[ownWord]: 403, w.developer[foreignWord]: 404, "Bearer " + token: 403} {
			w.send(who, r[0], r[1], r[2], want)
		}
		w.send(w.admin, "GET", "object?id=new&collection=b", "", 404, "partition 0 of collection b")
		w.send(w.developer[ownWord], r[0], r[1], r[2], 200)
	}
}

// Fault: the second collection of a data grid has the name of another project's collection.
// Expected: each route refuses it, without a name of that project. The first collection still works.
func TestObjectsOfASharedCollectionAreRefused(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	w.do(w.developer[foreignWord], "PUT", "/api/v1/deployments/"+foreignWord+"-d",
		fmt.Sprintf(`{"key":"%[1]s-d","package_name":"%[1]s-p","class_key":"%[1]s","target_envs":["east"],"odgm":{"collections":["b"]}}`, foreignWord), 200)
	for _, r := range objectRoutes {
		if got := w.send(w.developer[ownWord], r[0], r[1], r[2], 409, "collection b also belongs"); strings.Contains(got, foreignWord) {
			t.Errorf("%s: got %s", r[1], got)
		}
	}
	w.send(w.developer[ownWord], "GET", "objects?collection=a", "", 200, `"o2"`)
}

// Fault: another project takes the name of a collection that is in use.
// Expected: its owner goes on until the other data grid can copy objects, and is never told to rename it.
func TestFirstOwnerOfACollectionGoesOn(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	for _, word := range []string{ownWord, foreignWord} {
		w.do(w.developer[word], "PUT", "/api/v1/deployments/"+word+"-d",
			fmt.Sprintf(`{"key":"%[1]s-d","package_name":"%[1]s-p","class_key":"%[1]s","target_envs":["east"],"odgm":{"collections":["a","b"]}}`, word), 200)
	}
	theirs := model.UnitStatus{ID: foreignWord + "-u", DeploymentKey: foreignWord + "-d", Cluster: "east", Phase: model.UnitRunning}
	for _, c := range []struct {
		volume *model.UnitVolume
		status int
		want   string
	}{{&model.UnitVolume{Claim: "c"}, 200, `"o2"`}, {nil, 409, "had the name first, so ask an admin"}} {
		theirs.Volume = c.volume
		if _, err := w.store.Apply(t.Context(), storage.Request{Command: storage.RecordUnitStatus{Deployment: theirs.DeploymentKey, Generation: 2, Put: []model.UnitStatus{theirs}}}); err != nil {
			t.Fatal(err)
		}
		w.send(w.developer[ownWord], "POST", "export", "", c.status, c.want)
	}
}

func TestObjectsComeInPages(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	list := func(query string) (ids, first string) {
		for cursor := ""; ; {
			var page model.ObjectPage
			if err := json.Unmarshal([]byte(w.send(w.admin, "GET", "objects?"+query+"&cursor="+cursor, "", 200)), &page); err != nil {
				t.Fatal(err)
			}
			for _, o := range page.Objects {
				ids += fmt.Sprintf("%s/%d/%s ", o.Collection, o.Partition, o.ID)
			}
			if cursor = page.Cursor; cursor == "" {
				return ids, first
			}
			if ids += "| "; first == "" {
				first = cursor
			}
		}
	}
	for query, want := range map[string]string{
		"prefix=": "a/0/o1 a/0/o2 a/1/o1 b/1/.. ", "limit=1": "a/0/o1 | a/0/o2 | a/1/o1 | b/1/.. ", "limit=3": "a/0/o1 a/0/o2 a/1/o1 | b/1/.. ",
		"prefix=O1": "a/0/o1 a/1/o1 ", "partition=1": "a/1/o1 b/1/.. ", "collection=b": "b/1/.. ", "collection=b&partition=0": "",
	} {
		if got, _ := list(query); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	_, cursor := list("limit=1")
	for _, query := range []string{
		"cursor=x", "cursor=" + cursor[:len(cursor)-4], "cursor=" + cursor + "&prefix=o", "cursor=" + cursor + "&collection=b",
		"limit=-1", "limit=1001", "prefix=a/b", "partition=2", "Prefix=o",
	} {
		w.send(w.admin, "GET", "objects?"+query, "", 400, strings.ToLower(query[:strings.IndexByte(query, '=')]))
	}
	w.send(w.admin, "GET", "objects?collection=c", "", 404, "only a, b")
}

func TestObjectsKeepTheirBytesAndAreNeverPages(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	lines := strings.SplitAfter(fourObjects, "\n")
	for request, want := range map[string]string{
		"GET object?id=O1": lines[0], "GET object?id=..&collection=b&partition=1": lines[3],
		"GET object?id=o2&as_text": `{"id":"o2","entries":{},"text":{"n":"12345678901234567890"}}` + "\n",
		"POST export":              exportHead + fourObjects + `{"count":4}` + "\n",
	} {
		method, path, _ := strings.Cut(request, " ")
		response := w.start(w.admin, method, path, nil)
		got, err := io.ReadAll(response.Body)
		if h := response.Header; err != nil || string(got) != want || h.Get("Content-Security-Policy") != classes.SandboxCSP || h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: got %s, %v with %v", request, got, err, h)
		}
	}
	// A proxy may speak HTTP/1.0, which has no chunks.
	got := w.raw("POST " + ownObjects + "export HTTP/1.0\r\nAuthorization: " + w.admin + "\r\n\r\n")
	if got != "200 "+exportHead+fourObjects+`{"count":4}`+"\n" {
		t.Errorf("got %s over HTTP/1.0", got)
	}
}

// raw sends the text of a request, and returns the status and the body of the first response.
func (w *objectOwners) raw(request string) string {
	w.Helper()
	conn, err := net.Dial("tcp", w.addr)
	if err != nil {
		w.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(conn, request); err != nil {
		w.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		w.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		w.Error(err)
	}
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}

func TestTheAuditLogCountsObjectsWithoutTheirContents(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	w.send(w.admin, "POST", "import", fourObjects, 200, `"written":0,"unchanged":4,"failed":[]`)
	w.send(w.admin, "POST", "export", "", 200)
	log, name := w.audited(), `Objects","name":"`+ownWord+`-d",`
	hasAll(t, log, "import"+name+`"status":200,"objects":4,`, "import"+name+`"status":200,"objects":0,`, "export"+name+`"previous"`, "export"+name+`"status":200,"objects":4,`)
	if strings.Contains(log, objectSecret) {
		t.Errorf("the log has the contents of an object:\n%s", log)
	}
}

// Fault: something happens after the first partition of an export is sent.
// Expected: the last line is an error, the response breaks off, and the audit log has the failure.
func TestExportsThatFailInTheMiddle(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault         func(ctx context.Context, w *objectOwners) error
		says, audited string
	}{
		"connection": {func(context.Context, *objectOwners) error {
			return model.Errorf(model.CodeClusterUnavailable, "the connection ended")
		}, "the connection ended", `503,"objects":2`},
		"replaced pod that still answers": {func(_ context.Context, w *objectOwners) error {
			w.grids.restarts.Add(1)
			return nil
		}, "cluster east: the data grid has restarted", `409,"objects":4`},
		"revocation": {func(_ context.Context, w *objectOwners) error {
			id, _ := identity.IDOf(strings.TrimPrefix(w.developer[ownWord], "Bearer "))
			w.do(w.admin, "DELETE", "/api/v1/access/tokens/"+id, "", 200)
			return nil
		}, "token", `401,"objects":2`},
		"shutdown": {func(ctx context.Context, w *objectOwners) error {
			w.node.BeginClosing(web.ErrShutdown)
			<-ctx.Done()
			return ctx.Err()
		}, "shutting down", `503,"objects":2`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newObjectOwners(t, c.fault)
			got := w.send(w.developer[ownWord], "POST", "export", "", 200, exportHead, `"id":"o2"`, "\n"+`{"error":"`, c.says, "}\n"+io.ErrUnexpectedEOF.Error())
			if strings.Contains(got, `"count"`) {
				t.Errorf("got a count:\n%s", got)
			}
			hasAll(t, w.audited(), `"exportObjects","name":"`+ownWord+`-d","status":`+c.audited)
		})
	}
}

// Fault: exports take all their slots and hang at a data grid; then their clients go away.
// Expected: the clients have the lines so far. Calls and reads go on, and the exports stop reading.
func TestExportsThatHangDelayNothingElse(t *testing.T) {
	t.Parallel()
	hanging, ended := make(chan struct{}, classes.TransferLimits.PerDeployment), make(chan struct{}, classes.TransferLimits.PerDeployment)
	w := newObjectOwners(t, func(ctx context.Context, _ *objectOwners) error {
		hanging <- struct{}{}
		<-ctx.Done()
		ended <- struct{}{}
		return ctx.Err()
	})
	var bodies []io.Closer
	for range classes.TransferLimits.PerDeployment {
		body, want := w.start(w.admin, "POST", "export", nil).Body, exportHead+fourObjects[:20]
		got := make([]byte, len(want))
		if _, err := io.ReadFull(body, got); err != nil || string(got) != want {
			t.Fatalf("got %s, %v", got, err)
		}
		bodies = append(bodies, body)
		<-hanging
	}
	w.send(w.admin, "POST", "import", fourObjects, 429, "4 exports and imports in progress")
	w.send(w.admin, "POST", "invoke/echo?object=o", "5", 200)
	w.send(w.admin, "GET", "objects?partition=0", "", 200)
	w.send(w.admin, "GET", "object?id=o1", "", 200)
	for _, body := range bodies {
		body.Close()
		<-ended
	}
	hasAll(t, w.audited(), `"status":408,"objects":2`)
}

func TestABatchWithABadLineWritesNothing(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	const good = `{"id":"new"}` + "\r\n\n"
	for line, want := range map[string]string{
		`{"id":"a b"}`: "the id of an object", `{"id":"x","collection":"c"}`: "only a, b", `{"id":"x","partition":2}`: "no partition 2",
		`{"id":"NEW","collection":"a"}`: "in line 1 too", `{"id":`: "malformed JSON", `{"count":1}`: "count",
	} {
		w.send(w.admin, "POST", "import", good+line, 400, want, `"line":3`)
	}
	many := good
	for i := range model.MaxObjectsPerRequest {
		many += fmt.Sprintf(`{"id":%d}`+"\n", i)
	}
	w.send(w.admin, "POST", "import", many, 413, "more than 1000 objects")
	w.send(w.admin, "GET", "object?id=new", "", 404)
}

// Fault: an import comes before the unit has run, after a restart, and during the deployment's deletion.
// Expected: the first and the last are refused, and the answer shows the restart.
func TestAnImportGoesOnlyWhereObjectsStay(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	const line = `{"id":"new"}`
	w.record(model.UnitDeploying)
	w.send(w.admin, "POST", "import", line, 409, "does not run in cluster east yet", "rollout status")
	w.send(w.admin, "GET", "object?id=new", "", 404)

	w.record(model.UnitRunning)
	_, before, _ := strings.Cut(w.send(w.admin, "POST", "import", line, 200, `"written":1`), "data_grids")
	w.send(w.admin, "POST", "import", line, 200, before)
	w.grids.restarts.Add(1)
	if got := w.send(w.admin, "POST", "import", line, 200); strings.Contains(got, before) {
		t.Errorf("got %s also before the restart", got)
	}
	w.do(w.admin, "DELETE", "/api/v1/deployments/"+ownWord+"-d", "", 200)
	w.send(w.admin, "POST", "import", line, 409, "is being deleted")
}

func TestLargeObjectsTakeTurns(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil)
	announce := func(who string, size int) string {
		return w.raw(fmt.Sprintf("POST %simport HTTP/1.1\r\nHost: pm\r\nAuthorization: %s\r\nContent-Length: %d\r\n\r\n", ownObjects, who, size))
	}
	// These bodies never come, so the node answers without them.
	hasAll(t, announce(w.viewer[ownWord], classes.MaxBatchBytes), "403 ")
	hasAll(t, announce(w.admin, classes.MaxBatchBytes+1), "413 ")

	half := strings.Repeat("x", grids.SmallObjectBytes/2+1)
	large := `{"id":"large","entries":{"a":"` + half + `","b":"` + half + `"}}` + "\n"
	// A body in chunks has no length.
	if response := w.start(w.admin, "POST", "import", io.MultiReader(strings.NewReader(large))); response.StatusCode != 200 {
		t.Errorf("got %s for a large object", response.Status)
	}
	w.send(w.admin, "POST", "export", "", 200, large, `{"count":5}`)
	if got := w.send(w.admin, "GET", "object?id=large", "", 200); got != large {
		t.Errorf("got %d bytes, want %d", len(got), len(large))
	}

	// While other requests have all turns, only small objects pass.
	for i := range grids.LargeObjectsPerNode {
		other := w.node.Grids.LargeObjects.NewPermit(fmt.Sprint("project-", i))
		if err := other.Acquire(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer other.Release()
	}
	w.send(w.admin, "GET", "object?id=o1", "", 200)
	w.send(w.admin, "POST", "import", fourObjects, 200)
}
