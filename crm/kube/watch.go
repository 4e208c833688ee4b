package kube

import (
	"context"
	"encoding/json/jsontext"
	fastjson "encoding/json/v2"
	"errors"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/watch"

	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// watchPeriod is how long one request of a watch lasts. If a connection goes silent, a change is delayed by about
	// that long at most, because the next request resumes where the silent one stopped.
	watchPeriod = 5 * time.Minute
	// watchAttempts is how often in a row a watch may fail to resume. The attempts are a second apart.
	watchAttempts = 5
	onlyMetadata  = "application/json;g=meta.k8s.io;v=v1;as=PartialObjectMetadata"
)

// WatchHandlers holds the callbacks of Watch. They must not block, and may be called concurrently.
type WatchHandlers struct {
	// Began is called once, when the watch is established. Every later change is reported, until Watch returns.
	Began func()
	// Changed gets the RuntimeName of a unit when one of its pods or Deployments has changed.
	Changed func(unit string)
	// PlatformChanged is called when a pod of the gateway or the router has changed.
	PlatformChanged func()
	// Interrupted is called when the watch has lost its connection and could not resume at once.
	Interrupted func()
}

// Watch follows the metadata of the units' pods and Deployments, and of the platform's pods. It returns when ctx
// ends, or when it may have missed a change. The error is never nil.
func (n *Namespace) Watch(ctx context.Context, to WatchHandlers) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var following sync.WaitGroup
	var opened atomic.Int32
	kinds := []*kindWatch{
		{kind: pods, selector: ownerLabel, changed: to.Changed},
		{kind: deployments, selector: ownerLabel, changed: to.Changed},
		{kind: pods, selector: platformLabel + "=" + platformValue, changed: func(string) { to.PlatformChanged() }},
	}
	for _, w := range kinds {
		var list versioned
		request := n.reading(w.kind).Param("labelSelector", w.selector).Param("limit", "1").SetHeader("Accept", onlyMetadata+"List")
		if err := n.read(ctx, "list", w.kind, request, &list, &list.Kind); err != nil {
			return err
		}
		w.version = list.Metadata.ResourceVersion
	}
	for _, w := range kinds {
		w.n, w.interrupted = n, to.Interrupted
		w.opened = sync.OnceFunc(func() {
			if int(opened.Add(1)) == len(kinds) {
				to.Began()
			}
		})
		following.Go(func() { end(w.follow(ctx)) })
	}
	following.Wait()
	return context.Cause(ctx)
}

// kindWatch is the watch of the objects of one kind that match a selector. client-go's RetryWatcher would take
// two more goroutines, retry most failures for ever, and log them itself.
type kindWatch struct {
	n        *Namespace
	kind     resource
	selector string
	// changed is called with the value of a changed object's ownerLabel.
	changed             func(unit string)
	opened, interrupted func()
	// version is the resourceVersion at which the next request resumes. failures counts the consecutive requests that
	// could not open the watch.
	version  string
	failures int
}

var errWatchBroke error = &Error{Kind: ErrTemporary, Message: "the Kubernetes API can't resume a watch"}

// follow sends one watch request after the other, at most one a second. The error is never nil.
func (w *kindWatch) follow(ctx context.Context) error {
	if w.version == "" || w.version == "0" { // a watch from there may skip changes
		return unreadable(errors.New("the list has no version"))
	}
	for {
		next := time.Now().Add(time.Second)
		if err := w.request(ctx); err != nil {
			return err
		}
		if !wait.For(ctx, time.Until(next)) {
			return ctx.Err()
		}
	}
}

// request sends one watch request, and reports its changes until it ends. It returns nil if the watch may resume with
// another request.
func (w *kindWatch) request(ctx context.Context) error {
	call, cancel := context.WithTimeout(ctx, watchPeriod+callTimeout)
	defer cancel()
	unanswered := time.AfterFunc(callTimeout, cancel)
	body, err := w.n.about(w.n.raw.Get(), w.kind).SetHeader("Accept", onlyMetadata).Param("labelSelector", w.selector).
		Param("watch", "true").Param("allowWatchBookmarks", "true").Param("resourceVersion", w.version).
		Param("timeoutSeconds", strconv.Itoa(int(watchPeriod.Seconds()))).MaxRetries(0).Stream(call)
	unanswered.Stop()
	if err == nil {
		defer body.Close()
		w.failures = 0
		w.opened()
		return w.read(jsontext.NewDecoder(body, lenient))
	}
	w.failures++
	switch err = w.n.failed("watch", w.kind, err); {
	case ctx.Err() != nil, !errors.Is(err, ErrTemporary), w.failures == watchAttempts:
		return err
	case w.failures == 1:
		w.interrupted()
	}
	return nil
}

// read decodes watch events, and calls changed for each. It returns nil when the connection ends.
func (w *kindWatch) read(events *jsontext.Decoder) error {
	for {
		var event struct {
			Type   watch.EventType `json:"type"`
			Object versioned       `json:"object"`
		}
		err := fastjson.UnmarshalDecode(events, &event)
		switch meta := event.Object.Metadata; {
		case err == nil && event.Type != watch.Error && meta.ResourceVersion != "":
			w.version = meta.ResourceVersion
			if event.Type != watch.Bookmark {
				w.changed(meta.Labels[ownerLabel])
			}
		case errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err == nil, errors.Is(err, errTooLarge), errors.As(err, new(*jsontext.SyntacticError)), errors.As(err, new(*fastjson.SemanticError)):
			return errWatchBroke // the next request would get the same answer
		default:
			return nil
		}
	}
}
