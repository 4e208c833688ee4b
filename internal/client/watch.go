package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// stallTimeout is how long a stream may be silent, without even a keep-alive, before it is
// considered dead and reopened.
const stallTimeout = time.Minute

// Change is one change of one document. Document is nil for a delete.
type Change struct {
	Index    uint64            `json:"index"`
	Type     storage.EventType `json:"type"`
	Kind     storage.Kind      `json:"kind"`
	Key      string            `json:"key"`
	Document json.RawMessage   `json:"document,omitempty"`
}

// Watch is a stream of changes in order, each exactly once, across any number of connections and
// servers. It is not safe for concurrent use.
type Watch struct {
	c     *Client
	ctx   context.Context
	stop  context.CancelFunc
	kinds []storage.Kind
	// Deployment, if set before the first Next, omits the units and revisions of other deployments.
	Deployment string
	// RetryForever, if set before the first Next, keeps reconnecting until ctx is done, provided that a
	// server has responded once.
	RetryForever bool

	// done is the log index up to which Next has returned all changes. One index can have several changes: seen.index
	// is the index of the change returned last, and seen.count is how many changes of that index have been returned so
	// far.
	done uint64
	seen struct {
		index uint64
		count int
	}
	// skip is how many changes at seen.index were already delivered before a reconnect. The new connection sends them
	// again, and they are skipped.
	skip int

	conn     *stream
	server   int
	attempts int
	// gone is set when a server reports that it no longer keeps the changes after the index done; it holds that error.
	// asked counts the servers that were tried since then, including that server.
	gone  error
	asked int
	// lastContact is when a server last responded; answered is true if any server has.
	lastContact time.Time
	answered    bool
}

// Watch opens a stream of the changes after the log index since, for documents of the given kinds (all, if none is
// given). It does no I/O; the first call of Next connects. The stream ends when ctx is done or Close is called.
func (c *Client) Watch(ctx context.Context, since uint64, kinds ...storage.Kind) *Watch {
	ctx, stop := context.WithCancel(ctx)
	return &Watch{c: c, ctx: ctx, stop: stop, kinds: kinds, done: since,
		server: int(c.preferred.Load()), lastContact: time.Now()}
}

// Close ends the stream.
func (w *Watch) Close() {
	w.stop()
	w.disconnect()
}

// Next blocks until there is a change. It reconnects as often as needed, and gives up if no server
// responds within the client's Timeout. A CodeGone error means that no server still has the
// changes: list again, and watch from there.
func (w *Watch) Next() (Change, error) {
	for {
		change, ok, err := w.receive()
		if ok {
			return change, nil
		}
		w.disconnect()
		if compacted(err) && w.gone == nil {
			w.gone, w.asked = err, 0
		}
		switch {
		case w.ctx.Err() != nil:
			return Change{}, context.Cause(w.ctx)
		case w.gone != nil && (compacted(err) || isRetryable(err)):
			// Try the other servers before giving up, because they may still have the changes. A recently restarted
			// server has less history than the others.
			if w.asked++; w.asked >= len(w.c.servers) {
				return Change{}, w.gone
			}
			w.server = (w.server + 1) % len(w.c.servers)
			continue
		case err == nil: // the server closed the stream cleanly
		case !isRetryable(err):
			return Change{}, err
		case w.RetryForever && w.answered:
		case w.c.cfg.Timeout > 0 && time.Since(w.lastContact) > w.c.cfg.Timeout:
			return Change{}, err
		}
		w.server = (w.server + 1) % len(w.c.servers)
		w.attempts++
		if !pause(w.ctx, backoff(w.attempts, err)) {
			return Change{}, context.Cause(w.ctx)
		}
	}
}

// compacted reports whether err means that the server no longer keeps the changes from which the watch was to start.
func compacted(err error) bool {
	var answered *Error
	return errors.As(err, &answered) && answered.Code == model.CodeGone && answered.OldestIndex > 0
}

// Position returns the index up to which all changes were delivered. A new watch from that index
// misses nothing.
func (w *Watch) Position() uint64 { return w.done }

// receive returns the next change, connecting first if needed. If it returns neither a change nor
// an error, the stream has ended.
func (w *Watch) receive() (Change, bool, error) {
	if w.conn == nil {
		if err := w.connect(); err != nil {
			return Change{}, false, err
		}
	}
	for {
		m, err := w.conn.messages.next()
		if errors.Is(err, io.EOF) {
			return Change{}, false, nil
		}
		if err != nil {
			w.lastContact = time.Now() // the other servers get the full timeout, however long this one was silent
			return Change{}, false, &UnreachableError{Servers: w.c.servers[w.server : w.server+1], Err: w.c.plain(err)}
		}
		w.attempts, w.lastContact = 0, time.Now()
		change, ok, err := w.take(m)
		if ok || err != nil {
			return change, ok, err
		}
	}
}

// take turns a message into a change. It skips other messages, and changes that were delivered
// before the connection broke.
func (w *Watch) take(m message) (Change, bool, error) {
	var wire struct {
		Change
		Error  string `json:"error"`
		Code   string `json:"code"`
		Oldest uint64 `json:"oldest"`
	}
	if len(m.data) > 0 {
		if err := json.Unmarshal(m.data, &wire); err != nil {
			return Change{}, false, fmt.Errorf("decode change: %w", err)
		}
	}
	switch {
	case wire.Code == string(model.CodeGone) && wire.Oldest == 0:
		// This error does not mean that changes were lost, but that the set of resources that the caller may see has
		// changed. Return it instead of reconnecting, because a new connection would not report it again.
		return Change{}, false, &Error{Status: http.StatusGone, Server: w.c.servers[w.server], Code: model.CodeGone, Message: wire.Error}
	case wire.Error != "":
		// The server ends the stream with an error. Reconnect: the new connection either continues the stream, or gets
		// the same error as its response.
		return Change{}, false, nil
	case wire.Kind == "":
		// This is a heartbeat: it has no change, and only advances the index.
		w.done = max(w.done, wire.Index, indexOf(m.id))
		return Change{}, false, nil
	case wire.Index <= w.done:
		return Change{}, false, nil
	}
	if wire.Index != w.seen.index {
		w.done = max(w.done, w.seen.index)
		w.seen.index, w.seen.count, w.skip = wire.Index, 0, 0
	}
	// The server sends an id only with the last change of an index. So if this message has an id, all changes of that
	// index have arrived.
	w.done = max(w.done, indexOf(m.id))
	if w.skip > 0 {
		w.skip--
		return Change{}, false, nil
	}
	w.seen.count++
	if string(wire.Document) == "null" {
		wire.Document = nil
	}
	return wire.Change, true, nil
}

// indexOf reads the id of a message; 0 when it has none.
func indexOf(id string) uint64 {
	index, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		return 0
	}
	return index
}

// stream is one connection of a Watch.
type stream struct {
	body     io.ReadCloser
	messages *messages
	cancel   context.CancelFunc
	stall    *time.Timer
	// silence is how long the server may send nothing.
	silence time.Duration
}

// Read implements io.Reader. It restarts the stall timer whenever data arrives.
func (s *stream) Read(b []byte) (int, error) {
	n, err := s.body.Read(b)
	if n > 0 {
		s.stall.Reset(s.silence)
	}
	return n, err
}

func (w *Watch) connect() error {
	server := w.c.servers[w.server]
	query := url.Values{"since": {strconv.FormatUint(w.done, 10)}}
	for _, kind := range w.kinds {
		query.Add("kind", string(kind))
	}
	if w.Deployment != "" {
		query.Set("deployment", w.Deployment)
	}
	ctx, cancel := context.WithCancel(w.ctx)
	request, err := w.c.newRequest(ctx, server, Request{Method: http.MethodGet, Path: APIPath("watch"), Query: query,
		Header: http.Header{"Accept": {"text/event-stream"}}})
	if err != nil {
		cancel()
		return err
	}
	// Until the response headers arrive, set the stall timer to at most AttemptTimeout, because they should come as
	// fast as for any other request.
	answers := w.c.stall
	if w.c.cfg.AttemptTimeout > 0 {
		answers = min(answers, w.c.cfg.AttemptTimeout)
	}
	stall := time.AfterFunc(answers, cancel)
	response, err := w.c.endpoints[server].http.Do(request)
	if err != nil {
		stall.Stop()
		cancel()
		return &UnreachableError{Servers: w.c.servers, Err: w.c.plain(err)}
	}
	s := &stream{body: response.Body, cancel: cancel, stall: stall, silence: w.c.stall}
	s.messages = newMessages(s)
	stall.Reset(w.c.stall)
	w.conn = s
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20))
		w.disconnect()
		return errorFrom(server, response, body)
	}
	w.c.preferred.Store(int64(w.server))
	w.lastContact, w.answered, w.gone = time.Now(), true, nil
	w.skip = 0
	if w.seen.index > w.done {
		w.skip = w.seen.count
	}
	return nil
}

func (w *Watch) disconnect() {
	if w.conn == nil {
		return
	}
	w.conn.stall.Stop()
	w.conn.cancel()
	_ = w.conn.body.Close() // the connection is abandoned, so the error does not matter
	w.conn = nil
}
