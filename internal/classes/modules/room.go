package modules

import (
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/oprc/oprc-pm/model"
)

// claimStep is how much room a module of unknown size claims at a time.
const claimStep = 256 << 10

// room keeps a folder within its limit, and off the disk space that the node needs.
type room struct {
	folder Folder
	limit  int64
	// spare is Deps.Spare; nil means that the disk sets no limit.
	spare func(dir string) (int64, error)

	// mu guards claimed. It is held while the folder is measured, so that two modules never get
	// the same room.
	mu sync.Mutex
	// claimed is the room of the modules that are being written.
	claimed int64
}

// put is Folder.Put within the room. It refuses a module of known size before it reads any of it.
func (r *room) put(id string, size int64, module io.Reader) (int64, error) {
	if err := makeDir(r.folder.dir); err != nil {
		return 0, diskError(err)
	}
	c := &claim{room: r, id: id, module: module}
	defer c.release()
	if err := c.grow(max(size, 0)); err != nil {
		return 0, err
	}
	size, err := r.folder.Put(id, c)
	return size, diskError(err)
}

// diskError explains the failures of a disk that an operator can mend.
func diskError(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return &model.Error{Code: model.CodeDiskFull, Message: "the disk has no room for the module", Err: err}
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EACCES):
		return &model.Error{Code: model.CodeFailedPrecondition, Message: "the node may not write to its folder of modules: set scripts.artifact_dir", Err: err}
	}
	return err
}

// claim is a module that is being written, with the room that it has claimed.
type claim struct {
	room        *room
	id          string
	module      io.Reader
	bytes, read int64
}

// Read implements io.Reader. It claims more room if the module outgrows its claim.
func (c *claim) Read(p []byte) (int, error) {
	n, err := c.module.Read(p)
	if c.read += int64(n); c.read > c.bytes {
		if c.grow(c.read-c.bytes+claimStep) != nil { // the module may end just below the limit
			if err := c.grow(c.read - c.bytes); err != nil {
				return 0, err
			}
		}
	}
	return n, err
}

func (c *claim) grow(more int64) error {
	r := c.room
	r.mu.Lock()
	defer r.mu.Unlock()
	sizes, err := r.folder.Sizes()
	if err != nil {
		return diskError(err)
	}
	delete(sizes, c.id) // a damaged copy is replaced
	used := r.claimed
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
		// What is written already counts twice, which errs on the safe side.
		if r.claimed+more > spare {
			return model.Errorf(model.CodeDiskFull, "the module does not fit: the disk would have less free space than the node needs "+
				"(disk.alarm_percent, disk.alarm_bytes); enlarge the disk, or have an admin run oprc-pm cluster prune-modules")
		}
	}
	r.claimed += more
	c.bytes += more
	return nil
}

func (c *claim) release() {
	c.room.mu.Lock()
	defer c.room.mu.Unlock()
	c.room.claimed -= c.bytes
}
