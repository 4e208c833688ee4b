package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// saveInterval is how often a changed platform is saved. A killed process loses the changes since the last save.
const saveInterval = 100 * time.Millisecond

// KeepPlatform loads the state that was saved in dir, if any, into p, which must have no clusters yet. It then saves p
// there whenever p has changed. stop saves p a last time. Only one process can use dir.
func KeepPlatform(p *Platform, dir string, logger *slog.Logger) (stop func() error, err error) {
	unlock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "platform.json")
	data, err := os.ReadFile(path)
	if err == nil {
		err = p.Load(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("load %s: %w; remove it to start with empty clusters", path, err), unlock())
	}
	save := func() error {
		data, err := p.Save()
		if err != nil {
			return fmt.Errorf("encode the simulated platform: %w", err)
		}
		return replaceFile(path, data)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var saving sync.WaitGroup
	saving.Go(func() { runSaves(ctx, p, save, logger) })
	return func() error {
		cancel()
		saving.Wait()
		return errors.Join(save(), unlock())
	}, nil
}

// runSaves calls save after changes of p, until ctx is done.
func runSaves(ctx context.Context, p *Platform, save func() error, logger *slog.Logger) {
	var saved uint64
	timer := time.NewTimer(saveInterval)
	defer timer.Stop()
	for wait.On(ctx, timer.C) {
		began := time.Now()
		if changes := p.Changes(); changes != saved {
			saved = changes // after a failure, the next change tries again
			if err := save(); err != nil {
				logger.Error("the simulated platform was not saved", "err", err)
			}
		}
		// A large platform is saved less often, so that saving takes at most a fifth of the time.
		timer.Reset(max(saveInterval, 4*time.Since(began)))
	}
}

// lockDir creates a directory and locks it. The kernel releases the lock if the process dies.
func lockDir(path string) (unlock func() error, err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("make state directory: %w", err)
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open state directory: %w", err)
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s is in use by another process: stop that one, or choose another directory", path), dir.Close())
	} else if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), dir.Close())
	}
	return func() error { return errors.Join(syscall.Flock(int(dir.Fd()), syscall.LOCK_UN), dir.Close()) }, nil
}
