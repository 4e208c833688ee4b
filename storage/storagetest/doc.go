// Package storagetest holds the test suites that every storage driver must pass: RunTx for the
// transactions that commands run on, and RunStore for the interface that the rest of the program
// uses. A driver runs a suite with one line in its own test.
//
// The suites rely only on the contract. They never sleep for a fixed time, so they work for a store
// of several real nodes as well as for one in memory. Goroutines that a test starts finish before
// the test does.
package storagetest
