// Package queue orders the leader's work. It knows only keys and priorities.
//
// Keys hands the keys of deployments to the workers that reconcile them. Turns starts the calls to clusters: line.go
// says which call goes first, and turns.go how many go at once.
//
// Each type has its own mutex, and runs no queued work while it holds that. So a caller may hold its own lock.
package queue
