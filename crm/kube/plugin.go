package kube

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
)

// The library runs a kubeconfig's exec plugin in the middle of a request, without its context. A plugin
// that waits for a person would block every caller for ever.

// pluginError means that a request never left, because the exec plugin gave no credentials.
type pluginError struct {
	name string
	// cause is nil if the plugin still runs.
	cause error
}

func (e *pluginError) Error() string {
	if e.cause == nil {
		return "the kubeconfig's exec plugin " + e.name + " gives no credentials; it may wait for a login"
	}
	first, _, _ := strings.Cut(e.cause.Error(), "\n")
	return "the kubeconfig's exec plugin " + e.name + " fails: " + shorten(oneLine(first))
}

// roundTripper is a function as an http.RoundTripper.
type roundTripper func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// passedKey is the key of a context's *atomic.Bool that says whether the request has passed the plugin.
type passedKey struct{}

// notePassing wraps the transport that the library calls once the plugin has answered.
func notePassing(next http.RoundTripper) http.RoundTripper {
	return wrapped{next, func(r *http.Request) (*http.Response, error) {
		if passed, is := r.Context().Value(passedKey{}).(*atomic.Bool); is {
			passed.Store(true)
		}
		return next.RoundTrip(r)
	}}
}

// wrapped is a transport around another one, which the library can find to close its connections.
type wrapped struct {
	next http.RoundTripper
	roundTripper
}

// WrappedRoundTripper implements net.RoundTripperWrapper of the library.
func (w wrapped) WrappedRoundTripper() http.RoundTripper { return w.next }

// boundPlugin wraps the whole transport, so that each request ends with its context. While the plugin holds
// a request that was given up, further ones fail at once, and do not queue up behind it.
func boundPlugin(name string, next http.RoundTripper) http.RoundTripper {
	var held atomic.Int32
	return wrapped{next, func(r *http.Request) (*http.Response, error) {
		if held.Load() > 0 {
			return nil, &pluginError{name: name}
		}
		var passed atomic.Bool
		ended := make(chan struct{})
		response, err := untilDone(r.Context(), func() (*http.Response, error) {
			defer close(ended)
			return next.RoundTrip(r.WithContext(context.WithValue(r.Context(), passedKey{}, &passed)))
		}, func(late *http.Response) { _ = late.Body.Close() })
		switch {
		case err == nil, passed.Load():
			return response, err
		case !errors.Is(err, r.Context().Err()):
			return nil, &pluginError{name, err}
		}
		held.Add(1)
		go func() { // it ends with the plugin
			<-ended
			held.Add(-1)
		}()
		return nil, &pluginError{name: name}
	}}
}

// untilDone runs a call that may ignore ctx, and returns when either has ended. discard gets a result that
// comes too late.
func untilDone[T any](ctx context.Context, call func() (T, error), discard func(T)) (none T, _ error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result)
	go func() {
		value, err := call()
		select {
		case results <- result{value, err}:
		case <-ctx.Done():
			if err == nil {
				discard(value)
			}
		}
	}()
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
