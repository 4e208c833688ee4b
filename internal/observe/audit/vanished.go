package audit

import (
	"os"
)

// replaceVanished recreates the audit file and the folder's lock file if a person or a log rotation has deleted, moved
// or emptied them. Otherwise records would go into a file that nobody can open. The new file continues the chain of
// line hashes, so Check reports the lines that are gone.
func (l *Log) replaceVanished() error {
	if !inPlace(l.lock, 0) {
		if err := os.MkdirAll(l.cfg.Dir, 0o700); err != nil {
			return err
		}
		held, err := lock(l.cfg.Dir)
		if err != nil {
			return err
		}
		_ = l.lock.Close() // nothing was written
		l.lock, l.w.reserved = held, false
	}
	if l.w.file != nil && !inPlace(l.w.file, l.w.size) {
		l.logger.Warn("the audit file was deleted, moved or emptied; records continue in a new one", "file", l.w.file.Name())
		_ = l.w.sync() // in case the file still exists
		_ = l.w.close()
		l.w.file = nil
	}
	return nil
}

// inPlace reports whether an open file still has its name, and at least the given size.
func inPlace(file *os.File, size int64) bool {
	named, err := os.Stat(file.Name())
	if err != nil {
		return !os.IsNotExist(err) // the next write reveals any other error
	}
	open, err := file.Stat()
	return err == nil && os.SameFile(open, named) && named.Size() >= size
}
