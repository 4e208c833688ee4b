// Package fjall reads a database of the storage engine fjall, in its format 3, while another process writes to it.
// It knows nothing of objects. Only [Append] writes and takes the lock, so it needs a database that no process has open.
//
// A database is a folder:
//
//	version                  the format
//	N.jnl                    journals: each write, in the order of time (journal.go)
//	keyspaces/1/current      names the file vN, which lists the tables (version.go)
//	keyspaces/1/tables/N     tables: older writes, in the order of their keys (table.go)
//
// What it promises: a [Snapshot] has each write that was complete before it was opened. Every byte that it returns
// has passed a checksum. It supports one keyspace with its values in the tables, and refuses anything else.
package fjall

import (
	"errors"
	"fmt"
)

// The causes of errors. Any other error is one of the file system.
var (
	// ErrUnknown means that the files use a format or a feature that this package does not know.
	ErrUnknown = errors.New("unknown format")
	// ErrDamaged means that a file fails a checksum, or contradicts itself.
	ErrDamaged = errors.New("damaged")
	// ErrBudget means that the index of the journals would exceed Options.IndexBytes.
	ErrBudget = errors.New("the index of the journals does not fit into the memory")
)

func unknown(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUnknown, fmt.Sprintf(format, args...))
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}
