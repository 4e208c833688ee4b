package secretfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"unicode/utf16"
)

// maxBytes limits the size of a secret file. The largest sensible one is a bundle of authorities.
const maxBytes = 4 << 20

// File provides the current content of a file. It rereads the file when its size, modification time
// or identity changes, so a replaced file is noticed even within the clock's resolution. It is safe
// for concurrent use, and holds no lock while it reads.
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

// decode decodes UTF-8 or, if there is a byte order mark, UTF-16.
func decode(data []byte) string {
	order, wide := byteOrder(data)
	if !wide || len(data)%2 != 0 {
		return string(data)
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return string(utf16.Decode(units))
}

// byteOrder reads the byte order mark at the start of UTF-16 text.
func byteOrder(data []byte) (binary.ByteOrder, bool) {
	switch {
	case bytes.HasPrefix(data, []byte{0xff, 0xfe}):
		return binary.LittleEndian, true
	case bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		return binary.BigEndian, true
	}
	return nil, false
}

// New returns nil for an empty path.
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

// readFile takes the metadata for later comparisons from the open file, so that content and version
// match.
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
