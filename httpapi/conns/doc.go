// Package conns holds the network connections below the HTTP server. It counts and limits them
// (Table), makes their deadlines cheap to move (Conn), and closes them so that the client can tell
// what happened. It knows nothing about routes, callers or the store, and starts no goroutines.
package conns
