package secretfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxBytes limits the size of a secret file. The largest reasonable file is a bundle of CA certificates.
const maxBytes = 4 << 20

// File provides the current content of a file. It rereads the file when its size, modification time or inode changes,
// so a replaced file is noticed even if its modification time is the same. A File is safe for concurrent use, and holds
// no lock while it reads.
type File struct {
	path  string
	known atomic.Pointer[Content]
}

// Content is a file's content at one point in time. The pointer serves as its version: a changed
// file yields a new *Content, and an unchanged file the same one.
type Content struct {
	path string
	info os.FileInfo
	Data []byte
}

// Text returns the content as a token or a password, without the trailing newline or the byte order
// mark that editors add. The file may be in UTF-16, as some shells write it.
func (c *Content) Text() string { return Text(c.Data) }

// Text is Content.Text for data that has already been read.
func Text(data []byte) string { return strings.TrimSpace(strings.TrimPrefix(decode(data), "\ufeff")) }

// decode converts data to UTF-8 if it is UTF-16 with a byte order mark. It does not re-encode other data, because a
// secret may be any bytes.
func decode(data []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // neither decoder can fail
	return string(text)
}

// New returns a File for a path, without reading it. It returns nil if the path is empty.
func New(path string) *File {
	if path == "" {
		return nil
	}
	return &File{path: path}
}

// Read returns the current content.
func (f *File) Read() (*Content, error) {
	info, err := os.Stat(f.path)
	if err != nil {
		return nil, err
	}
	known := f.known.Load()
	if known != nil && known.info.ModTime().Equal(info.ModTime()) && known.info.Size() == info.Size() && os.SameFile(known.info, info) {
		return known, nil
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("read %s: not a regular file", f.path) // opening a pipe would block until its other end is opened
	}
	fresh, err := readFile(f.path)
	if err != nil {
		return nil, err
	}
	if !f.known.CompareAndSwap(known, fresh) {
		return f.known.Load(), nil // another goroutine was faster; use its content
	}
	return fresh, nil
}

// ReadOptional is like Read, but returns nil if there is no file.
func (f *File) ReadOptional() (*Content, error) {
	if f == nil {
		return nil, nil
	}
	content, err := f.Read()
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return content, err
}

// readFile reads a file. It takes the metadata that detects later changes from the open file, not from the path, so
// that metadata and content belong to the same file.
func readFile(path string) (*Content, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("read %s: not a regular file", path)
	}
	data, err := io.ReadAll(io.LimitReader(file, maxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(data) > maxBytes {
		return nil, fmt.Errorf("read %s: larger than %d bytes", path, maxBytes)
	}
	return &Content{path: path, info: info, Data: data}, nil
}
