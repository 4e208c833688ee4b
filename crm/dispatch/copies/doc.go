// Package copies compares the objects of data grids in different clusters. It only reads.
//
// A Transfer tells whether the data grids that take over from a unit have all of its objects, so that the unit can be
// deleted. A Comparison tells whether the data grids of a deployment copy objects to each other at all.
package copies
