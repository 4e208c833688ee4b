// Package relay passes the API's requests on to clusters: queries about units and data planes, calls of
// methods, objects, logs and restarts. It also combines the inventory's view of the clusters with the latest
// results of this node's monitor.
//
// It never writes to the store. A slow, hung or broken CRM delays nothing past its own deadline. The response
// then has the results of the other CRMs and lists those that did not answer.
//
// Each query runs a limited number of goroutines, all of which have ended when it returns. Only a
// few queries per cluster run at a time, to leave room for the dispatcher's calls. A Relay is safe
// for concurrent use and need not be closed.
package relay
