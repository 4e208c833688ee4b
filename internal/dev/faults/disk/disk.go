//go:build linux

package disk

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Disk is an in-memory disk of a given size, with a file system into which faults can be injected.
type Disk struct {
	// Dir is the mount point.
	Dir string
	// store is the tmpfs directory that holds the actual files behind the mount point.
	store  string
	server *fuse.Server

	mu     sync.Mutex // guards what follows
	faults []Fault
	healed chan struct{}
	ops    map[Op]int
	hits   int

	// writing guards lost, which records the unsynced changes that a power loss could undo. Changes to files are thus
	// made and recorded one at a time.
	writing sync.Mutex
	lost    unsynced
}

// New creates the directory dir, and mounts an empty disk of the given size below it.
func New(dir string, bytes int64) (*Disk, error) {
	d := &Disk{
		Dir: filepath.Join(dir, "mounted"), store: filepath.Join(dir, "store"),
		healed: make(chan struct{}), ops: map[Op]int{},
		lost: unsynced{files: map[uint64]*contents{}, removed: filepath.Join(dir, "store", "removed")},
	}
	for _, folder := range []string{d.Dir, d.store} {
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return nil, err
		}
	}
	if err := unix.Mount("disk", d.store, "tmpfs", 0, fmt.Sprintf("size=%d,mode=700", bytes)); err != nil {
		return nil, fmt.Errorf("make a disk in memory: %w", err)
	}
	for _, folder := range []string{d.BackingDir(), d.lost.removed} {
		if err := os.Mkdir(folder, 0o700); err != nil {
			return nil, errors.Join(err, unix.Unmount(d.store, 0))
		}
	}
	if err := d.mount(); err != nil {
		return nil, errors.Join(err, unix.Unmount(d.store, 0))
	}
	return d, nil
}

// BackingDir returns the directory that holds the actual files. Access through it bypasses all faults. It may be read
// at any time, and changed while the disk is not in use.
func (d *Disk) BackingDir() string { return filepath.Join(d.store, "data") }

func (d *Disk) mount() error {
	root := &node{disk: d}
	root.RootData = &fs.LoopbackRoot{Path: d.BackingDir(), RootNode: root}
	var info unix.Stat_t
	if err := unix.Stat(d.BackingDir(), &info); err != nil {
		return err
	}
	root.RootData.Dev = info.Dev
	server, err := fs.Mount(d.Dir, root, &fs.Options{
		MountOptions:    fuse.MountOptions{FsName: "faults", Name: "faults", DirectMountStrict: true, DisableXAttrs: true},
		NullPermissions: true,
	})
	if err != nil {
		return fmt.Errorf("mount a disk: %w", err)
	}
	d.server = server
	return nil
}

// LosePower puts the files in a state that a power loss could leave, and returns the number of lost changes. The disk
// must not be in use meanwhile.
func (d *Disk) LosePower(random *rand.Rand) (lost int, err error) {
	// Unmount the disk while its files are changed. That also drops the kernel's cache of the files.
	if err := d.server.Unmount(); err != nil {
		return 0, fmt.Errorf("take the disk away: %w", err)
	}
	d.writing.Lock()
	lost, err = d.lost.lose(d.BackingDir(), random)
	d.writing.Unlock()
	return lost, errors.Join(err, d.mount())
}

// Wipe removes all files permanently.
func (d *Disk) Wipe() error {
	entries, err := os.ReadDir(d.Dir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(d.Dir, entry.Name())))
	}
	d.writing.Lock()
	defer d.writing.Unlock()
	clear(d.lost.files)
	return errors.Join(err, d.lost.sync(0))
}

// Load copies the files of a directory onto the disk, durably.
func (d *Disk) Load(dir string) error {
	if err := Copy(d.Dir, dir); err != nil {
		return err
	}
	d.writing.Lock()
	defer d.writing.Unlock()
	clear(d.lost.files)
	return d.lost.sync(0)
}

// Fill fills the disk until the given number of bytes remain free.
func (d *Disk) Fill(free int64) error {
	var stat unix.Statfs_t
	if err := unix.Statfs(d.store, &stat); err != nil {
		return err
	}
	size := int64(stat.Bavail)*stat.Bsize - free
	if size <= 0 {
		return nil
	}
	file, err := os.OpenFile(d.ballast(), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err == nil {
		err = unix.Fallocate(int(file.Fd()), 0, info.Size(), size)
	}
	if errors.Is(err, unix.ENOSPC) { // Another writer filled the disk first.
		err = nil
	}
	return errors.Join(err, file.Close())
}

// UndoFill frees the space that Fill used.
func (d *Disk) UndoFill() error {
	if err := os.Remove(d.ballast()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

func (d *Disk) ballast() string { return filepath.Join(d.store, "ballast") }

// Close destroys the disk and its content. The underlying files may be released a moment later.
func (d *Disk) Close() error {
	d.Heal()
	return errors.Join(d.server.Unmount(), unix.Unmount(d.store, unix.MNT_DETACH))
}
