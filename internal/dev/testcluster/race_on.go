//go:build race

package testcluster

// slowness is the factor by which timers and polling intervals are lengthened. With the race detector, five nodes on a
// busy machine need longer to exchange a vote.
const slowness = 2
