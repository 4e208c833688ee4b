package kube

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
)

// client-go runs a kubeconfig's exec plugin in the middle of a request, and ignores the request's context. A plugin
// that waits for a person would block every caller forever. This file adds the missing timeout.

// pluginError means that a request was never sent, because the kubeconfig's exec plugin gave no credentials.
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

// passedKey is the context key of an *atomic.Bool that is set once the exec plugin has supplied the request's
// credentials.
type passedKey struct{}

// notePassing wraps the transport that client-go calls once the exec plugin has answered, and sets the request's flag
// under passedKey.
func notePassing(next http.RoundTripper) http.RoundTripper {
	return wrapped{next, func(r *http.Request) (*http.Response, error) {
		if passed, is := r.Context().Value(passedKey{}).(*atomic.Bool); is {
			passed.Store(true)
		}
		return next.RoundTrip(r)
	}}
}

// wrapped is a transport around another one. It exposes the inner transport, so that client-go can close its idle
// connections.
type wrapped struct {
	next http.RoundTripper
	roundTripper
}

// WrappedRoundTripper implements RoundTripperWrapper of k8s.io/apimachinery/pkg/util/net.
func (w wrapped) WrappedRoundTripper() http.RoundTripper { return w.next }

// boundPlugin wraps the whole transport, so that each request ends with its context even if the exec plugin hangs.
// While the plugin still blocks an abandoned request, further requests fail at once instead of queuing behind it.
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

// untilDone runs a call that may ignore ctx, and returns when the call returns or ctx ends. If the call succeeds after
// ctx has ended, its result is passed to discard.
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
