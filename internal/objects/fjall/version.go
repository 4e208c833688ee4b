package fjall

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zeebo/xxh3"
)

// readSections returns the named sections of a table file or a version file. The list of sections is at the end of the
// file.
func readSections(file io.ReaderAt, size int64) (map[string]extent, error) {
	const trailerBytes, trailerStart = 38, "SFA!\x01\x00"
	data, err := extent{uint64(size - trailerBytes), trailerBytes}.read(file)
	if err != nil {
		return nil, err
	}
	trailer := fields{rest: data}
	if start := trailer.bytes(6); string(start) != trailerStart {
		return nil, unknown("the trailer begins with %q", start)
	}
	sum := trailer.checksum()
	if data, err = (extent{trailer.number(8), min(trailer.number(8), uint64(size))}).read(file); err != nil {
		return nil, err
	}
	list, sections := fields{rest: data}, map[string]extent{}
	if xxh3.Hash128(data) != sum || string(list.bytes(4)) != "TOC!" {
		return nil, damaged("the list of sections fails its checksum")
	}
	for count := list.number(4); count > 0 && !list.short; count-- {
		section := extent{list.number(8), list.number(8)}
		sections[string(list.bytes(list.number(2)))] = section
	}
	return sections, nil
}

func keyspaceDir(database string) string {
	return filepath.Join(database, "keyspaces", fmt.Sprint(ownKeyspace))
}

// IsAccessDenied reports whether this process lacks permission to read a database, because it belongs to another user.
// It tests the file named "current", which fjall makes readable only by its owner.
func IsAccessDenied(dir string) bool {
	_, err := os.ReadFile(filepath.Join(keyspaceDir(dir), "current"))
	return errors.Is(err, fs.ErrPermission)
}

// currentTables returns the ids of the tables in the folder of a keyspace.
func currentTables(dir string) ([]uint64, error) {
	data, err := os.ReadFile(filepath.Join(dir, "current"))
	if err != nil {
		return nil, err
	}
	current := fields{rest: data}
	name := fmt.Sprint("v", current.number(8))
	if data, err = os.ReadFile(filepath.Join(dir, name)); err != nil {
		return nil, err
	}
	if current.checksum() != xxh3.Hash128(data) {
		return nil, damaged("the file %s fails its checksum", name)
	}
	file := bytes.NewReader(data)
	sections, err := readSections(file, file.Size())
	if err != nil {
		return nil, err
	}
	for name, want := range map[string]string{"format_version": "\x03", "tree_type": "\x00"} {
		if got, _ := sections[name].read(file); string(got) != want { // an error gives no bytes
			return nil, unknown("%s is %.8q", name, got)
		}
	}
	if data, err = sections["tables"].read(file); err != nil {
		return nil, err
	}
	return tableIDs(data)
}

// tableIDs reads a list of levels, each of which has runs of tables.
func tableIDs(data []byte) (ids []uint64, _ error) {
	const checksumBytes = 17 // it covers the whole table, whose blocks have their own
	list := fields{rest: data}
	for range list.number(1) {
		for range list.number(1) {
			for count := list.number(4); count > 0 && !list.short; count-- {
				ids = append(ids, list.number(8))
				if list.bytes(checksumBytes); list.number(8) != 0 {
					return nil, unknown("an ingested table")
				}
			}
		}
	}
	if list.short || len(list.rest) > 0 {
		return nil, unknown("the list of tables has another length")
	}
	return ids, nil
}
