// Package copies compares the objects of data grids in different clusters. It only reads.
//
// A Transfer tells whether the successors of a leaving unit have all of its objects. A Look tells whether the data
// grids of a deployment copy objects at all.
package copies
