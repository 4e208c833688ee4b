package fjall

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/pierrec/lz4/v4"
	"github.com/zeebo/xxh3"
)

// maxPiece limits a block, a batch and a value, so that a wrong length can't take all memory.
const maxPiece = 128 << 20

// The kinds of records, and of compression.
const (
	kindValue, kindTombstone = 0, 1
	plain, packedLZ4         = 0, 1
)

// fields consumes little-endian fields from the front of a byte slice. A read past the end returns zeros, and sets
// short.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) bytes(n uint64) []byte {
	if n > uint64(len(f.rest)) {
		f.rest, f.short = nil, true
		return nil
	}
	taken := f.rest[:n:n]
	f.rest = f.rest[n:]
	return taken
}

// number consumes an unsigned little-endian integer of size bytes.
func (f *fields) number(size uint64) (n uint64) {
	for i, b := range f.bytes(size) {
		n |= uint64(b) << (8 * i)
	}
	return n
}

func (f *fields) varint() uint64 {
	n, size := binary.Uvarint(f.rest)
	if size <= 0 {
		f.rest, f.short = nil, true
		return 0
	}
	f.rest = f.rest[size:]
	return n
}

func (f *fields) checksum() xxh3.Uint128 { return xxh3.Uint128{Lo: f.number(8), Hi: f.number(8)} }

// extent is a part of a file.
type extent struct{ at, size uint64 }

func (e extent) read(file io.ReaderAt) ([]byte, error) {
	if e.size > maxPiece || int64(e.at) < 0 {
		return nil, damaged("%d bytes at offset %d are out of range", e.size, e.at)
	}
	data := make([]byte, e.size)
	n, err := file.ReadAt(data, int64(e.at))
	switch {
	case n == len(data):
		return data, nil
	case errors.Is(err, io.EOF):
		return nil, damaged("the file ends before offset %d", e.at+e.size)
	}
	return nil, err
}

// unpack decompresses stored with the given compression. size is the expected uncompressed length.
func unpack(stored []byte, compression, size uint64) ([]byte, error) {
	const bestRatio = 255 // of LZ4
	switch {
	case compression == plain:
		return stored, nil
	case compression != packedLZ4:
		return nil, unknown("compression %d", compression)
	case size > min(maxPiece, bestRatio*uint64(len(stored))):
		return nil, unknown("%d bytes that unpack to %d", len(stored), size)
	}
	data := make([]byte, size)
	if n, err := lz4.UncompressBlock(stored, data); err != nil || n != len(data) {
		return nil, damaged("compressed bytes do not unpack")
	}
	return data, nil
}
