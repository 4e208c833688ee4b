package fsm

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// The power-loss rule. The state file is not synced with every transaction, so after a power loss
// some of its pages may be old and others new. If only the process crashed, the kernel still has
// everything that it wrote. The boot mark distinguishes the two cases. It holds the kernel's boot
// id from when the file was last open, or the word clean after an orderly, synced close. A file
// that is unclean and from another (or an unknown) boot cannot be trusted. It is discarded and
// rebuilt from the last snapshot and the log, which are synced.
const (
	bootMarkFile = "boot"
	cleanMark    = "clean"
	suspectMark  = "suspect"
)

// bootIDPath is where Linux provides its boot id. On other systems the id is unknown, and every
// unclean file is rebuilt.
const bootIDPath = "/proc/sys/kernel/random/boot_id"

type bootMark struct {
	path string
	// previous is the content found at open; "" when there was none.
	previous string
	// boot is the id of the running boot; "" when unknown.
	boot  string
	fault bolt.Fault
}

// Trusted reports whether Open will use the state file in dir rather than rebuild it.
func Trusted(dir string) bool {
	m, err := openBootMark(dir, "")
	return err == nil && m.trusted()
}

func openBootMark(dir, boot string) (bootMark, error) {
	m := bootMark{path: filepath.Join(dir, bootMarkFile), boot: boot}
	if m.boot == "" {
		if id, err := os.ReadFile(bootIDPath); err == nil {
			m.boot = strings.TrimSpace(string(id))
		}
	}
	previous, err := os.ReadFile(m.path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return m, fmt.Errorf("read boot mark: %w", err)
	}
	m.previous = strings.TrimSpace(string(previous))
	return m, nil
}

// trusted reports whether the mark's state file holds everything that was written to it.
func (m bootMark) trusted() bool {
	return m.previous == cleanMark || (m.boot != "" && m.previous == m.boot)
}

// setRunning records that the file is open under this boot.
func (m bootMark) setRunning() error {
	if m.boot == "" {
		return m.write("unknown")
	}
	return m.write(m.boot)
}

// setClean records that the file was synced and closed.
func (m bootMark) setClean() error { return m.write(cleanMark) }

// setSuspect records that the file must not be trusted even under this boot, because a write that
// the disk refused may be gone from the kernel's memory too. If the disk refuses the new mark,
// removing the old one may still work, and a file without a mark is never trusted.
func (m bootMark) setSuspect() error {
	err := m.write(suspectMark)
	if err == nil {
		return nil
	}
	if gone := errors.Join(removeIfThere(m.path), m.fault.SyncDir(filepath.Dir(m.path))); gone != nil {
		return errors.Join(err, gone)
	}
	return nil
}

func (m bootMark) write(content string) error {
	fresh := m.path + ".new"
	_, err := writeFile(fresh, strings.NewReader(content+"\n"), m.fault)
	if err == nil {
		err = m.replaceBy(fresh)
	}
	if err != nil {
		return fmt.Errorf("write boot mark: %w", errors.Join(err, removeIfThere(fresh)))
	}
	return nil
}

func (m bootMark) replaceBy(fresh string) error {
	// gofail: var bootMarkBeforeRename struct{}
	err := m.fault.Before("rename", m.path)
	if err == nil {
		err = os.Rename(fresh, m.path)
	}
	if err != nil {
		return bolt.Refused("rename", m.path, err)
	}
	// gofail: var bootMarkAfterRename struct{}
	return m.fault.SyncDir(filepath.Dir(m.path))
}

// discardUntrusted removes the state file if the power-loss rule does not trust it.
func discardUntrusted(path string, mark bootMark, logger *slog.Logger) error {
	if err := removeIfThere(path + ".restore"); err != nil {
		return fmt.Errorf("remove unfinished restore: %w", bolt.Refused("remove", path+".restore", err))
	}
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if mark.trusted() {
		return nil
	}
	logger.Warn("state file may have lost writes with the power, rebuilding it from snapshot and log", "path", path)
	// gofail: var bootBeforeDiscard struct{}
	if err := os.Remove(path); err != nil {
		return fmt.Errorf("discard state file: %w", bolt.Refused("remove", path, err))
	}
	return nil
}
