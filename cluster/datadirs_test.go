package cluster_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/memory"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

// testdata/datadirs holds data directories that releases wrote (NAME.tar.gz), the expected contents
// of each (NAME.json), and backups (NAME.backup). These files never change; `make datadir NAME=…`
// creates new ones with this program. A directory with running units also has the NAME.yml that was
// applied; testproc.TestUnitsStayAcrossReleases gives it its clusters back. c4be8891-rollouts has
// rollouts that were under way. Each folder NAME-running has data directories together with the
// state of their clusters; its script describes them.
const (
	dataDirs      = "testdata/datadirs"
	makeDataDirOf = "OPRC_MAKE_DATADIR"
)

// recordedState is what a data directory must show.
type recordedState struct {
	LogStore string `json:"log_store"`
	Index    uint64 `json:"index"`
	Digest   string `json:"digest"`
	Pairs    []pair `json:"pairs"`
}

type pair struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// TestDataDirs: every directory passes the check, starts, shows exactly what was recorded, and
// accepts a write.
func TestDataDirs(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(filepath.Join(dataDirs, "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("there are no data directories in %s: %v", dataDirs, err)
	}
	for _, archive := range archives {
		name := strings.TrimSuffix(filepath.Base(archive), ".tar.gz")
		t.Run(name, func(t *testing.T) { startsAsRecorded(t, archive, filepath.Join(dataDirs, name+".json")) })
	}
}

// TestReleasedBackups: every backup restores the content that it says it has.
func TestReleasedBackups(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(dataDirs, "*.backup"))
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no backups in %s: %v", dataDirs, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { restoresAsRecorded(t, file) })
	}
}

func restoresAsRecorded(t *testing.T, path string) {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	n := testcluster.New(t, 1).Node(0)
	h, _, err := backup.Restore(t.Context(), n, file, backup.RestoreOptions{Access: true})
	if err != nil {
		t.Fatal(err)
	}
	got, err := storage.ContentDigest(treeOf(t, pairsOf(t, n)))
	if err != nil || got.String() != h.ContentDigest {
		t.Errorf("the content that was restored has the digest %s, %v; recorded was %s", got, err, h.ContentDigest)
	}
}

func readRecord(t *testing.T, record string) (want recordedState) {
	t.Helper()
	text, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &want); err != nil {
		t.Fatal(err)
	}
	return want
}

func startsAsRecorded(t *testing.T, archive, record string) {
	want := readRecord(t, record)
	c := testcluster.New(t, 1, testcluster.NotStarted(), testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.LogStore = want.LogStore
	}))
	dir := c.Config(0).DataDir
	unpack(t, archive, dir)
	testcluster.MustCheck(t, dir)
	c.Start(0)
	c.WaitReady()
	recorded := map[string]bool{}
	for _, p := range want.Pairs {
		recorded[string(p.Key)] = true
	}
	// The only thing that a start writes is the leader's first entry, and that
	// leaves its result behind.
	got := pairsOf(t, c.Node(0))
	got = slices.DeleteFunc(got, func(p pair) bool {
		return bytes.HasPrefix(p.Key, []byte("requests/")) && !recorded[string(p.Key)]
	})
	if len(got) != len(want.Pairs) {
		t.Errorf("it holds %d keys, %d were recorded", len(got), len(want.Pairs))
	}
	for i := range min(len(got), len(want.Pairs)) {
		if w := want.Pairs[i]; !bytes.Equal(got[i].Key, w.Key) || !bytes.Equal(got[i].Value, w.Value) {
			t.Fatalf("it holds %s: %s, recorded was %s: %s", got[i].Key, got[i].Value, w.Key, w.Value)
		}
	}
	if digest := digestOf(t, got); digest != want.Digest {
		t.Errorf("its digest is %s, recorded was %s", digest, want.Digest)
	}
	result, err := c.Node(0).Apply(t.Context(), storage.Request{Command: testcluster.Put("written-after", "1")})
	if err != nil || result.Index <= want.Index {
		t.Errorf("a write gave index %d, %v; want one beyond %d", result.Index, err, want.Index)
	}
}

// TestMakeDataDir creates a data directory on request. Otherwise it checks that the directory it
// would create is readable.
func TestMakeDataDir(t *testing.T) {
	t.Parallel()
	names, target := []string{"new"}, t.TempDir()
	if name := os.Getenv(makeDataDirOf); name != "" {
		names, target = []string{name}, dataDirs
	}
	for _, name := range names {
		for _, logStore := range []string{"boltdb", "wal"} {
			base := filepath.Join(target, name+"-"+logStore)
			if _, err := os.Stat(base + ".tar.gz"); err == nil {
				t.Fatalf("%s is there already, and what was recorded is never changed", base)
			}
			makeDataDir(t, logStore, base)
			t.Run(logStore, func(t *testing.T) { startsAsRecorded(t, base+".tar.gz", base+".json") })
		}
		restoresAsRecorded(t, filepath.Join(target, name+".backup"))
	}
}

// makeDataDir writes a state with every kind of document: some of it is in a
// snapshot, and some only in the log.
func makeDataDir(t *testing.T, logStore, base string) {
	t.Helper()
	c := testcluster.New(t, 1, testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.LogStore = logStore }))
	n := c.Node(0)
	commands := storagetest.EveryKind(t)
	for i, command := range commands {
		if i == len(commands)/2 {
			if _, err := n.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := n.Apply(t.Context(), storage.Request{Command: command}); err != nil {
			t.Fatalf("command %d, %T: %v", i, command, err)
		}
	}
	state := recordedState{LogStore: logStore, Index: n.Status().AppliedIndex, Pairs: pairsOf(t, n)}
	state.Digest = digestOf(t, state.Pairs)
	if digest, _ := n.Digest(); digest != state.Digest {
		t.Fatalf("the node's digest is %s, that of its content %s", digest, state.Digest)
	}
	text, err := json.MarshalIndent(state, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(base), 0o755); err != nil {
		t.Fatal(err)
	}
	// Both log stores hold the same state.
	file, err := os.Create(strings.TrimSuffix(base, "-"+logStore) + ".backup")
	if err != nil {
		t.Fatal(err)
	}
	_, err = backup.Save(t.Context(), n, file, backup.SaveOptions{Node: "node-1", Driver: "raft", At: time.Now(), Dir: t.TempDir()})
	if err = errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	dir := c.Config(0).DataDir
	c.Stop(0)
	pack(t, dir, base+".tar.gz")
	if err := os.WriteFile(base+".json", append(text, '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}

func pairsOf(t *testing.T, n *cluster.Node) (pairs []pair) {
	t.Helper()
	_, err := n.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		return r.Scan(nil, nil, func(key, value []byte) (bool, error) {
			pairs = append(pairs, pair{bytes.Clone(key), bytes.Clone(value)})
			return true, nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return pairs
}

func treeOf(t *testing.T, pairs []pair) *memory.Tree {
	t.Helper()
	tree := memory.NewTree()
	for _, p := range pairs {
		if err := tree.Put(p.Key, p.Value); err != nil {
			t.Fatal(err)
		}
	}
	return tree
}

func digestOf(t *testing.T, pairs []pair) string {
	t.Helper()
	digest, err := storage.ComputeDigest(treeOf(t, pairs))
	if err != nil {
		t.Fatal(err)
	}
	return digest.String()
}

// pack archives what belongs to a stopped node: no lock, no reserve, nothing that
// a crash may lose.
func pack(t *testing.T, dir, archive string) {
	t.Helper()
	var out bytes.Buffer
	zip, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(zip)
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path == "LOCK" || path == "reserve" || strings.HasPrefix(path, "tmp/") {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil {
			return err
		}
		header := &tar.Header{Name: path, Mode: 0o600, Size: int64(len(content)), Format: tar.FormatPAX}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	if err = errors.Join(err, w.Close(), zip.Close()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(archive, out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(zip); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, filepath.FromSlash(header.Name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		// Log segments have 64 MiB, which the race detector would have to follow in memory.
		file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(file, r)
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
	}
}
