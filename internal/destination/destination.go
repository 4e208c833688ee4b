package destination

import (
	"context"
	"io"
)

// Destination stores backups.
type Destination interface {
	// String returns a readable name, without credentials.
	String() string
	// Put stores under name the size bytes that write writes. It stores either all of them or
	// nothing.
	Put(ctx context.Context, name string, size int64, write func(w io.Writer) error) error
	// Open reads a file.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns all files that are named like backups, in any order.
	List(ctx context.Context) ([]File, error)
	// ListAll returns all files regardless of their names, except those in subdirectories.
	ListAll(ctx context.Context) ([]File, error)
	// Walk returns all files, also those in subdirectories and those with PartialSuffix. Their names are relative
	// paths.
	Walk(ctx context.Context) ([]File, error)
	// Folders returns the names of the subdirectories.
	Folders(ctx context.Context) ([]string, error)
	// Remove removes a file.
	Remove(ctx context.Context, name string) error
	// Folder returns a subdirectory. It shares the connections, and needs no Close.
	Folder(name string) Destination
	// Close closes the connections.
	Close()
}
