package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

const storeShop = `name: store
classes: [{key: C, state_spec: {persistent: false}}, {key: D, state_spec: {persistent: false}}]
deployments:
  - {key: wide, class_key: C, target_envs: [edge], odgm: {partition_count: 3, collections: [a, b]}}
  - {key: other, class_key: D, target_envs: [edge], odgm: {partition_count: 3, collections: [x, y]}}`

// withObjects is a node whose simulated platform runs callableShop.
type withObjects struct {
	t      *testing.T
	server string
	edge   *sim.Server
}

func startWithObjects(t *testing.T) withObjects {
	t.Helper()
	server, edge := startCallable(t)
	return withObjects{t, server, edge}
}

// run runs a subcommand of objects.
func (w withObjects) run(code int, stdin, line string) result {
	w.t.Helper()
	return oprc(w.t, w.server, stdin, strings.Fields("objects "+line)...).want(w.t, code)
}

// held starts a subcommand of objects, and returns once the data grid holds a call after some have passed.
func (w withObjects) held(method string, after int, line string) *background {
	w.t.Helper()
	before := w.edge.Counts()[sim.BlockedObjectCall]
	w.edge.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: method, AfterCalls: after, Block: true}})
	b := inBackground(w.t, []string{"OPRC_SERVER=" + w.server}, strings.Fields("objects "+line)...)
	waitFor(w.t, "the data grid holds a call", func() error {
		if w.edge.Counts()[sim.BlockedObjectCall] == before {
			return fmt.Errorf("it holds none, and the command said %q", b.err.String())
		}
		return nil
	})
	return b
}

// numbered returns the lines of n objects, as an export has them.
func numbered(n int) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, `{"id":"o%05d","entries":{"n":%d}}`+"\n", i, i)
	}
	return lines.String()
}

// asExport wraps lines into an export. collections are the elements of a JSON array.
func asExport(key, collections, lines string) string {
	return fmt.Sprintf(`{"oprc_pm_export":1,"deployment":%q,"collections":[%s]}`+"\n%s"+`{"count":%d}`+"\n", key, collections, lines, strings.Count(lines, "\n"))
}

// sameText is equal for long texts.
func sameText(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %d bytes, want %d:\n%.1500s\nwant:\n%.1500s", len(got), len(want), got, want)
	}
}

// onlyFile checks that a file has a text, and that its directory has nothing else.
func onlyFile(t *testing.T, path, want string) {
	t.Helper()
	got, err := os.ReadFile(path)
	if left, _ := os.ReadDir(filepath.Dir(path)); err != nil || len(left) != 1 {
		t.Errorf("the directory has %v: %v", left, err)
	}
	sameText(t, string(got), want)
}

func TestObjectsRoundTrip(t *testing.T) { inBubble(t, testObjectsRoundTrip) }

func testObjectsRoundTrip(t *testing.T) {
	w := startWithObjects(t)
	oprc(t, w.server, storeShop, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	r := w.run(cli.ExitOK, "", "list wide")
	equal(t, r.out+"|"+r.err, "|no objects found\n")
	equal(t, w.run(cli.ExitOK, "", "list wide -o json").out, "[]\n")
	r = w.run(cli.ExitOK, "", "export wide")
	equal(t, r.out, asExport("wide", `"a","b"`, ""))
	contains(t, r.err, "deployment/wide: 0 objects exported (")

	const (
		ann = `{"id":"ann","entries":{"CamelKey":{"<b>":12345678901234567890},"n":5},"text":{"note":"two words"},"base64":{"raw":"AP8b"},` +
			`"crdt_maps":{"m":"AQI="},"triggers":{"data_trigger":{"n":{"on_update":[{"cls_id":"a","object_id":"log","fn_id":"f"}]}}}}` + "\n"
		far = `{"id":"ann","collection":"b","partition":2,"entries":{"n":2}}` + "\n"
	)
	// It needs two calls to the data grid.
	half := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{0xff, 0, 1}, 750_000))
	lines := ann + `{"id":"empty","entries":{}}` + "\n" + `{"id":"large","partition":1,"entries":{},"base64":{"a":"` + half + `","b":"` + half + `"}}` + "\n" + far
	export := asExport("wide", `"a","b"`, lines)
	r = w.run(cli.ExitOK, "", "import wide -f "+tempFile(t, "in.jsonl", export))
	contains(t, r.out, "deployment/wide: 4 objects written, 0 unchanged")
	equal(t, r.err, "")
	file := filepath.Join(t.TempDir(), "out.jsonl")
	r = w.run(cli.ExitOK, "", "export deployment/wide -f "+file)
	equal(t, r.out, "")
	contains(t, r.err, "4 objects exported to "+file+" (5.7 MiB in ")
	onlyFile(t, file, export)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want a private file", info, err)
	}

	equal(t, w.run(cli.ExitOK, "", "get wide ANN").out, ann)
	equal(t, w.run(cli.ExitOK, "", "get wide ann --collection b --partition 2").out, far)
	contains(t, w.run(cli.ExitOK, ann+far, "import wide -f -").out, "0 objects written, 2 unchanged")
	w.run(cli.ExitNotFound, "", "get wide ann --partition 1")
	w.run(cli.ExitUsage, "", "get wide a/b")
	contains(t, w.run(cli.ExitOK, "", "list wide --prefix A").out, "ID    COLLECTION   PARTITION   ENTRIES   VERSION\nann   a            0           5 ", "\nann   b            2           1 ")
	contains(t, w.run(cli.ExitOK, "", "list wide --prefix e -o yaml").out, "- id: empty\n")

	r = w.run(cli.ExitOK, "", "copy wide other")
	equal(t, r.out, "deployment/wide to deployment/other: 4 objects copied, 0 there already\n")
	contains(t, r.err, "keeps its objects in memory")
	sameText(t, w.run(cli.ExitOK, "", "export other").out, asExport("other", `"x","y"`, strings.Replace(lines, `"collection":"b"`, `"collection":"y"`, 1)))
	contains(t, w.run(cli.ExitFailure, "", "copy wide wide").err, "both deployments have the collection a", "objects export")
	contains(t, w.run(cli.ExitFailure, "", "copy wide box").err, "needs at least 2 collections of 3 partitions")
	w.run(cli.ExitOK, `{"id":"ann","entries":{"n":6}}`, "import box -f -")
	contains(t, w.run(cli.ExitFailure, "", "copy box other").err, "1 object not copied", "ann (x, partition 0)")
}

func TestImportNamesWhatFails(t *testing.T) { inBubble(t, testImportNamesWhatFails) }

func testImportNamesWhatFails(t *testing.T) {
	w := startWithObjects(t)
	// An import must not list, which is slow in a large shard.
	w.edge.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "ListObjects", Disconnect: true}})
	w.run(cli.ExitOK, numbered(failuresByName+2)+`{"id":"gone"}`, "import box -f -")
	w.edge.SetFaults(sim.Faults{})
	if err := w.edge.Gateway().Delete("shop.Box", "gone"); err != nil {
		t.Fatal(err)
	}
	changed := strings.ReplaceAll(numbered(failuresByName+2), `"n"`, `"m"`)
	r := w.run(cli.ExitFailure, changed+`{"id":"gone"} {"id":"new"} {"id":"huge","text":{"\u001b[2J":"`+strings.Repeat("x", objects.MaxEntryBytes)+`"}}`, "import box -f -")
	contains(t, r.out, "1 object written, 0 unchanged")
	contains(t, r.err, "error: 54 objects not imported\n", "--overwrite replaces it\n    o00000, o00001, ", "o00049\n  differs: 2 more\n",
		"\n  hidden: ", "\n    gone\n", "\n  too_large: ", "\n    huge\n")
	if strings.Contains(r.err, "\x1b") {
		t.Errorf("got a control character in %q", r.err)
	}
	contains(t, w.run(cli.ExitOK, changed, "import box -f - --overwrite").out, "52 objects written")
	equal(t, w.run(cli.ExitOK, "", "export box").out, asExport("box", `"shop.Box"`, `{"id":"new","entries":{}}`+"\n"+changed))
}

// Fault: the fault of a file is behind its first batch.
// Expected: nothing is written.
func TestAFaultyFileWritesNothing(t *testing.T) { inBubble(t, testAFaultyFileWritesNothing) }

func testAFaultyFileWritesNothing(t *testing.T) {
	w := startWithObjects(t)
	lines := numbered(model.MaxObjectsPerRequest + 1)
	whole := asExport("box", `"shop.Box"`, lines)
	for file, want := range map[string]string{
		strings.TrimSuffix(whole, `{"count":1001}`+"\n"): "cut off after 1001 objects",
		whole[:len(whole)-20]:                            "line 1002: the file is cut off",
		lines + `{"id":"O00000"}`:                        "already on line 1",
		lines + `{"id":"x","partition":1}`:               "has only 1 partition",
		lines + `{"id":"x","collection":"none"}`:         `no collection for "none"`,
		"":                                               "empty",
	} {
		contains(t, w.run(cli.ExitUsage, file, "import box -f -").err, "standard input: ", want, "nothing was written")
	}
	contains(t, w.run(cli.ExitUsage, "", "import box -f "+t.TempDir()).err, "is a directory")
	w.run(cli.ExitNotFound, whole, "import none -f -")
	equal(t, w.run(cli.ExitOK, "", "list box").out, "")
}

// Fault: an import is interrupted; then the port-forward, the data grid or the user ends an export.
// Expected: the repeated import ends whole. No export exits with 0, or changes its file.
func TestImportsAndExportsThatBreak(t *testing.T) { inBubble(t, testImportsAndExportsThatBreak) }

func testImportsAndExportsThatBreak(t *testing.T) {
	w := startWithObjects(t)
	lines := numbered(model.MaxObjectsPerRequest + 200)
	importing := "import box -f " + tempFile(t, "in.jsonl", lines)
	b := w.held("Set", 100, importing)
	if code := b.end(t); code != cli.ExitInterrupted {
		t.Errorf("got exit code %d for an interrupted import", code)
	}
	contains(t, b.err.String(), "interrupted", "of 1200; repeat the command to go on")
	w.edge.SetFaults(sim.Faults{})
	w.run(cli.ExitOK, "", importing)
	sameText(t, w.run(cli.ExitOK, "", "export box").out, asExport("box", `"shop.Box"`, lines))
	if table := w.run(cli.ExitOK, "", "list box").out; !strings.HasPrefix(table, "ID       ENTRIES   VERSION\no00000 ") || strings.Count(table, "\n") != 1201 {
		t.Errorf("got %d lines for two pages:\n%.200s", strings.Count(table, "\n"), table)
	}

	file := tempFile(t, "out.jsonl", "former")
	b = w.held("Get", 10, "export box -f "+file)
	if code := b.end(t); code != cli.ExitInterrupted {
		t.Errorf("got exit code %d for an interrupted export", code)
	}
	onlyFile(t, file, "former")

	w.edge.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Get", AfterCalls: 10, Disconnect: true}})
	contains(t, w.run(cli.ExitFailure, "", "export box -f "+file).err, "the export is not whole")
	onlyFile(t, file, "former")

	b = w.held("Get", 10, "export box -f "+file)
	for _, u := range w.edge.Units() {
		if err := w.edge.CrashGrid(u.Unit.ID); err != nil {
			t.Fatal(err)
		}
	}
	w.edge.SetFaults(sim.Faults{})
	contains(t, result{<-b.code, b.out.String(), b.err.String()}.want(t, cli.ExitFailure).err, "the export is not whole")
	onlyFile(t, file, "former")
}

// answering returns a server that answers every request with a text.
func answering(t *testing.T, text string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }))
	t.Cleanup(server.Close)
	return server.URL
}

// Fault: an answer ends in good order, but is no whole export, as from a proxy.
// Expected: exit code 1 and no file. The next server is not asked.
func TestOnlyAWholeExportSucceeds(t *testing.T) {
	t.Parallel()
	whole := asExport("d", `"c"`, numbered(2))
	sound := answering(t, whole)
	for _, answer := range []string{"", "<html>", numbered(2), whole[:len(whole)-12], strings.Replace(whole, `"count":2`, `"count":3`, 1)} {
		file := tempFile(t, "out.jsonl", "former")
		oprc(t, answering(t, answer)+","+sound, "", "objects", "export", "d", "-f", file).want(t, cli.ExitFailure)
		onlyFile(t, file, "former")
	}
	contains(t, oprc(t, sound, "", "objects", "export", "d", "-f", "/dev/full").want(t, cli.ExitFailure).err, "no space left")
	var said bytes.Buffer
	code := run(t.Context(), []string{"objects", "export", "d"}, nil, &failingWriter{room: len(whole) - 1, err: syscall.EPIPE}, &said, []string{"OPRC_SERVER=" + sound})
	equal(t, result{code: code, err: said.String()}.want(t, cli.ExitFailure).err, "error: the output is not complete: broken pipe\n")
}

func TestExportWarnsOfWhatCannotBeImported(t *testing.T) {
	t.Parallel()
	server := answering(t, asExport("d", `"c"`, `{"id":"huge","entries":{},"text":{"log":"`+strings.Repeat("x", objects.MaxEntryBytes)+`"}}`+"\n"))
	contains(t, oprc(t, server, "", "objects", "export", "d").want(t, cli.ExitOK).err, "warning: deployment/d: ", `"log" of object huge (4.0 MiB)`)
}

// Fault: a batch fails at the node, and then at the data grid. Later a data grid restarts between two batches.
// Expected: the batch is sent again. The restart fails the import, although every batch has succeeded.
func TestImportNoticesARestart(t *testing.T) {
	t.Parallel()
	var batches atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lines, _ := io.ReadAll(r.Body)
		if r.Method == http.MethodGet {
			_, _ = io.WriteString(w, `{"collections":[{"name":"c","partitions":1}]}`)
		} else if n := batches.Add(1); n == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if n <= 5 {
			http.Error(w, `{"error":"cut","code":"`+string(model.CodeClusterUnavailable)+`"}`, http.StatusBadGateway)
		} else {
			_, _ = fmt.Fprintf(w, `{"written":%d,"data_grids":"%d"}`, bytes.Count(lines, []byte("\n")), n)
		}
	}))
	defer node.Close()
	contains(t, oprc(t, node.URL, numbered(1), "objects", "import", "d", "-f", "-").want(t, cli.ExitOK).out, "1 object written")
	contains(t, oprc(t, node.URL, numbered(model.MaxObjectsPerRequest+1), "objects", "import", "d", "-f", "-").want(t, cli.ExitFailure).err,
		"a data grid has restarted", "repeat the command")
}

// Fault: a missing argument was called unexpected, and the hint for a file took the deployment for one.
// Of two files, only the last was imported.
// Expected: each message names the mistake.
func TestObjectsWithWrongArguments(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"import cart":         "-f FILE",
		"import cart a.jsonl": `unexpected "a.jsonl", did you mean -f a.jsonl?`,
		"export cart a.jsonl": `unexpected "a.jsonl", did you mean -f a.jsonl?`,
		"import d -f a -f b":  "import each file by itself",
		"get cart":            "an argument is missing; use: oprc-pm objects get DEPLOYMENT ID",
	} {
		contains(t, oprc(t, answering(t, ""), "", strings.Fields("objects "+line)...).want(t, cli.ExitUsage).err, want)
	}
}

// Fault: a frozen first server held a listing for more than 2 minutes, and an export for 10.
// Expected: a request that may take so long goes only to a server that has answered a short one.
func TestObjectsAskAServerThatAnswers(t *testing.T) {
	t.Parallel()
	dead := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/deployments/d" {
			t.Errorf("the dead server got %s", r.URL)
		}
		panic(http.ErrAbortHandler)
	}))
	defer dead.Close()
	for line, answer := range map[string]string{"list d": "{}", "get d o": "{}", "export d": asExport("d", `"c"`, "")} {
		oprc(t, dead.URL+","+answering(t, answer), "", strings.Fields("objects "+line)...).want(t, cli.ExitOK)
	}
}

// Fault: messages advised a flag that copy lacks, and a repetition that cannot help. That of a missing
// object did not say how to find it.
// Expected: each names a step that works.
func TestAdviceAboutObjectsWorks(t *testing.T) { inBubble(t, testAdviceAboutObjectsWorks) }

func testAdviceAboutObjectsWorks(t *testing.T) {
	w := startTwoGrids(t)
	w.apply("target_envs: [east, west], "+fourShards+", shard_type: none}").want(t, cli.ExitOK)
	oprc(t, w.server, "{key: e, package_name: shop, class_key: C, target_envs: [east], odgm: {collections: [x, y], partition_count: 2}}", "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	o := withObjects{t: t, server: w.server}
	const far = `{"id":"far","partition":1}`
	if got := o.run(cli.ExitUsage, far, "import d -f -").err; !strings.Contains(got, "--cluster") || strings.Contains(got, "repeat") {
		t.Errorf("got %q", got)
	}
	contains(t, o.run(cli.ExitUsage, "", "copy d e").err, "objects copy cannot choose a cluster")

	o.run(cli.ExitOK, far, "import d -f - --cluster west")
	said, advice, _ := strings.Cut(o.run(cli.ExitNotFound, "", "get d far --cluster west").err, "oprc-pm objects ")
	equal(t, fmt.Sprint(strings.Count(said, "far")), "1")
	contains(t, o.run(cli.ExitOK, "", advice).out, "far   a            1 ")
}

// failuresByName is how many objects an import names for each reason.
const failuresByName = 50
