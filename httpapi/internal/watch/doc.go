// Package watch streams changes to clients. A stream takes over its connection and runs two
// goroutines, which the Hub owns and waits for.
package watch
