package kube

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	fastjson "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	watchtools "k8s.io/client-go/tools/watch"
)

const (
	// watchPeriod is how long one request of a watch lasts. A connection that goes silent hides a change for
	// about that long, because the next request resumes where it stopped.
	watchPeriod = 5 * time.Minute
	// watchAttempts is how often in a row a watch may fail to resume. The attempts are a second apart.
	watchAttempts = 5
	onlyMetadata  = "application/json;g=meta.k8s.io;v=v1;as=PartialObjectMetadata"
)

// Watcher receives what a watch sees. Its functions must not block, and may be called concurrently.
type Watcher struct {
	// Began is called once. Every later change is reported, until Watch returns.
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
func (n *Namespace) Watch(ctx context.Context, to Watcher) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var following sync.WaitGroup
	var opened atomic.Int32
	kinds := []*kindWatch{
		{kind: pods, selector: ownerLabel, changed: to.Changed},
		{kind: deployments, selector: ownerLabel, changed: to.Changed},
		{kind: pods, selector: platformLabel + "=" + platformValue, changed: func(string) { to.PlatformChanged() }},
	}
	lists := make([]versioned, len(kinds))
	for i, w := range kinds {
		request := n.reading(w.kind).Param("labelSelector", w.selector).Param("limit", "1").SetHeader("Accept", onlyMetadata+"List")
		if _, err := n.read(ctx, "list", w.kind, request, &lists[i], &lists[i].Kind); err != nil {
			return err
		}
	}
	for i, w := range kinds {
		w.n, w.interrupted, w.end = n, to.Interrupted, end
		w.opened = sync.OnceFunc(func() {
			if int(opened.Add(1)) == len(kinds) {
				to.Began()
			}
		})
		following.Go(func() { end(w.follow(ctx, lists[i].Metadata.ResourceVersion)) })
	}
	following.Wait()
	return context.Cause(ctx)
}

// kindWatch is the watch of the objects of one kind that match a selector.
type kindWatch struct {
	n        *Namespace
	kind     resource
	selector string
	// changed gets the ownerLabel of an object.
	changed             func(unit string)
	opened, interrupted func()
	// end ends the whole watch. The library would retry most failures for ever, and log them itself.
	end      context.CancelCauseFunc
	failures int
}

var errWatchBroke error = &Error{Kind: ErrTemporary, Message: "the Kubernetes API can't resume a watch"}

func (w *kindWatch) follow(ctx context.Context, version string) error {
	changes, err := watchtools.NewRetryWatcherWithContext(ctx, version, w)
	if err != nil {
		return unreadable(err)
	}
	for change := range changes.ResultChan() {
		if object, is := change.Object.(*metav1.PartialObjectMetadata); is {
			w.changed(object.Labels[ownerLabel])
		}
	}
	return errWatchBroke
}

// WatchWithContext opens one request. With io.EOF, the library tries again in a second.
func (w *kindWatch) WatchWithContext(ctx context.Context, from metav1.ListOptions) (watch.Interface, error) {
	call, cancel := context.WithTimeout(ctx, watchPeriod+callTimeout)
	unanswered := time.AfterFunc(callTimeout, cancel)
	body, err := w.n.about(w.n.raw.Get(), w.kind).SetHeader("Accept", onlyMetadata).Param("labelSelector", w.selector).
		Param("watch", "true").Param("allowWatchBookmarks", "true").Param("resourceVersion", from.ResourceVersion).
		Param("timeoutSeconds", strconv.Itoa(int(watchPeriod.Seconds()))).MaxRetries(0).Stream(call)
	unanswered.Stop()
	if err == nil {
		w.failures = 0
		w.opened()
		stream := &eventStream{events: jsontext.NewDecoder(body, lenient), end: w.end, close: func() { cancel(); _ = body.Close() }}
		return watch.NewStreamWatcher(stream, apierrors.NewClientErrorReporter(http.StatusInternalServerError, http.MethodGet, "")), nil
	}
	cancel()
	w.failures++
	switch err = w.n.failed("watch", w.kind, err); {
	case ctx.Err() != nil, !errors.Is(err, ErrTemporary), w.failures == watchAttempts:
		w.end(err)
	case w.failures == 1:
		w.interrupted()
	}
	return nil, io.EOF
}

// eventStream is the watch.Decoder of one request.
type eventStream struct {
	events *jsontext.Decoder
	end    context.CancelCauseFunc
	close  func()
}

func (s *eventStream) Close() { s.close() }

func (s *eventStream) Decode() (watch.EventType, runtime.Object, error) {
	var event struct {
		Type   watch.EventType `json:"type"`
		Object versioned       `json:"object"`
	}
	err := fastjson.UnmarshalDecode(s.events, &event)
	switch meta := event.Object.Metadata; {
	case err == nil && event.Type != watch.Error && meta.ResourceVersion != "":
		if event.Type != watch.Bookmark {
			event.Type = watch.Modified
		}
		return event.Type, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{ResourceVersion: meta.ResourceVersion, Labels: meta.Labels}}, nil
	case errors.Is(err, io.ErrUnexpectedEOF): // the connection has ended
	case err == nil, errors.Is(err, errTooLarge), errors.As(err, new(*jsontext.SyntacticError)), errors.As(err, new(*fastjson.SemanticError)):
		s.end(errWatchBroke) // the next request would get the same answer
	}
	return "", nil, io.EOF
}
