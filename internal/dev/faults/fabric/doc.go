// Package fabric gives each server its own host on a single machine. Each host is a network
// namespace, and a switch in this process connects them. The switch can cut, delay and drop traffic
// in either direction. The package requires Linux, and needs no privileges if users may create
// their own namespaces.
package fabric
