// Package cli holds what all commands share: the environment of a run, exit codes, common flags, the
// connection to a server, a node's settings, and tables and warnings that are safe on a terminal.
// It uses no package of commands, and a helper belongs here only if several of them need it.
package cli
