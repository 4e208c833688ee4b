package watch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// watchStream is one client's stream:
//
//	id: 42                  on the last change of an index only, so that a stream
//	event: put              resumed from it never misses the rest of an index
//	data: {"index":42,"type":"put","kind":"package","key":"shop","document":{…}}
//
//	: heartbeat 57          while nothing happens; the id advances too
//	id: 57
//
// It ends with "event: end" when the node shuts down or is cut off from the leader, and with "event: error" (data: an error
// object) when the client has fallen behind the retained changes. A client that does not read at
// all is disconnected.
//
// A stream's cost is per write, not per event: an event is encoded once for all streams (see
// sharedEvent), and after each write the stream collects events for a while.
type watchStream struct {
	node    *web.Node
	hub     *Hub
	conn    net.Conn
	header  []byte
	watcher storage.Watcher
	// wanted holds the start index and the kinds of documents that the client asked for.
	wanted storage.WatchOptions
	view   watchView
	// usage counts the streams of this client. It is nil unless each client is limited to a fraction of the node's
	// streams.
	usage *web.CallerUsage
	// allowed is used to check repeatedly that the client is still authorized to watch.
	allowed web.Authorization
	// index is the log index up to which all changes have been sent.
	index uint64
	out   gather
	// batches is a reusable buffer for polling the watcher.
	batches []*storage.Batch
	// heartbeat is when the next heartbeat is due.
	heartbeat time.Time
	// timer is reused for all of the stream's waits.
	timer *time.Timer
}

var (
	errClientGone = errors.New("client closed the stream")
	errSlowClient = errors.New("client does not read")
)

// errCutOff ends and refuses streams at a node that hears of no changes, so that clients go on at another node.
var errCutOff = model.Errorf(model.CodeUnavailable, "this node has no contact with the leader, and would send no changes; watch at another node")

// cutOffAfter is longer than an election, which no client should notice.
const cutOffAfter = 5 * time.Second

// isCutOff reports whether the node has been without a leader, or without its etcd, for cutOffAfter.
func isCutOff(node *web.Node) bool {
	st := node.Store.Status()
	return !st.Ready && (st.LastContact < 0 || st.LastContact >= cutOffAfter)
}

// serve runs the stream on the hijacked connection, which it owns until it returns. The connection is closed
// afterwards.
func (w *watchStream) serve(conn net.Conn) {
	if !w.hub.start(w) {
		return
	}
	defer w.hub.release(w)
	defer func() {
		if p := recover(); p != nil {
			w.node.Counters.Panics.Inc()
			w.node.Logger.Error("watch stream panicked", "panic", p)
		}
	}()
	defer w.watcher.Close()
	w.timer = time.NewTimer(time.Hour)
	defer w.timer.Stop()
	ctx, cancel := context.WithCancelCause(w.node.Closing)
	// A client sends nothing after its request, so a read from the connection returns only when the client has gone.
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		var b [1]byte
		_, _ = conn.Read(b[:])
		cancel(errClientGone)
	}()
	err := w.run(ctx)
	w.finish(err, context.Cause(ctx))
	cancel(nil)
	_ = conn.SetReadDeadline(time.Unix(1, 0))
	<-gone
}

// After a stream has written, or was woken by changes that it does not send, it pauses for
// minCollectPause to maxCollectPause before it checks again. Under steady load, this means one wake-up and
// one system call per pause instead of one per event, and a pausing stream needs no waking. The
// first change after an idle period is not delayed.
//
// Pauses end at multiples of collectStep, so that a processor that wakes for one stream serves
// others too. The multiple is random, so that streams that were woken together drift apart.
// Otherwise they would all write at the same moment, and everything else would wait for them.
const (
	minCollectPause = 20 * time.Millisecond
	maxCollectPause = 30 * time.Millisecond
	collectStep     = 5 * time.Millisecond
)

// run sends events until the stream ends.
func (w *watchStream) run(ctx context.Context) error {
	w.out.buf = append(w.out.buf, w.header...)
	w.out.buf = append(w.out.buf, "retry: 1000\n"...)
	w.appendHeartbeat()
	if err := w.flush(); err != nil {
		return err
	}
	for busy := false; ; {
		batches, index, changed, err := w.watcher.Look(w.batches[:0])
		if len(batches) == 0 {
			w.index = max(w.index, index)
		}
		switch {
		case err != nil:
			return err
		case len(batches) > 0:
			if err := w.allowed.Check(ctx); err != nil {
				return err
			}
			if err := w.send(batches); err != nil {
				return err
			}
			w.index = max(w.index, index)
			// Clear the references, so that the batches can be freed once the store's change history drops them.
			clear(batches)
			w.batches = batches
			if busy = changed == nil; !busy {
				w.collect(ctx)
			}
		case ctx.Err() != nil:
			// Check for cancellation only here, so that all changes that were available when ctx ended have been sent.
			return ctx.Err()
		case !busy && isCutOff(w.node):
			return errCutOff
		case !time.Now().Before(w.due()):
			if err := w.allowed.Check(ctx); err != nil {
				return err
			}
			w.appendHeartbeat()
			if err := w.flush(); err != nil {
				return err
			}
		case busy:
			w.collect(ctx)
			busy = false
		default:
			busy = w.wait(ctx, changed, min(time.Until(w.due()), cutOffAfter/2))
		}
	}
}

// due returns when the stream must wake up even if nothing has changed: at the next heartbeat, or earlier if the
// client's credential expires.
func (w *watchStream) due() time.Time {
	if until := w.allowed.ExpiresAt(); !until.IsZero() && until.Before(w.heartbeat) {
		return until
	}
	return w.heartbeat
}

// collect pauses so that changes accumulate.
func (w *watchStream) collect(ctx context.Context) {
	now := time.Now()
	end := now.Add(minCollectPause + rand.N(maxCollectPause-minCollectPause-collectStep)).Truncate(collectStep).Add(collectStep)
	w.wait(ctx, nil, end.Sub(now))
}

// wait waits for changes, for at most d, and reports whether there are any.
func (w *watchStream) wait(ctx context.Context, changed <-chan struct{}, d time.Duration) bool {
	w.timer.Reset(d)
	select {
	case <-changed:
		return true
	case <-w.timer.C:
	case <-ctx.Done():
	}
	return false
}

// send writes the wanted events of batches.
func (w *watchStream) send(batches []*storage.Batch) error {
	sent := 0
	for _, batch := range batches {
		last := len(batch.Events) - 1
		for last >= 0 && !w.wants(batch.Events[last]) {
			last--
		}
		for i, e := range batch.Events[:last+1] {
			if !w.wants(e) {
				continue
			}
			if err := w.add(batch, i, i == last); err != nil {
				return err
			}
			sent++
			if w.out.size() >= FlushBytes {
				if err := w.flush(); err != nil {
					return err
				}
			}
		}
	}
	w.node.Counters.WatchEvents.Add(sent)
	return w.flush()
}

// add adds event i of a batch to the next write, in the form that this client gets: whole, or as a summary. Each of the
// two forms is encoded once for all streams. last is true for the last event that the stream sends with this log index.
func (w *watchStream) add(batch *storage.Batch, i int, last bool) (err error) {
	e, memo := batch.Events[i], batch.Memo(i)
	if w.view.shortens(e) {
		if memo = batch.ShortMemo(i); memo == nil || memo.Load() == nil {
			if e.Document, err = w.node.Summaries.SummaryOf(e.Document); err != nil {
				return err
			}
		}
	}
	if e.Kind == storage.KindClusterHealth && e.Document != nil && w.node.IsTenant(w.allowed.Caller) {
		memo = nil // the other streams get the whole document
		if e.Document, err = withoutClaim(e.Document); err != nil {
			return err
		}
	}
	w.out.event(e, memo, last)
	return nil
}

func withoutClaim(document []byte) ([]byte, error) {
	health, err := model.ParseClusterHealth(document)
	if err != nil {
		return nil, err
	}
	return model.EncodeClusterHealth(health.WithoutClaim())
}

func (w *watchStream) wants(e storage.Event) bool {
	return w.wanted.Wants(e) && w.view.wants(e) && w.allowed.MaySee(e)
}

func (w *watchStream) appendHeartbeat() {
	b := append(w.out.buf, ": heartbeat "...)
	b = strconv.AppendUint(b, w.index, 10)
	b = append(b, "\nid: "...)
	b = strconv.AppendUint(b, w.index, 10)
	w.out.buf = append(b, "\n\n"...)
}

// flush writes the collected events. It sets a write deadline, so that a client that reads too slowly is disconnected.
func (w *watchStream) flush() error {
	if w.out.size() == 0 {
		return nil
	}
	now := time.Now()
	w.heartbeat = now.Add(w.node.Config.WatchHeartbeat)
	if err := w.conn.SetWriteDeadline(now.Add(w.node.Config.WatchWriteTimeout)); err != nil {
		return errClientGone
	}
	err := w.out.writeTo(w.conn)
	var timeout net.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &timeout) && timeout.Timeout():
		return errSlowClient
	default:
		return errClientGone
	}
}

// appendEnd adds the last event, with the index from which the client can go on at another node.
func (w *watchStream) appendEnd(reason string) {
	w.out.buf = fmt.Appendf(w.out.buf, "event: end\ndata: {\"reason\":%q,\"index\":%d}\n\n", reason, w.index)
}

// finish tells the client why the stream ends, if the connection still works.
func (w *watchStream) finish(err, cause error) {
	var compacted *storage.CompactedError
	switch {
	case errors.Is(err, errSlowClient):
		w.node.Counters.SlowWatchDisconnects.Inc()
		w.node.Logger.Debug("watch stream cut", "err", err, "index", w.index)
		return
	case errors.Is(err, errClientGone), errors.Is(cause, errClientGone):
		return
	case errors.Is(cause, web.ErrShutdown):
		w.appendEnd("shutting down")
	case errors.Is(err, errCutOff):
		w.appendEnd("no leader")
	default:
		if errors.As(err, &compacted) {
			w.node.Counters.SlowWatchDisconnects.Inc()
		}
		e := web.AsModelError(err)
		message := e.Message
		if e.Code == model.CodeInternal {
			w.node.Logger.Error("watch stream", "err", err)
			message = "internal error"
		}
		b := append(w.out.buf, "event: error\ndata: "...)
		b = web.AppendError(b, web.HTTPStatus(e.Code), message, e, err, "")
		w.out.buf = append(b, "\n"...)
	}
	// The client is leaving anyway: there is nobody to report a failure to.
	_ = w.flush()
}
