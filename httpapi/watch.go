package httpapi

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// handleWatch responds with an endless stream of server-sent events, one per change, in index order
// (see watchStream). The stream takes over the connection so that each write has its own deadline.
func (s *Server) handleWatch(rq request) error {
	opts, err := rq.watchOptions()
	if err != nil {
		return err
	}
	view, err := rq.watchView()
	if err != nil {
		return err
	}
	h := &rq.ctx.Response.Header
	h.SetContentType("text/event-stream; charset=utf-8")
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")
	if rq.ctx.IsHead() {
		return nil
	}
	if opts.Since == 0 {
		// "From now on" is pinned to an index that the client learns.
		opts.Since = s.deps.Store.Status().AppliedIndex
	} else if err := rq.checkReached(opts.Since); err != nil {
		h.SetContentType(contentJSON)
		return err
	}
	stream, err := s.openWatch(rq, opts, view)
	if err != nil {
		h.SetContentType(contentJSON)
		return err
	}
	rq.setIndex(opts.Since)
	h.SetContentLength(identityLength)
	stream.header = bytes.Clone(h.Header())
	rq.ctx.HijackSetNoResponse(true)
	rq.ctx.Hijack(stream.serve)
	return nil
}

// checkReached refuses an index that the control plane has not reached. Another node may have
// returned the index before this node applied it, so the check uses the control plane's latest
// index. An index that is still ahead dates from before the state was replaced. A stream from it
// would silently skip every change until that index is reached again.
func (rq request) checkReached(since uint64) error {
	if since <= rq.s.deps.Store.Status().AppliedIndex {
		return nil
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	info, err := rq.s.deps.Store.View(ctx, storage.ReadOptions{}, func(storage.Reader) error { return nil })
	if err != nil || since <= info.Index {
		return err
	}
	return &model.Error{
		Code:    model.CodeGone,
		Message: fmt.Sprintf("index %d is ahead of the control plane, which is at %d; read the state again", since, info.Index),
		Err:     &storage.CompactedError{Since: since, Oldest: info.Index},
	}
}

// identityLength makes fasthttp announce a body that ends with the connection.
const identityLength = -2

// watchOptions reads ?since= or Last-Event-ID, and ?kind=.
func (rq request) watchOptions() (storage.WatchOptions, error) {
	var opts storage.WatchOptions
	var err error
	if opts.Since, err = rq.queryIndex("since"); err != nil {
		return opts, err
	}
	// A reconnecting browser repeats the old query, but sends the newer position in this header.
	if last := rq.ctx.Request.Header.Peek("Last-Event-ID"); len(last) > 0 {
		if opts.Since, err = strconv.ParseUint(string(last), 10, 64); err != nil {
			return opts, invalidField("Last-Event-ID", "header Last-Event-ID must be a log index, not %q", printable(last))
		}
	}
	opts.Kinds, err = rq.queryKinds()
	return opts, err
}

// queryKinds reads ?kind=package,deployment; none means all.
func (rq request) queryKinds() ([]storage.Kind, error) {
	var kinds []storage.Kind
	rq.asked.note("kind")
	for key, value := range rq.ctx.QueryArgs().All() {
		if string(key) != "kind" {
			continue
		}
		for text := range strings.SplitSeq(string(value), ",") {
			kind := storage.Kind(strings.TrimSpace(text))
			if !slices.Contains(watchKinds, kind) {
				return nil, invalidField("kind", "query parameter kind must be one of %s, not %q", joinKinds(watchKinds), printable([]byte(text)))
			}
			kinds = append(kinds, kind)
			if len(kinds) > 16 {
				return nil, invalidField("kind", "query parameter kind names too many kinds")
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

// openWatch reserves a slot for a stream and opens the watcher in the store.
func (s *Server) openWatch(rq request, opts storage.WatchOptions, view watchView) (*watchStream, error) {
	opts.Moves = s.isTenant(callerOf(rq.ctx))
	stream := &watchStream{s: s, conn: rq.ctx.Conn(), index: opts.Since, wanted: opts, view: view, allowed: rq.standing()}
	if s.cfg.Auth == config.AuthEnforce {
		stream.share = rq.share
	}
	if err := s.watches.reserve(stream); err != nil {
		s.metrics.watchRefusals.Inc()
		return nil, err
	}
	if stream.allowed.caller != nil {
		// The stream must end when the right is revoked, even if nothing else changes.
		if len(opts.Kinds) == 0 {
			opts.Kinds = watchKinds
		}
		opts.Kinds = append(slices.Clone(opts.Kinds), storage.KindAccess)
	}
	watcher, err := s.deps.Store.Watch(s.watches.ctx, opts)
	if err == nil {
		// The right may have been revoked before the stream could see that.
		if err = stream.allowed.check(s.watches.ctx); err != nil {
			watcher.Close()
		}
	}
	if err != nil {
		s.watches.release(stream)
		return nil, err
	}
	stream.watcher = watcher
	return stream, nil
}
