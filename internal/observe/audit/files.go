package audit

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	filePrefix, fileSuffix = "audit-", ".jsonl"
	lockName               = "LOCK"
	reserveName            = "reserve"
	// tailBytes is how much of the newest file is read to find where to continue.
	tailBytes = 2 * maxLineBytes
)

// ErrInUse means that another process has locked the folder.
var ErrInUse = errors.New("in use by another process")

// fileName returns the name of the file that begins with the given line. Names sort in line order.
func fileName(first uint64) string { return fmt.Sprintf("%s%020d%s", filePrefix, first, fileSuffix) }

// files returns the names of the files in dir, the oldest first.
func files(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if name := e.Name(); strings.HasPrefix(name, filePrefix) && strings.HasSuffix(name, fileSuffix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// lock locks a folder until the returned file is closed.
func lock(dir string) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(dir, lockName), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
		return file, nil
	}
	_ = file.Close() // nothing was written
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("%s is %w: each node needs a folder of its own", dir, ErrInUse)
	}
	return nil, fmt.Errorf("lock %s: %w", dir, err)
}

// newest finds the last complete line in dir, its file, and the file's size up to that line's end.
// A killed process may have left a partial line after it.
func newest(dir string) (head Head, name string, size int64, err error) {
	names, err := files(dir)
	if err != nil || len(names) == 0 {
		return head, "", 0, err
	}
	for _, name := range slices.Backward(names) {
		head, size, err := lastLine(filepath.Join(dir, name))
		if err != nil || head.Sequence > 0 {
			return head, name, size, err
		}
	}
	return head, "", 0, nil
}

// dropBegun empties the newest file in dir if its first line is incomplete. That happens if the process was killed
// while it wrote that line. New records may then be appended to the file before it.
func dropBegun(dir string) error {
	names, err := files(dir)
	if err != nil || len(names) == 0 {
		return err
	}
	path := filepath.Join(dir, names[len(names)-1])
	if _, end, err := lastLine(path); err != nil || end > 0 {
		return err
	}
	return os.Truncate(path, 0)
}

// lastLine returns the sequence number and hash of a file's last record, and the end offset of its last complete line.
func lastLine(path string) (head Head, end int64, err error) {
	file, err := os.Open(path) //nolint:gosec // in the folder that was configured
	if err != nil {
		return head, 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return head, 0, err
	}
	from := max(size-tailBytes, 0)
	tail := make([]byte, size-from)
	if _, err := file.ReadAt(tail, from); err != nil && !errors.Is(err, io.EOF) {
		return head, 0, err
	}
	whole := tail[:bytes.LastIndexByte(tail, '\n')+1]
	lines := bytes.Split(bytes.TrimSuffix(whole, []byte("\n")), []byte("\n"))
	for _, line := range slices.Backward(lines) {
		// New records are appended after this line even if its hash is wrong. Check will report the altered line.
		if _, found, _ := parseLine(line); found.Sequence > 0 {
			return found, from + int64(len(whole)), nil
		}
	}
	return head, from + int64(len(whole)), nil
}
