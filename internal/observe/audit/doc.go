// Package audit records who did what, in a folder of files with one line of JSON per action. Each
// line has the hash of the previous line, across files, so Check detects lines that were later
// altered, removed or moved.
//
// Callers never wait for the disk: a single writer drains a bounded queue. Records that do not fit
// are counted, and the next line reports how many are missing. With config.AuditRefuse, changes are
// refused before that happens.
//
// Never record the headers, queries or bodies of requests. They contain secrets.
//
// Goroutines and locks: one writer goroutine, which Close stops. A folder is locked (flock) while
// it is open.
package audit
