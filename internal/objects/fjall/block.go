package fjall

import (
	"bytes"
	"io"
	"slices"

	"github.com/zeebo/xxh3"
)

// The kinds of blocks.
const dataBlock, indexBlock, metaBlock = 0, 1, 3

const (
	blockHeaderBytes, blockTrailerBytes = 33, 31
	// blockEnd follows the last item of a block.
	blockEnd = 0xff
)

// readBlock returns the content of a block, after both of its checksums have passed.
func readBlock(file io.ReaderAt, at extent, kind, compression uint64) ([]byte, error) {
	data, err := at.read(file)
	if err != nil {
		return nil, err
	}
	header := fields{rest: data}
	magic, itsKind, sum := header.bytes(4), header.number(1), header.checksum()
	_, size, ownSum := header.number(4), header.number(4), header.number(4)
	switch {
	case header.short, uint32(xxh3.Hash128(data[:blockHeaderBytes-4]).Lo) != uint32(ownSum), xxh3.Hash128(header.rest) != sum:
		return nil, damaged("the block at offset %d fails its checksum", at.at)
	case string(magic) != "LSM\x03", itsKind != kind:
		return nil, unknown("the block at offset %d begins with %q", at.at, data[:5])
	}
	return unpack(header.rest, compression, size)
}

// eachItem calls read once for each item of a block; read must consume the item from items. whole is true if the item's
// key is stored in full, without a prefix shared with an earlier key.
func eachItem(block []byte, read func(items *fields, whole bool) error) error {
	if len(block) < blockTrailerBytes {
		return damaged("a block has no trailer")
	}
	items, trailer := fields{rest: block[:len(block)-blockTrailerBytes]}, fields{rest: block[len(block)-blockTrailerBytes:]}
	interval, _, layout, count := trailer.number(1), trailer.bytes(17), trailer.bytes(9), trailer.number(4)
	if interval == 0 || string(layout) != "\x01\x00\x00\x00\x00\x00\x00\x00\x00" {
		return unknown("a block has the layout %x", layout)
	}
	for i := uint64(0); i < count && !items.short; i++ {
		if err := read(&items, i%interval == 0); err != nil {
			return err
		}
	}
	if items.number(1) != blockEnd {
		return unknown("a block does not end after its %d items", count)
	}
	return nil
}

// appendRecords appends the records of a block of data or metadata.
func appendRecords(records []Record, block []byte) ([]Record, error) {
	var wholeKey []byte
	err := eachItem(block, func(items *fields, whole bool) error {
		kind := items.number(1)
		r := Record{Deleted: kind == kindTombstone, Sequence: items.varint()}
		if whole {
			wholeKey = items.bytes(items.varint())
			r.Key = wholeKey
		} else if shared := items.varint(); shared <= uint64(len(wholeKey)) {
			r.Key = slices.Concat(wholeKey[:shared], items.bytes(items.varint()))
		} else {
			return damaged("a key shares more bytes than its predecessor has")
		}
		if kind == kindValue {
			r.Value = items.bytes(items.varint())
		} else if !r.Deleted {
			return unknown("a record of kind %d", kind)
		}
		records = append(records, r)
		return nil
	})
	return records, err
}

// blocksFrom returns the blocks listed in an index block that may contain keys greater than or equal to from.
func blocksFrom(index, from []byte) (blocks []extent, _ error) {
	err := eachItem(index, func(items *fields, whole bool) error {
		if items.number(1) != 0 || !whole {
			return unknown("an index with shortened keys")
		}
		block, _ := extent{items.varint(), items.varint()}, items.varint()
		if lastKey := items.bytes(items.varint()); bytes.Compare(lastKey, from) >= 0 {
			blocks = append(blocks, block)
		}
		return nil
	})
	return blocks, err
}
