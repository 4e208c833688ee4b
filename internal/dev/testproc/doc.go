// Package testproc runs the shipped program in real processes, for tests that need signals, exit codes, or the state
// that the kernel keeps after a process has died. It controls the processes over HTTP only.
//
// A failed test keeps the data directories and logs of its nodes, and prints where they are.
package testproc
