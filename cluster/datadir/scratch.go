package datadir

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// errScratch means that there is no place for copies, so nothing is known about the files that
// should have been copied.
var errScratch = errors.New("make directory for copies")

// isDiskFull reports whether a check failed because it could not make copies. A check writes nothing
// else, so every disk-full error is about the copies.
func isDiskFull(err error) bool { return errors.Is(err, errScratch) || bolt.Full(err) }

// systemTemp is the directory for temporary files if TMPDIR is not set.
const systemTemp = "/tmp"

// scratch creates a directory for size bytes of copies, which the check removes afterward. It uses
// TMPDIR if set, and otherwise the data directory, the only place where a container can certainly
// write. If that place has no space, it uses the other one.
func (d *Dir) scratch(size int64) (dir string, remove func(), err error) {
	places := []func() (string, func(), error){d.scratchHere, scratchInSystem}
	if os.TempDir() != systemTemp {
		places[0], places[1] = places[1], places[0]
	}
	var errs []error
	for i, place := range places {
		made, undo, err := place()
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if remove != nil {
			remove() // the first place has no space
		}
		dir, remove = made, undo
		if space, err := SpaceOf(dir); i == len(places)-1 || err != nil || space.Free >= uint64(max(size, 0)) {
			break
		}
	}
	if remove == nil {
		return "", nil, fmt.Errorf("%w: %w", errScratch, errors.Join(errs...))
	}
	return dir, remove, nil
}

const scratchPattern = "oprc-pm-check-"

func scratchInSystem() (string, func(), error) {
	dir, err := os.MkdirTemp("", scratchPattern)
	return dir, func() { _ = os.RemoveAll(dir) }, err // the system's temporary directory
}

// scratchHere creates a directory inside the one that is emptied when the node starts.
func (d *Dir) scratchHere() (string, func(), error) {
	parent := d.File(tempName)
	made := os.Mkdir(parent, 0o700) == nil
	dir, err := os.MkdirTemp(parent, scratchPattern)
	if err != nil {
		return "", nil, err
	}
	// The check may run as a different user than the node, which must be able to empty the
	// directory.
	d.giveToOwner(parent)
	d.giveToOwner(dir)
	return dir, func() {
		_ = os.RemoveAll(dir) // the next start removes any leftovers
		if made {
			_ = os.Remove(parent) // unless another check uses it
		}
	}, nil
}

// giveToOwner changes a file's owner to the owner of the data directory, if this process is allowed
// to.
func (d *Dir) giveToOwner(path string) {
	info, err := os.Stat(d.Path)
	if err != nil {
		return
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok {
		_ = os.Chown(path, int(owner.Uid), int(owner.Gid))
	}
}
