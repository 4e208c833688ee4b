// Package destination stores files in a directory or in S3-compatible storage. Backups of the state, backups of
// objects, their changes and publications all go there. A file is stored whole or not at all.
//
// The package knows the names of backups (name.go), so that it lists them, and removes only its own unfinished uploads.
//
// No goroutine outlives the call that started it, except those of the S3 library's connections, which Close stops.
package destination
