// Package fjall reads a database of the storage engine fjall, in its format 3, while another process writes to it.
// It knows nothing of objects. Only [Append] writes and takes the lock, so it needs a database that no process has
// open.
//
// A database is a folder:
//
//	version                  the format
//	N.jnl                    journals: each write, in the order of time (journal.go)
//	keyspaces/1/current      names the file vN, which lists the tables (version.go)
//	keyspaces/1/tables/N     tables: older writes, in the order of their keys (table.go)
//
// Guarantees: a [Snapshot] has each write that was complete before the snapshot was opened. Every byte that it returns
// has passed a checksum. The package supports one keyspace whose values are stored in the tables, and rejects anything
// else.
package fjall

import (
	"errors"
	"fmt"
)

// The errors of this package wrap one of these causes. Any other error comes from the file system.
var (
	// ErrUnknownFormat means that the files use a format or a feature that this package does not know.
	ErrUnknownFormat = errors.New("unknown format")
	// ErrDamaged means that a file fails a checksum, or contradicts itself.
	ErrDamaged = errors.New("damaged")
	// ErrIndexTooLarge means that the index of the journals would exceed Options.MaxIndexBytes.
	ErrIndexTooLarge = errors.New("the index of the journals does not fit into the memory")
)

func unknown(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUnknownFormat, fmt.Sprintf(format, args...))
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}
