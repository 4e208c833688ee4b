// Package web is what every handler works with: the Request, the Node that all requests share, and the
// ways to read parameters, bodies and the state, to write a change, and to answer. It has no routes.
//
// A handler returns an error, and status.go maps its code to an HTTP status.
package web
