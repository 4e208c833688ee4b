// Package httpapi is the REST interface of a node: routes, middleware, handlers, watch streams, the OpenAPI description
// and the web page.
//
// It validates input, turns it into commands for a storage.Store, and copies stored documents to the socket unchanged.
// The rules that must hold when a change commits are in fsm. This package limits the resources that a request may use
// (bytes, time, connections, watchers). It never uses Raft, bbolt, gossip or a CRM directly: Deps declares what it
// needs from them.
//
// This package has the server, the table of routes (routes.go) and the middleware (middleware.go). The handlers are in
// the packages below internal: documents, fleet, classes, auth, nodes and watch. They work with the request of package
// web, and with the plans of package plans.
//
// GET and PUT of a single package bypass the router (hotRoutes), because they are the most frequent requests. Package
// conns limits the connections and keeps their deadlines.
//
// Goroutines: fasthttp runs one per connection. A watch stream takes over its connection and runs two, which the hub
// owns and Shutdown waits for. An export of objects runs a second one until its handler returns. Do not keep any part
// of a fasthttp.RequestCtx after its handler returns, because its bytes are reused.
package httpapi
