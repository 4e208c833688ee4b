package watch

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// recordingConn notes each write and when it came.
type recordingConn struct {
	net.Conn
	mu     sync.Mutex
	writes []recordedWrite
}

type recordedWrite struct {
	at   time.Time
	text string
}

func (c *recordingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes = append(c.writes, recordedWrite{time.Now(), string(b)})
	return len(b), nil
}

func (c *recordingConn) SetWriteDeadline(time.Time) error { return nil }

// since returns what was written after the first n writes.
func (c *recordingConn) since(n int) []recordedWrite {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writes[n:]
}

// countedWatcher counts looks.
type countedWatcher struct {
	storage.Watcher
	looks int
}

func (w *countedWatcher) Look(buf []*storage.Batch) ([]*storage.Batch, uint64, <-chan struct{}, error) {
	w.looks++
	return w.Watcher.Look(buf)
}

// readyStore is all that a running stream asks of its store.
type readyStore struct{ storage.Store }

func (readyStore) Status() storage.Status { return storage.Status{Ready: true} }

// flow is a stream of a history, in a bubble where time passes at once.
type flow struct {
	t       *testing.T
	history *storage.History
	index   uint64
	conn    *recordingConn
	watcher *countedWatcher
	stop    context.CancelFunc
	done    chan error
}

func newFlow(t *testing.T, kinds ...storage.Kind) *flow {
	f := &flow{t: t, history: storage.NewHistory(1<<20, 64<<20, 0), done: make(chan error, 1)}
	here, there := net.Pipe()
	t.Cleanup(func() { _, _ = here.Close(), there.Close() })
	f.conn = &recordingConn{Conn: here}
	watcher, err := f.history.Watch(storage.WatchOptions{Kinds: kinds})
	if err != nil {
		t.Fatal(err)
	}
	f.watcher = &countedWatcher{Watcher: watcher}
	node := &web.Node{Config: web.DefaultConfig()}
	node.Store = readyStore{}
	node.Counters = &web.Counters{WatchEvents: metrics.NewSet().NewCounter("events")}
	w := &watchStream{node: node, conn: f.conn, wanted: storage.WatchOptions{Kinds: kinds}, watcher: f.watcher, timer: time.NewTimer(time.Hour)}
	ctx, stop := context.WithCancel(t.Context())
	f.stop = stop
	go func() { f.done <- w.run(ctx) }()
	synctest.Wait()
	return f
}

// change makes a change of a kind, without time passing.
func (f *flow) change(kind storage.Kind) {
	f.index++
	f.history.Append(f.index, []storage.Event{{Index: f.index, Type: storage.EventPut, Kind: kind, Key: "k", Document: []byte("{\n}")}})
	synctest.Wait()
}

// pass lets time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// end stops the stream, and fails the test unless everything has been sent in order.
func (f *flow) end(want int) {
	f.t.Helper()
	f.stop()
	f.t.Logf("the stream ended: %v", <-f.done)
	var all strings.Builder
	for _, w := range f.conn.since(0) {
		all.WriteString(w.text)
	}
	if got := strings.Count(all.String(), "event: put"); got != want {
		f.t.Errorf("%d events, want %d", got, want)
	}
	rest := all.String()
	for index := f.index - uint64(want) + 1; want > 0 && index <= f.index; index++ {
		_, after, found := strings.Cut(rest, fmt.Sprintf("id: %d\nevent: put\n", index))
		if !found {
			f.t.Fatalf("index %d did not come, or not in its place", index)
		}
		rest = after
	}
}

// The first change after a quiet time is sent at once; a steady load is sent in
// pieces, none of which waits longer than said.
func TestWatchCollects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		for range 3 {
			pass(time.Second)
			before := len(f.conn.since(0))
			f.change(storage.KindPackage)
			if got := f.conn.since(before); len(got) != 1 || !got[0].at.Equal(time.Now()) {
				t.Errorf("after a quiet time: %d writes, want one at once", len(got))
			}
		}
		const changes = 1000
		before, began, looks := len(f.conn.since(0)), time.Now(), f.watcher.looks
		for range changes {
			pass(time.Millisecond)
			f.change(storage.KindPackage)
		}
		f.end(3 + changes)
		last := began
		writes := 0
		for _, w := range f.conn.since(before) {
			if late := w.at.Sub(last); late > maxCollectPause+time.Millisecond {
				t.Errorf("%s without a write", late)
			}
			if w.at.After(last) {
				writes++
			}
			last = w.at
		}
		if most := int(changes*time.Millisecond/minCollectPause) + 2; writes > most || f.watcher.looks-looks > 2*most {
			t.Errorf("%d writes and %d looks for %d changes, want at most %d", writes, f.watcher.looks-looks, changes, most)
		}
	})
}

// A stream is not woken by each change that it filters out, and keeps reporting its position.
func TestWatchWokenForNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t, storage.KindUnit)
		heartbeats := web.DefaultConfig().WatchHeartbeat
		began, before := time.Now(), f.watcher.looks
		for time.Since(began) <= heartbeats+maxCollectPause {
			f.change(storage.KindPackage)
			pass(time.Millisecond)
		}
		if got, most := f.watcher.looks-before, 2*int((heartbeats+2*maxCollectPause)/minCollectPause); got > most {
			t.Errorf("%d looks at %d changes of another kind, want at most %d", got, f.index, most)
		}
		writes := f.conn.since(0)
		last := writes[len(writes)-1]
		if late := last.at.Sub(began); len(writes) != 2 || late < heartbeats || late > heartbeats+maxCollectPause || !strings.HasPrefix(last.text, ": heartbeat 150") {
			t.Errorf("%d writes, the last after %s: %q, want a heartbeat after %s", len(writes), late, last.text, heartbeats)
		}
		f.end(0)
	})
}

// Changes that came before the end are sent, even in a pause.
func TestWatchEndsInPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		f.change(storage.KindPackage)
		f.change(storage.KindUnit)
		f.change(storage.KindPackage)
		began := time.Now()
		f.end(3)
		if took := time.Since(began); took != 0 {
			t.Errorf("the end took %s, want none", took)
		}
	})
}

// TestEventsAreEncodedOnce: streams write the same memory, with the id or without, and
// an event that is not shared is written alike.
func TestEventsAreEncodedOnce(t *testing.T) {
	e := storage.Event{Index: 42, Type: storage.EventPut, Kind: storage.KindPackage, Key: `a"b`, Document: []byte("{\"a\":1,\n\"b\":2}")}
	data := "event: put\ndata: {\"index\":42,\"type\":\"put\",\"kind\":\"package\",\"key\":\"a\\\"b\",\"document\":{\"a\":1,\"b\":2}}\n\n"
	var memo storage.Memo
	var first, second, alone gather
	for _, g := range []*gather{&first, &second} {
		g.buf = append(g.buf, "retry\n"...)
		g.event(e, &memo, false)
		g.event(e, &memo, true)
		g.buf = append(g.buf, "end\n"...)
	}
	if len(first.pieces) != 3 || &first.pieces[2][0] != &second.pieces[2][0] || &first.pieces[1][0] != &second.pieces[1][0] {
		t.Fatalf("%d pieces, or not the same memory", len(first.pieces))
	}
	if got := testing.AllocsPerRun(10, func() { sharedEvent(e, &memo) }); got != 0 {
		t.Errorf("%.0f allocations for an event that was encoded before, want none", got)
	}
	alone.buf = append(alone.buf, "retry\n"...)
	alone.event(e, nil, false)
	alone.event(e, nil, true)
	alone.buf = append(alone.buf, "end\n"...)
	want := "retry\n" + data + "id: 42\n" + data + "end\n"
	for _, g := range []*gather{&first, &second, &alone} {
		if g.size() != len(want) {
			t.Errorf("size %d, want %d", g.size(), len(want))
		}
		conn := &recordingConn{Conn: new(net.TCPConn)}
		if err := g.writeTo(conn); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		for _, w := range conn.since(0) {
			got.WriteString(w.text)
		}
		if got.String() != want {
			t.Errorf("got %q, want %q", got.String(), want)
		}
		if g.size() != 0 || g.rest != nil || bytes.Contains(bytes.Join(g.pieces[:cap(g.pieces)], nil), []byte("data")) {
			t.Error("something is kept after the write")
		}
	}
}

// A stream that ends before it has sent what it saw does not say that all up to there came: a
// client that goes on from what it says, with another token, would miss it.
func TestWatchEndsWhereItSent(t *testing.T) {
	t.Parallel()
	store := memory.New(fsm.NewMachine())
	t.Cleanup(func() { _ = store.Close() })
	history := storage.NewHistory(1<<10, 1<<20, 7)
	watcher, err := history.Watch(storage.WatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	history.Append(8, []storage.Event{{Index: 8, Type: storage.EventPut, Kind: storage.KindPackage, Key: "k", Document: []byte("{\n}")}})
	here, there := net.Pipe()
	t.Cleanup(func() { _, _ = here.Close(), there.Close() })
	conn := &recordingConn{Conn: here}
	node := &web.Node{Config: web.DefaultConfig(), Authenticator: identity.NewAuthenticator(store, nil, time.Now)}
	node.Config.Auth = config.AuthEnforce
	rq := web.Request{Node: node, Ctx: &fasthttp.RequestCtx{}}
	rq.Ctx.SetUserValue(web.CallerKey{}, &identity.Caller{ExpiresAt: time.Unix(1, 0)})
	w := &watchStream{node: node, conn: conn, watcher: watcher, index: 7, timer: time.NewTimer(time.Hour), allowed: rq.Authorization()}
	err = w.run(t.Context())
	w.finish(err, web.ErrShutdown)
	writes := conn.since(0)
	if got := writes[len(writes)-1].text; !strings.Contains(got, `"index":7}`) {
		t.Errorf("after %v it says %q", err, got)
	}
}
