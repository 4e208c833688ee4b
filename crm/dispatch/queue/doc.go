// Package queue orders the leader's work. It knows only keys and priorities.
//
// WorkQueue hands the keys of deployments to the workers that reconcile them. CallLimiter starts the calls to clusters:
// priority.go says which call goes first, and limiter.go says how many run at once.
//
// Each of the two types has its own mutex, and runs no queued work while it holds that mutex. So a caller may hold a
// lock of its own while it calls their methods.
package queue
