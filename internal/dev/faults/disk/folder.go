//go:build linux

package disk

import (
	"context"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
)

// folder is an open directory. Syncing it makes changes to directory entries durable. Faults apply to that sync as they
// do to the sync of a file.
type folder struct {
	folderStream
	node *node
}

// folderStream is the interface of go-fuse's open directory without its sync method, which would bypass the faults of
// the Disk.
type folderStream interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
}

var _ fs.FileFsyncdirer = (*folder)(nil)

// OpendirHandle implements fs.NodeOpendirHandler.
func (n *node) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	handle, fuseFlags, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if stream, ok := handle.(folderStream); ok && errno == 0 {
		handle = &folder{stream, n}
	}
	return handle, fuseFlags, errno
}

// Fsyncdir implements fs.FileFsyncdirer.
func (f *folder) Fsyncdir(ctx context.Context, flags uint32) syscall.Errno {
	return f.node.Fsync(ctx, nil, flags)
}
