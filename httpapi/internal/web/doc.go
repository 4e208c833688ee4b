// Package web provides what every HTTP handler works with: the Request, the Node that all requests share, and helpers
// to read parameters, bodies and the stored state, to commit a change, and to respond. It defines no routes.
//
// A handler returns an error, and status.go maps the error's code to an HTTP status.
package web
