//go:build !race

package testcluster

// slowness is the factor by which timers and polling intervals are lengthened.
const slowness = 1
