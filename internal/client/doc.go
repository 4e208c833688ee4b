// Package client calls a node's HTTP API: requests that are safe to retry, typed reads and writes, and a watch stream
// that reconnects and resumes.
//
// The command line and the tests use it to drive a control plane, so it shows how a client should behave. Every write
// carries an Idempotency-Key and is retried with the same key until its outcome is known or it times out; writes that
// must not be executed twice are sent only once. Several servers are tried in turn, and the client stays with the one
// that responded. An error keeps the server's code, field problems and request id.
//
// Package httpapi/client is the stable public interface on top of this one. That package has no transport of its own:
// retries, paging, streams and credentials are implemented only here.
//
// This package imports model and storage only for their types and never touches a store. It starts no goroutines. A
// Client is safe for concurrent use; a Watch is not.
package client
