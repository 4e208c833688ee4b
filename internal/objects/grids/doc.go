// Package grids finds the data grids that hold the objects of a deployment, opens their shards, and exports
// them. The routes of the API and the leader's backups use one [Service], so they share the links of sites.
//
// What must not come in: HTTP, callers and their rights. The routes check those, and limit their own requests.
package grids
