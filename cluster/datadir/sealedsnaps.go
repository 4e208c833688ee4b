package datadir

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"strings"

	"github.com/hashicorp/raft"
)

// Besides its content, a snapshot has a metadata file with its index and the members. The library
// checksums only the content, so a corrupted id in the metadata would create a server that never
// existed. This file adds a checksum of the metadata. Snapshots from releases without it are read
// as they are, and those releases ignore it.

const (
	snapshotMeta = "meta.json"
	snapshotSum  = "meta.sum"
)

// sealedSnapshots is a snapshot store with that checksum. It hides snapshots whose checksum
// differs.
type sealedSnapshots struct {
	raft.SnapshotStore
	dir    *Dir
	logger *slog.Logger
}

// Create implements raft.SnapshotStore.
func (s *sealedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	return &sealedSink{sink, s}, nil
}

// List implements raft.SnapshotStore.
func (s *sealedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.SnapshotStore.List()
	if err != nil {
		return nil, err
	}
	whole := make([]*raft.SnapshotMeta, 0, len(all))
	for _, meta := range all {
		if err := s.dir.checkSnapshotSum(SnapsDir + "/" + meta.ID); err != nil {
			s.logger.Error("a snapshot is passed over", "path", s.dir.File(SnapsDir, meta.ID), "err", err)
			continue
		}
		whole = append(whole, meta)
	}
	return whole, nil
}

// Open implements raft.SnapshotStore.
func (s *sealedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := s.dir.checkSnapshotSum(SnapsDir + "/" + id); err != nil {
		return nil, nil, err
	}
	return s.SnapshotStore.Open(id)
}

type sealedSink struct {
	raft.SnapshotSink
	of *sealedSnapshots
}

// Close implements raft.SnapshotSink. The snapshot is complete before its checksum is written, so a
// crash in between leaves a snapshot without a checksum.
func (s *sealedSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	folder := SnapsDir + "/" + s.ID()
	sum, err := s.of.dir.sumSnapshot(folder)
	if err == nil {
		err = s.of.dir.writeFileSync(s.of.dir.File(folder, snapshotSum), []byte(sum+"\n"))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a newer one may have taken its place
		s.of.logger.Warn("a snapshot has no checksum of its members", "path", s.of.dir.File(folder), "err", err)
	}
	return nil
}

func (d *Dir) sumSnapshot(folder string) (string, error) {
	text, err := os.ReadFile(d.File(folder, snapshotMeta))
	if err != nil {
		return "", fmt.Errorf("read snapshot metadata: %w", err)
	}
	return fmt.Sprintf("%08x", crc32.Checksum(text, castagnoli)), nil
}

// checkSnapshotSum returns an error if a snapshot's metadata is corrupted.
func (d *Dir) checkSnapshotSum(folder string) error {
	kept, err := os.ReadFile(d.File(folder, snapshotSum))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the checksum of a snapshot's members: %w", err)
	}
	sum, err := d.sumSnapshot(folder)
	if err == nil && sum != strings.TrimSpace(string(kept)) {
		err = fmt.Errorf("%s: %w", snapshotMeta, errSeal)
	}
	return err
}
