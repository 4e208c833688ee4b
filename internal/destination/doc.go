// Package destination stores files in a directory or in S3-compatible storage. It is used for backups of the control
// plane's state, backups of objects, collected object changes, and publications. A file is stored whole or not at all.
//
// The package knows how backup files are named (name.go). That lets it list the backups, and remove its own unfinished
// uploads without touching those of other programs.
//
// No goroutine outlives the call that started it, except those of the S3 library's connections, which Close stops.
package destination
