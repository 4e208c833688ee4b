// Package ownersocket implements both ends of the Unix socket in a node's data directory. Anyone
// who can open the socket is the directory's owner, or has equivalent rights. The package holds no
// state except its listener.
package ownersocket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// Name is the socket's file name in a data directory.
const Name = "admin.sock"

// mode lets only the owner open the socket.
const mode = 0o600

// maxPathBytes is the length of the longest socket path that works on every system: macOS allows 103 bytes, Linux 107.
// A longer path is reached through a symbolic link.
const maxPathBytes = 103

// Listen creates the socket in a directory. It replaces a stale socket, but not one that a process
// is listening on.
func Listen(ctx context.Context, dir string) (net.Listener, error) {
	path := filepath.Join(dir, Name)
	if c, err := Dial(ctx, path); err == nil {
		return nil, errors.Join(fmt.Errorf("%s belongs to another process that is running", path), c.Close())
	}
	if err := removeSocket(path); err != nil {
		return nil, err
	}
	short, done, err := shortened(path)
	if err != nil {
		return nil, err
	}
	defer done()
	// Set the mode on the socket's descriptor before it is bound, so that no other user can connect before the Chmod
	// below.
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), mode) })
	}}
	l, err := config.Listen(ctx, "unix", short)
	if err != nil {
		return nil, fmt.Errorf("listen at %s: %w", path, err)
	}
	if u, ok := l.(*net.UnixListener); ok {
		u.SetUnlinkOnClose(false) // it knows only the short path
	}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, l.Close(), os.Remove(path))
	}
	return &listener{Listener: l, path: path}, nil
}

// removeSocket removes a leftover file, if it is a socket.
func removeSocket(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("check for a socket: %w", err)
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("%s is not a socket: move it away", path)
	}
	return os.Remove(path)
}

// Dial opens a connection to a socket by its path.
func Dial(ctx context.Context, path string) (net.Conn, error) {
	short, done, err := shortened(path)
	if err != nil {
		return nil, dialError(path, err)
	}
	defer done()
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", short)
	if err != nil {
		return nil, dialError(path, errors.Unwrap(err))
	}
	return c, nil
}

// dialError returns a dial error that names the path as the caller gave it, not the shortened one. Its type,
// *net.OpError with Op "dial", tells callers that nothing was sent.
func dialError(path string, err error) error {
	return &net.OpError{Op: "dial", Net: "unix", Addr: &net.UnixAddr{Name: path, Net: "unix"}, Err: err}
}

// shortened returns the path, or a shorter one through a link to its directory. done removes the
// link; call it after using the path.
func shortened(path string) (short string, done func(), err error) {
	if len(path) <= maxPathBytes {
		return path, func() {}, nil
	}
	dir, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return "", nil, err
	}
	temp, err := os.MkdirTemp("", "oprc-")
	if err != nil {
		return "", nil, fmt.Errorf("create a link to %s, whose path is too long for a socket: %w", dir, err)
	}
	done = func() { _ = os.RemoveAll(temp) } // the system cleans up that directory anyway
	link := filepath.Join(temp, "d")
	short = filepath.Join(link, filepath.Base(path))
	if len(short) > maxPathBytes {
		err = fmt.Errorf("%s is too long for a socket, and so is %s: set TMPDIR to a shorter directory, or move the data directory", path, short)
	} else {
		err = os.Symlink(dir, link)
	}
	if err != nil {
		done()
		return "", nil, err
	}
	return short, done, nil
}

// listener removes the socket when it is closed.
type listener struct {
	net.Listener
	path string
	once sync.Once
}

// Close implements net.Listener.
func (l *listener) Close() error {
	err := l.Listener.Close()
	l.once.Do(func() { err = errors.Join(err, removeSocket(l.path)) })
	return err
}
