package fjall

import (
	"bytes"
	"fmt"
	"os"
)

// table is an open file of sorted records. It never changes.
type table struct {
	file *os.File
	// index locates the table's top-level index block. That block points to the data blocks or, if isPartitioned, to
	// further index blocks.
	index                             extent
	isPartitioned                     bool
	dataCompression, indexCompression uint64
	lastKey                           []byte
	highest                           uint64
}

func readTable(file *os.File) (*table, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	sections, err := readSections(file, info.Size())
	if err != nil {
		return nil, err
	}
	block, err := readBlock(file, sections["meta"], metaBlock, plain)
	if err != nil {
		return nil, err
	}
	records, err := appendRecords(nil, block)
	if err != nil {
		return nil, err
	}
	meta, isWhole := map[string][]byte{}, true
	for _, r := range records {
		meta[string(r.Key)] = r.Value
	}
	number := func(name string, size int) uint64 {
		isWhole = isWhole && len(meta[name]) == size
		return (&fields{rest: meta[name]}).number(uint64(size))
	}
	t := &table{
		file: file, index: sections["tli"], isPartitioned: sections["index"].size > 0, lastKey: meta["key#max"],
		dataCompression: number("compression#data", 1), indexCompression: number("compression#index", 1), highest: number("seqno#max", 8),
	}
	if version := number("table_version", 1); version != 3 || !isWhole || t.lastKey == nil {
		return nil, unknown("a table of version %d has other metadata", version)
	}
	return t, nil
}

// from returns a source of the table's records whose keys are greater than or equal to key.
func (t *table) from(key []byte) source {
	c := &tableCursor{table: t, first: key, pending: make([][]extent, 2, 3)}
	if t.isPartitioned {
		c.pending = c.pending[:3]
	}
	if bytes.Compare(t.lastKey, key) >= 0 {
		c.pending[len(c.pending)-1] = []extent{t.index}
	}
	return c
}

// tableCursor is a source that holds one block at a time.
type tableCursor struct {
	*table
	first []byte
	// pending holds the unread blocks at each level of the table's index tree: the data blocks first, and the top-level
	// index last.
	pending [][]extent
	records []Record
	taken   int
}

func (c *tableCursor) next() (Record, bool, error) {
	for {
		for c.taken < len(c.records) {
			if c.taken++; bytes.Compare(c.records[c.taken-1].Key, c.first) >= 0 {
				return c.records[c.taken-1], true, nil
			}
		}
		height := 0
		for len(c.pending[height]) == 0 {
			if height++; height == len(c.pending) {
				return Record{}, false, nil
			}
		}
		if err := c.descend(height); err != nil {
			return Record{}, false, fmt.Errorf("%s: %w", c.file.Name(), err)
		}
	}
}

// descend reads the first pending block at the given level of the index tree, and loads its children or its records.
func (c *tableCursor) descend(height int) error {
	at := c.pending[height][0]
	c.pending[height] = c.pending[height][1:]
	if height > 0 {
		index, err := readBlock(c.file, at, indexBlock, c.indexCompression)
		if err == nil {
			c.pending[height-1], err = blocksFrom(index, c.first)
		}
		return err
	}
	block, err := readBlock(c.file, at, dataBlock, c.dataCompression)
	if c.taken = 0; err == nil {
		c.records, err = appendRecords(c.records[:0], block)
	}
	return err
}

func (c *tableCursor) value() ([]byte, error) { return c.records[c.taken-1].Value, nil }
