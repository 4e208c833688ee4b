//go:build linux

package disk

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// node is a file or a directory. Any change that a power loss could undo is recorded before it is
// made.
type node struct {
	fs.LoopbackNode
	disk *Disk
}

// WrapChild implements fs.NodeWrapChilder.
func (n *node) WrapChild(context.Context, fs.InodeEmbedder) fs.InodeEmbedder {
	return &node{LoopbackNode: fs.LoopbackNode{RootData: n.RootData}, disk: n.disk}
}

// real returns the path of the node, or of a child of it, in the disk's backing directory.
func (n *node) real(names ...string) string {
	return filepath.Join(append([]string{n.disk.BackingDir(), n.Path(n.Root())}, names...)...)
}

// Create implements fs.NodeCreater.
func (n *node) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	path := n.real(name)
	if _, errno := n.disk.applyFault(Create, path); errno != 0 {
		return nil, nil, 0, errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	inode, handle, fuseFlags, errno := n.LoopbackNode.Create(ctx, name, readable(flags), mode, out)
	if errno != 0 {
		return nil, nil, 0, errno
	}
	n.disk.lost.rename(change{undo: func() error { return os.Remove(path) }})
	file, errno := n.disk.file(path, readable(flags)&^(syscall.O_EXCL|syscall.O_CREAT))
	if opened, ok := handle.(fs.FileReleaser); ok && errno == 0 {
		errno = opened.Release(ctx)
	}
	return inode, file, fuseFlags, errno
}

// readable adds read access to the open flags of a write-only file, so that the old content can be saved before each
// write, for a simulated power loss. It also removes O_APPEND.
func readable(flags uint32) uint32 {
	if flags&syscall.O_ACCMODE == syscall.O_WRONLY {
		flags = flags&^syscall.O_ACCMODE | syscall.O_RDWR
	}
	return flags &^ syscall.O_APPEND
}

// Open implements fs.NodeOpener.
func (n *node) Open(_ context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	path := n.real()
	if flags&syscall.O_TRUNC != 0 {
		if errno := n.resize(path, 0); errno != 0 {
			return nil, 0, errno
		}
	}
	file, errno := n.disk.file(path, readable(flags)&^(syscall.O_TRUNC|fuse.FMODE_EXEC))
	return file, 0, errno
}

func (d *Disk) file(path string, flags uint32) (fs.FileHandle, syscall.Errno) {
	raw, err := os.OpenFile(path, int(flags), 0)
	if err != nil {
		return nil, fs.ToErrno(err)
	}
	return &file{LoopbackFile: fs.NewLoopbackFileFromOS(raw), raw: raw, disk: d, path: path}, 0
}

// resize truncates or extends a file.
func (n *node) resize(path string, size int64) (errno syscall.Errno) {
	if _, errno := n.disk.applyFault(Resize, path); errno != 0 {
		return errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	raw, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return fs.ToErrno(err)
	}
	info, err := raw.Stat()
	if err == nil {
		err = n.disk.lost.overwrite(raw, size, max(0, info.Size()-size))
	}
	if err == nil {
		err = raw.Truncate(size)
	}
	return fs.ToErrno(errors.Join(err, raw.Close()))
}

// Setattr implements fs.NodeSetattrer.
func (n *node) Setattr(ctx context.Context, _ fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if size, ok := in.GetSize(); ok {
		if errno := n.resize(n.real(), int64(size)); errno != 0 {
			return errno
		}
		in.Valid &^= fuse.FATTR_SIZE
	}
	return n.LoopbackNode.Setattr(ctx, nil, in, out)
}

// Fsync implements fs.NodeFsyncer, for files and folders.
func (n *node) Fsync(_ context.Context, handle fs.FileHandle, _ uint32) syscall.Errno {
	path := n.real()
	if _, errno := n.disk.applyFault(Sync, path); errno != 0 {
		return errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	var info syscall.Stat_t
	if open, ok := handle.(*file); ok { // Its name may be gone.
		if err := syscall.Fstat(int(open.raw.Fd()), &info); err != nil {
			return fs.ToErrno(err)
		}
	}
	return fs.ToErrno(n.disk.lost.sync(info.Ino))
}

// Mkdir implements fs.NodeMkdirer.
func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	path := n.real(name)
	if _, errno := n.disk.applyFault(Create, path); errno != 0 {
		return nil, errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	inode, errno := n.LoopbackNode.Mkdir(ctx, name, mode, out)
	if errno == 0 {
		n.disk.lost.rename(change{undo: func() error { return os.Remove(path) }})
	}
	return inode, errno
}

// Link implements fs.NodeLinker.
func (n *node) Link(ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	path := n.real(name)
	if _, errno := n.disk.applyFault(Create, path); errno != 0 {
		return nil, errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	inode, errno := n.LoopbackNode.Link(ctx, target, name, out)
	if errno == 0 {
		n.disk.lost.rename(change{undo: func() error { return os.Remove(path) }})
	}
	return inode, errno
}

// Rmdir implements fs.NodeRmdirer.
func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno {
	path := n.real(name)
	if _, errno := n.disk.applyFault(Remove, path); errno != 0 {
		return errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	errno := n.LoopbackNode.Rmdir(ctx, name)
	if errno == 0 {
		n.disk.lost.rename(change{undo: func() error { return os.Mkdir(path, 0o700) }})
	}
	return errno
}

// Unlink implements fs.NodeUnlinker.
func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	path := n.real(name)
	if _, errno := n.disk.applyFault(Remove, path); errno != 0 {
		return errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	kept, err := n.disk.lost.keep(path)
	if err == nil {
		err = os.Remove(path)
	}
	if err == nil {
		n.disk.lost.rename(kept)
	}
	return fs.ToErrno(err)
}

// Rename implements fs.NodeRenamer.
func (n *node) Rename(ctx context.Context, name string, parent fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	to, ok := parent.(*node)
	if !ok {
		return syscall.EXDEV
	}
	before, after := n.real(name), to.real(newName)
	if _, errno := n.disk.applyFault(Rename, after); errno != 0 {
		return errno
	}
	n.disk.writing.Lock()
	defer n.disk.writing.Unlock()
	replaced, err := n.disk.lost.keep(after)
	if err != nil {
		return fs.ToErrno(err)
	}
	errno := n.LoopbackNode.Rename(ctx, name, parent, newName, flags)
	if errno != 0 {
		if replaced.safe != nil {
			_ = replaced.safe() // It is only a second name.
		}
		return errno
	}
	n.disk.lost.rename(change{safe: replaced.safe, undo: func() error {
		err := os.Rename(after, before)
		if err == nil && replaced.undo != nil {
			err = replaced.undo()
		}
		return err
	}})
	return 0
}

// CopyFileRange implements fs.NodeCopyFileRanger: the kernel copies by reading and
// writing instead.
func (n *node) CopyFileRange(context.Context, fs.FileHandle, uint64, *fs.Inode, fs.FileHandle, uint64, uint64, uint64) (uint32, syscall.Errno) {
	return 0, syscall.ENOSYS
}
