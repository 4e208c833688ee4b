package shardfiles

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

// Some objects can't be written through the data grid's API. A restore stores them in a folder beside their shard (the
// spool), with one file for each batch, until Unspool adds them to the shard's files. These are the name suffixes of
// that folder and its files.
const spoolSuffix, batchSuffix = ".spool", ".jsonl"

// Spool stores a batch of objects in the shard's spool folder, until Unspool adds them to the shard. It implements a
// method of guarded.Source.
func (v *Volume) Spool(of guarded.Shard, batch []model.Object) error {
	if err := v.requireOwn(of); err != nil {
		return err
	}
	spool := filepath.Clean(of.Folder) + spoolSuffix
	if err := os.MkdirAll(spool, 0o700); err != nil {
		return err
	}
	var lines []byte
	for _, o := range batch {
		lines = append(o.AppendJSON(lines), '\n')
	}
	// A repeated batch gets the same name, and so takes no more room.
	return namedfile.Write(filepath.Join(spool, fmt.Sprintf("%x%s", sha256.Sum256(lines), batchSuffix)), 0o600, namedfile.Bytes(lines))
}

// Unspool moves the spooled objects into the files of a shard, while no data grid runs. It may be interrupted and
// repeated. It deletes the spool even after a failure, because the restore then notices that the shard differs from the
// backup, and spools the objects again.
func Unspool(ctx context.Context, folder string) error {
	spool := os.DirFS(folder + spoolSuffix)
	names, err := fs.Glob(spool, "*"+batchSuffix)
	if len(names) > 0 {
		err = fjall.Append(ctx, folder, func(put func(key, value []byte) error) error {
			for _, name := range names {
				if err := putBatch(spool, name, put); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return cmp.Or(err, os.RemoveAll(folder+spoolSuffix))
}

func putBatch(spool fs.FS, name string, put func(key, value []byte) error) error {
	file, err := spool.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	for lines := objects.NewReader(file); err == nil; {
		var o model.Object
		if o, err = lines.Next(); err == nil {
			err = putObject(o, put)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// putObject writes the records of an object. Like the platform, it writes the metadata last.
func putObject(o model.Object, put func(key, value []byte) error) (err error) {
	keyOf := func(kind string) []byte { return []byte(o.ID + "\x00" + kind) }
	for name, value := range o.Entries {
		kind := byteType
		if value.CRDTMap {
			kind = crdtMapType
		}
		err = cmp.Or(err, put(appendCounted(keyOf(entryKind), []byte(name)), append(appendCounted(nil, value.Data), kind...)))
	}
	if o.Triggers != nil {
		err = cmp.Or(err, put(keyOf(triggersKey), gridwire.EncodeTriggers(o.Triggers)))
	}
	metadata := make([]byte, metadataBytes)
	binary.LittleEndian.PutUint64(metadata, 1)
	if o.Hidden {
		metadata[deletedAt] = 1
	}
	return cmp.Or(err, put(keyOf(metadataKey), metadata))
}

func appendCounted(to, counted []byte) []byte {
	return append(binary.AppendUvarint(to, uint64(len(counted))), counted...)
}
