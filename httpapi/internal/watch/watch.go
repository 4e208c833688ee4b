package watch

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Watch responds with an endless stream of server-sent events, one per change, in index order
// (see watchStream). The stream takes over the connection so that each write has its own deadline.
func (hub *Hub) Watch(rq web.Request) error {
	opts, err := watchOptions(rq)
	if err != nil {
		return err
	}
	view, err := requestedView(rq)
	if err != nil {
		return err
	}
	if err := web.CheckFilters(rq); err != nil {
		return err
	}
	h := &rq.Ctx.Response.Header
	h.SetContentType("text/event-stream; charset=utf-8")
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")
	if rq.Ctx.IsHead() {
		return nil
	}
	if opts.Since == 0 {
		// The client wants the changes from now on. Start at this node's applied index, which the response tells the
		// client.
		opts.Since = rq.Node.Store.Status().AppliedIndex
	} else if err := checkReached(rq, opts.Since); err != nil {
		h.SetContentType(web.ContentTypeJSON)
		return err
	}
	stream, err := hub.openWatch(rq, opts, view)
	if err != nil {
		h.SetContentType(web.ContentTypeJSON)
		return err
	}
	rq.SetIndex(opts.Since)
	h.SetContentLength(web.ContentLengthUntilClose)
	stream.header = bytes.Clone(h.Header())
	web.Hijack(rq.Ctx, stream.serve)
	return nil
}

// checkReached refuses a start index (since) that the control plane's log has not reached. The client may have got the
// index from another node before this node applied it, so the check uses the control plane's latest index. If since is
// higher even than that, the client got it before the control plane's whole state was replaced. A stream that started
// at such an index would silently skip every change until the log reached that index again.
func checkReached(rq web.Request, since uint64) error {
	if since <= rq.Node.Store.Status().AppliedIndex {
		return nil
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	info, err := rq.Node.Store.View(ctx, storage.ReadOptions{}, func(storage.Reader) error { return nil })
	if err != nil || since <= info.Index {
		return err
	}
	return &model.Error{
		Code:    model.CodeGone,
		Message: fmt.Sprintf("index %d is ahead of the control plane, which is at %d; read the state again", since, info.Index),
		Err:     &storage.CompactedError{Since: since, Oldest: info.Index},
	}
}

// watchOptions reads ?since= or Last-Event-ID, and ?kind=.
func watchOptions(rq web.Request) (storage.WatchOptions, error) {
	var opts storage.WatchOptions
	var err error
	if opts.Since, err = rq.QueryIndex("since"); err != nil {
		return opts, err
	}
	// When a browser reconnects, it repeats its original ?since=, and sends the id of the last event that it received
	// in the header Last-Event-ID. So the header takes precedence.
	if last := rq.Ctx.Request.Header.Peek("Last-Event-ID"); len(last) > 0 {
		if opts.Since, err = strconv.ParseUint(string(last), 10, 64); err != nil {
			return opts, web.InvalidField("Last-Event-ID", "header Last-Event-ID must be a log index, not %q", web.Printable(last))
		}
	}
	opts.Kinds, err = queryKinds(rq)
	return opts, err
}

// queryKinds reads ?kind=package,deployment; none means all.
func queryKinds(rq web.Request) ([]storage.Kind, error) {
	var kinds []storage.Kind
	rq.KnownParameters.Add("kind")
	for key, value := range rq.Ctx.QueryArgs().All() {
		if string(key) != "kind" {
			continue
		}
		for text := range strings.SplitSeq(string(value), ",") {
			kind := storage.Kind(strings.TrimSpace(text))
			if !slices.Contains(watchKinds, kind) {
				return nil, web.InvalidField("kind", "query parameter kind must be one of %s, not %q", joinKinds(watchKinds), web.Printable([]byte(text)))
			}
			kinds = append(kinds, kind)
			if len(kinds) > 16 {
				return nil, web.InvalidField("kind", "query parameter kind names too many kinds")
			}
		}
	}
	return kinds, nil
}

// watchKinds are the kinds of documents whose changes can be watched.
var watchKinds = []storage.Kind{
	storage.KindPackage, storage.KindDeployment, storage.KindUnit, storage.KindRuntimeState,
	storage.KindCluster, storage.KindClusterHealth, storage.KindEvent, storage.KindRevision,
}

func joinKinds(kinds []storage.Kind) string {
	names := make([]string, len(kinds))
	for i, kind := range kinds {
		names[i] = string(kind)
	}
	return strings.Join(names, ", ")
}

// openWatch creates a stream, counts it against the hub's limit on streams, and opens its watcher in the store.
func (hub *Hub) openWatch(rq web.Request, opts storage.WatchOptions, view watchView) (*watchStream, error) {
	if isCutOff(rq.Node) {
		return nil, errCutOff
	}
	opts.Moves = rq.Node.IsTenant(web.CallerOf(rq.Ctx))
	stream := &watchStream{node: rq.Node, hub: hub, conn: rq.Ctx.Conn(), index: opts.Since, wanted: opts, view: view, allowed: rq.Authorization()}
	if web.AuthMode(rq) == config.AuthEnforce {
		stream.usage = rq.Usage
	}
	if err := hub.reserve(stream); err != nil {
		rq.Node.Counters.WatchRefusals.Inc()
		return nil, err
	}
	if stream.allowed.Caller != nil {
		// Also watch the stored tokens and grants, so that the stream wakes up and ends when the client's permission is
		// revoked, even if nothing else changes.
		if len(opts.Kinds) == 0 {
			opts.Kinds = watchKinds
		}
		opts.Kinds = append(slices.Clone(opts.Kinds), storage.KindAccess)
	}
	watcher, err := rq.Node.Store.Watch(rq.Node.Closing, opts)
	if err == nil {
		// Check the client's permission again: it may have been revoked before the watcher was opened.
		if err = stream.allowed.Check(rq.Node.Closing); err != nil {
			watcher.Close()
		}
	}
	if err != nil {
		hub.release(stream)
		return nil, err
	}
	stream.watcher = watcher
	return stream, nil
}
