package guarded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// shards are those of each export. Their folders are the keys of world.files and world.served. Only the last one
// asks for marks.
var shards = []Shard{{Collection: "a", Folder: "a0"}, {Collection: "a", Partition: 1, Folder: "a1"}, {Collection: "b", Folder: "b0"}}

// world is a guard in synthetic time, whose files and data grid a test can set apart.
type world struct {
	*testing.T
	server *Server
	// serve is the guard's end of each connection, and conn is the node's end of the last one.
	serve              func(io.ReadWriteCloser)
	conn               atomic.Value
	isOffline, isShort atomic.Bool
	// onLine is called before each line of an export.
	onLine       func(count int)
	ledger, note string

	mu            sync.Mutex
	files, served map[string]contents
	writes        uint64
	random        *rand.Rand
}

// contents implements Snapshot.
type contents map[string]Stored

func (contents) Close() {}

func (c contents) Position() (next uint64, isTorn bool) {
	for _, o := range c {
		next, isTorn = max(next, o.Sequence), isTorn || o.IsExistenceUncertain
	}
	return next, isTorn
}

func (c contents) Scan(first string, visit func(Stored) error) error {
	if o, is := c[first]; is { // most scans end here, and need no sorting
		if err := visit(o); err != nil {
			return err
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c)) {
		if id > first {
			if err := visit(c[id]); err != nil {
				return err
			}
		}
	}
	return nil
}

func inWorld(t *testing.T, test func(*world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, files: map[string]contents{}, served: map[string]contents{}, random: rand.New(rand.NewPCG(1, 2)), onLine: func(int) {}}
		for _, s := range shards {
			w.files[s.Folder], w.served[s.Folder] = contents{}, contents{}
		}
		w.server = NewServer(w)
		w.serve = w.server.Serve
		defer w.server.Close()
		test(w)
	})
}

func (w *world) IsLowOnSpace() bool { return w.isShort.Load() }

func (*world) Spool(Shard, []model.Object) error { return errors.ErrUnsupported }

func (w *world) Snapshot(_ context.Context, s Shard) (Snapshot, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.files[s.Folder]), nil
}

func (w *world) Open(_ context.Context, s Shard) (objects.Shard, error) {
	return grid{w: w, folder: s.Folder}, nil
}

// grid takes reads, and writes to objects that exist.
type grid struct {
	objects.Shard
	w      *world
	folder string
}

func (grid) Close() {}

func (g grid) Get(_ context.Context, id string, _ int) (model.Object, bool, error) {
	g.w.mu.Lock()
	defer g.w.mu.Unlock()
	o := g.w.served[g.folder][id]
	return o.Object, o.Exists, nil
}

func idOf(n int) string { return fmt.Sprintf("o%05d", n) }

// put writes an object of so many random bytes, or deletes it with 0.
func (w *world) put(folder, id string, size int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(w.random.Uint32())
	}
	w.writes++
	o := Stored{Object: model.Object{ID: id, Entries: map[string]model.ObjectValue{"v": {Data: data}}}, Exists: size > 0, IsDeleted: size == 0, Sequence: w.writes}
	w.files[folder][id], w.served[folder][id] = o, o
}

func (w *world) fill(folder string, count, size int) {
	for n := range count {
		w.put(folder, idOf(n), size)
	}
}

// whole returns the export that the data grid's own answers give.
func (w *world) whole() string {
	var text strings.Builder
	file := objects.NewWriter(&text, "d", []string{"a", "b"})
	for _, s := range shards {
		_ = w.served[s.Folder].Scan("", func(o Stored) error {
			if o.Collection, o.Partition = s.Collection, s.Partition; !o.Exists {
				return nil
			}
			return file.Write(o.Object)
		})
	}
	_ = file.Finish()
	return text.String()
}

func (w *world) dial(context.Context) (io.ReadWriteCloser, error) {
	if w.isOffline.Load() {
		return nil, model.Errorf(model.CodeClusterUnavailable, "offline")
	}
	near, far := net.Pipe()
	go w.serve(far)
	w.conn.Store(near)
	return near, nil
}

func (w *world) cut() {
	w.isOffline.Store(true)
	w.conn.Load().(net.Conn).Close()
}

// outcome is that of an export. down and up count its bytes.
type outcome struct {
	text     string
	err      error
	down, up uint64
}

func (w *world) export(bases ...string) (o outcome) {
	var text bytes.Buffer
	conn, _ := w.dial(w.Context())
	c := Connect(conn, Config{Redial: w.dial, OnSlow: func() {}})
	file, lacks := objects.NewWriter(&text, "d", []string{"a", "b"}), objects.NewExporter(nil)
	e := &Export{Shards: shards, DefaultCollection: "a", OnUnreadable: lacks.RecordUnreadable, ReserveMemory: func(context.Context, int) error { return nil }}
	e.WriteLine = func(write func(io.Writer) error) error { w.onLine(file.Count()); return file.WriteLine(write) }
	e.Base = func() (texts []io.Reader) {
		for _, base := range bases {
			texts = append(texts, strings.NewReader(base))
		}
		return texts
	}
	for i := 0; o.err == nil && i < len(shards); i++ {
		o.err = c.Export(w.Context(), e, i)
	}
	if o.err == nil {
		o.err = lacks.Err()
	}
	_ = file.Finish()
	o.text = text.String()
	o.down, o.up = c.Close()
	return o
}

// wantExact exports, and returns the text. The guard may send at most so many bytes.
func (w *world) wantExact(when string, most uint64, bases ...string) string {
	w.Helper()
	want, got := w.whole(), w.export(bases...)
	if got.err != nil || got.text != want || got.up > most {
		w.Fatalf("%s: got %v, and %d of %d bytes (equal: %t); the guard sent %d, want at most %d", when, got.err, len(got.text), len(want), got.text == want, got.up, most)
	}
	return want
}
