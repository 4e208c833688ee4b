// Package fleet serves the routes about what runs where: clusters, units, rollouts, revisions, pods, events and
// resource trees.
package fleet
