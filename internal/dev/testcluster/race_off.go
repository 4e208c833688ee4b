//go:build !race

package testcluster

// slowness stretches timers and polling.
const slowness = 1
