// Package client is the Go client of the control plane, for programs in any module:
//
//	pm, err := client.New(client.Config{Servers: []string{"https://pm.example"}, Token: client.TokenFile("pm.token")})
//
// Each kind of resource is a field of [Client] with its own methods: pm.Packages.Put,
// pm.Deployments.Pause. Lists are iterators that read page after page. Options for a single call
// come last: pm.Deployments.Put(ctx, d, client.Wait(time.Minute)).
//
// Calls are retried at each server in turn, until their outcome is known or they time out. A write
// has an idempotency key, so it is applied only once. [Client.Watch] resumes where it left off when
// a connection breaks. API errors are an [*Error] with a code.
//
// The document types are in package model. The exported names of this package, and the types that it
// takes and returns, are stable: later releases only add to them.
//
// A Client is safe for concurrent use. It starts no goroutine that outlives a call. This package
// must not import server packages, because programs would have to compile them all.
package client
