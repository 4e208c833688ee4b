package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// ErrInUse means that another process has locked the data directory.
var ErrInUse = errors.New("in use by another process")

// lockInterval is the retry interval for a lock that is held. A blocking wait in the kernel could
// not be canceled.
const lockInterval = 20 * time.Millisecond

// acquire takes the lock. The kernel releases it when the process ends, however
// it ends.
func (d *Dir) acquire() error {
	f, err := os.OpenFile(d.File("LOCK"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("open lock file: %w", bolt.Refused("open", d.File("LOCK"), err))
	}
	if err := d.flock(f, syscall.LOCK_EX); err != nil {
		return err
	}
	d.lock = f
	return nil
}

// flock locks f, or closes it.
func (d *Dir) flock(f *os.File, how int) error {
	err := syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB)
	if err == nil {
		return nil
	}
	_ = f.Close() // nothing was written
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("data directory %s is %w", d.Path, ErrInUse)
	}
	return fmt.Errorf("lock data directory: %w", err)
}

// await is like acquire, but waits for the previous process. A node that is killed or stopped is
// often restarted before the old process has exited. If the new process gave up, each restart would
// be delayed longer.
func (d *Dir) await(ctx context.Context, patience time.Duration, logger *slog.Logger) error {
	err := d.acquire()
	if !errors.Is(err, ErrInUse) || patience <= 0 {
		return err
	}
	begun := time.Now()
	logger.Warn("another process has the data directory; this node starts when that process exits", "dir", d.Path, "patience", patience)
	tick := time.NewTicker(lockInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("wait for the data directory: %w", errors.Join(context.Cause(ctx), err))
		}
		switch err = d.acquire(); {
		case err == nil:
			logger.Info("the data directory is free", "waited", time.Since(begun))
			return nil
		case !errors.Is(err, ErrInUse):
			return err
		case time.Since(begun) >= patience:
			return fmt.Errorf("%w, and still was after %v: stop that process, or give this node a directory of its own", err, patience)
		}
	}
}

// InUse reports whether a process has locked the data directory.
func InUse(dir string) bool {
	d := &Dir{Path: dir}
	err := d.share()
	d.Close()
	return errors.Is(err, ErrInUse)
}

// Used reports whether dir is the data directory of a node.
func Used(dir string) bool {
	_, err := os.Stat((&Dir{Path: dir}).File("node.json"))
	return err == nil
}

// share takes a shared lock for reading. A directory without a lock file has no owner.
func (d *Dir) share() error {
	f, err := os.Open(d.File("LOCK"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open lock file: %w", err)
	}
	if err := d.flock(f, syscall.LOCK_SH); err != nil {
		return err
	}
	d.lock = f
	return nil
}

// Close releases the lock.
func (d *Dir) Close() {
	if d.lock != nil {
		_ = d.lock.Close() // releases the lock even on error
		d.lock = nil
	}
}
