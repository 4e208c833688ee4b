// Package inventory is a node's in-memory view of the stored clusters, their recorded health and
// their units. It is loaded once and then kept up to date by a watch. It answers in microseconds
// what would otherwise need a scan of the store: which deployment runs where, how full a cluster
// is, which cluster holds a unit.
//
// It must never write, call a CRM or decide anything. It is only as recent as what this node has
// applied; WaitFor waits until it has reached an index.
//
// Run is the only goroutine and the only writer. It changes copy-on-write trees and publishes them
// as one snapshot through an atomic pointer, so readers hold no lock and their results never
// change. Memory is bounded by what is stored: one reference for each unit and one class name and
// the required affinity terms for each deployment.
package inventory
