// Package testproc runs the shipped program in real processes, for tests that need signals, exit
// codes, or a kernel that outlives the program. It controls them over HTTP only.
//
// A failed test keeps the data directories and logs of its nodes, and prints where they are.
package testproc
