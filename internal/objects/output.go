package objects

import (
	"context"
	"io"
)

// BaseExports returns fresh readers of earlier exports, the newest first. An export through a guard (a sidecar in the
// data grid's pod) copies unchanged lines from them instead of transferring those lines again. A truncated or unrelated
// earlier export is harmless: it only makes the transfer larger.
type BaseExports func() []io.Reader

// Output receives the export for a backup, and has callbacks that report on the export. Only Writer is required.
type Output struct {
	io.Writer
	// FetchBase fetches the earlier exports from which unchanged lines can be copied. It is called only if the export
	// goes through a guard.
	FetchBase func(context.Context) BaseExports
	// Spool copies a large line to a temporary file, so that the line takes no memory while it arrives over a slow
	// link. The caller closes the copy.
	Spool func(line io.Reader) (io.ReadCloser, error)
	// OnSlow is called when the export spends most of its time waiting for the site.
	OnSlow func()
	// OnFallback is called, with the cause, if the data grid has a guard but the export has to list the objects through
	// the data grid's API instead.
	OnFallback func(why error)
	// OnPosition is called with the export's position in the write history of the data grid's volume. Position.Epoch,
	// the id of that history, is empty if no changes are collected from the volume.
	OnPosition func(Position)
	// OnVolumeID is called with the volume id that the guard has reported, if there is one.
	OnVolumeID func(id string)
	// OnUnreadable is called with the objects that no retry could read. If it is nil, such objects make the export
	// fail.
	OnUnreadable func(*UnreadableObjectsError)
}
