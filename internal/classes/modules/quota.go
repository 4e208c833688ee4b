package modules

import (
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/oprc/oprc-pm/model"
)

// reservationStep is how much disk space is reserved at a time for a module of unknown size.
const reservationStep = 256 << 10

// diskQuota keeps a folder's total size within its limit, and keeps it from using the free disk space that the node
// needs.
type diskQuota struct {
	folder Folder
	limit  int64
	// spare returns how much of the free space on a directory's disk the node does not need for itself. If the field is
	// nil, free disk space sets no limit.
	spare func(dir string) (int64, error)

	// mu guards reserved. It is held while the folder is measured, so that two modules never reserve the same space.
	mu sync.Mutex
	// reserved is the number of bytes reserved for the modules that are being written.
	reserved int64
}

// put is Folder.Put, subject to the quota. If a module of known size does not fit, put refuses it before reading any of
// it.
func (r *diskQuota) put(id string, size int64, module io.Reader) (int64, error) {
	if err := makeDir(r.folder.dir); err != nil {
		return 0, diskError(err)
	}
	c := &spaceReservation{quota: r, id: id, module: module}
	defer c.release()
	if err := c.grow(max(size, 0)); err != nil {
		return 0, err
	}
	size, err := r.folder.Put(id, c)
	return size, diskError(err)
}

// diskError gives a clear message to the disk errors that an operator can fix.
func diskError(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return &model.Error{Code: model.CodeDiskFull, Message: "the disk has no room for the module", Err: err}
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EACCES):
		return &model.Error{Code: model.CodeFailedPrecondition, Message: "the node may not write to its folder of modules: set scripts.artifact_dir", Err: err}
	}
	return err
}

// spaceReservation wraps the reader of a module that is being written, and tracks the disk space reserved for it.
type spaceReservation struct {
	quota       *diskQuota
	id          string
	module      io.Reader
	bytes, read int64
}

// Read implements io.Reader. It reserves more space if the module outgrows its reservation.
func (c *spaceReservation) Read(p []byte) (int, error) {
	n, err := c.module.Read(p)
	if c.read += int64(n); c.read > c.bytes {
		if c.grow(c.read-c.bytes+reservationStep) != nil { // the module may end just below the limit
			if err := c.grow(c.read - c.bytes); err != nil {
				return 0, err
			}
		}
	}
	return n, err
}

func (c *spaceReservation) grow(more int64) error {
	r := c.quota
	r.mu.Lock()
	defer r.mu.Unlock()
	sizes, err := r.folder.Sizes()
	if err != nil {
		return diskError(err)
	}
	delete(sizes, c.id) // a damaged copy is replaced
	used := r.reserved
	for _, size := range sizes {
		used += size
	}
	if used+more > r.limit {
		return model.Errorf(model.CodeDiskFull, "the module does not fit: other modules take %d of the %d bytes that scripts.artifact_max_bytes allows; "+
			"raise that setting, or have an admin run oprc-pm cluster prune-modules", used-c.bytes, r.limit)
	}
	if r.spare != nil {
		spare, err := r.spare(r.folder.dir)
		if err != nil {
			return err
		}
		// Bytes that are already written count twice, as reserved and as used disk space. That errs on the safe side.
		if r.reserved+more > spare {
			return model.Errorf(model.CodeDiskFull, "the module does not fit: the disk would have less free space than the node needs "+
				"(disk.alarm_percent, disk.alarm_bytes); enlarge the disk, or have an admin run oprc-pm cluster prune-modules")
		}
	}
	r.reserved += more
	c.bytes += more
	return nil
}

func (c *spaceReservation) release() {
	c.quota.mu.Lock()
	defer c.quota.mu.Unlock()
	c.quota.reserved -= c.bytes
}
