// Package grids finds the data grids that hold the objects of a deployment, opens their shards, and exports them. The
// API handlers and the leader's backups use the same [Service], so that it can coordinate their use of each site's
// network link.
//
// This package must not know about HTTP, callers or their permissions. The API handlers check permissions, and limit
// their own requests.
package grids
