package destination

import (
	"context"
	"io"
)

// Destination stores backups.
type Destination interface {
	// String returns a readable name, without credentials.
	String() string
	// Put stores a file under name. The callback write must produce exactly size bytes, and is called again if the
	// upload is repeated. Either the whole file is stored, or nothing is.
	Put(ctx context.Context, name string, size int64, write func(w io.Writer) error) error
	// Open opens a stored file for reading.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the backups of the control plane, which are the files whose names ParseName accepts, in any order.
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
	// Folder returns a Destination for a subdirectory. The result shares its parent's connections, and needs no Close.
	Folder(name string) Destination
	// Close closes the connections.
	Close()
}
