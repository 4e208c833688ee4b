package objects

import (
	"context"
	"io"
)

// Base returns new readers of earlier exports, the newest first. An export through a guard takes from them the lines
// that have not changed. They may be cut off or foreign, which only costs bytes.
type Base func() []io.Reader

// Output takes the export of a backup. Only Writer is required.
type Output struct {
	io.Writer
	// Base fetches the base, if the export can use one.
	Base func(context.Context) Base
	// Spool copies a large line to a disk, so that a slow link holds no memory. The caller closes the copy.
	Spool func(line io.Reader) (io.ReadCloser, error)
	// Slow is told when the export mostly waits for its site.
	Slow func()
	// FellBack is told why the export has to list the objects through the data grid, although that has a guard.
	FellBack func(why error)
	// Reached is told the position of the export. Its epoch is empty if no changes are collected from the volume.
	Reached func(Position)
	// OnVolume is told the guard's id of the volume, if there is one.
	OnVolume func(id string)
	// LeftOut is told of objects that no attempt could read. If it is nil, they fail the export.
	LeftOut func(*LeftOutError)
}
