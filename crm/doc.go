// Package crm connects to the Class Runtime Managers (CRMs). It has the client interface, the HTTP and gRPC clients
// with their authentication and TLS, and the fleet, which holds a client for every cluster. Its subpackages decide
// which calls to make and when.
//
// Guarantees: a call returns when it times out or its caller cancels it. A call that changes something is sent once;
// only reads are retried. A failed call reports its Class and whether it may still take effect. A slow, dead or
// misconfigured cluster affects only its own calls. Credentials are sent only to the server that they were configured
// for, and never appear in a log, document or error.
//
// Out of scope: the store, decisions about units, and the HTTP API for our own clients. crmpb is generated; only this
// package and the simulator convert its types.
//
// Goroutines: a client starts none; those of the HTTP and gRPC libraries exit when the client's connections close.
// Mutexes are named mu, are declared above the fields they guard, and are never held across I/O or a channel send.
// Credentials are read from files without a lock.
//
// DESIGN.md explains the decisions.
package crm
