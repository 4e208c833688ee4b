package client

import (
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

const (
	contentBackup = "application/vnd.oprc.backup"
	// backupStall is how long a server may be silent while it sends a backup.
	backupStall = 2 * time.Minute
	// backupTime is a node's time limit for creating or restoring a backup.
	backupTime = 15 * time.Minute
)

// Backups has the calls for backups, which hold the whole state of the control plane.
type Backups struct{ c *Client }

// SavedBackup describes the content of a backup.
type SavedBackup struct {
	// Index is the Raft log index of the state that was backed up.
	Index uint64
	// Digest covers the whole backup. ContentDigest leaves out the data specific to this control
	// plane, so it is the same after a restore.
	Digest, ContentDigest string
	Bytes                 int64
}

// Save writes a backup of the whole state. The output is a valid backup only if Save returns no
// error.
func (s Backups) Save(ctx context.Context, to io.Writer, opts ...Option) (SavedBackup, error) {
	k := read(nil, "cluster", "snapshot")
	if err := k.with(opts); err != nil {
		return SavedBackup{}, err
	}
	response, err := s.c.core.Stream(ctx, k.Request, backupStall)
	if err != nil {
		return SavedBackup{}, publicError(ctx, err)
	}
	defer func() { _ = response.Body.Close() }() // only read
	meta := core.MetaOf(response.Header)
	k.answered(meta)
	saved := SavedBackup{Index: meta.Index, Digest: response.Header.Get("X-Oprc-Digest"), ContentDigest: response.Header.Get("X-Oprc-Content-Digest")}
	if saved.Bytes, err = io.Copy(to, response.Body); err != nil {
		return saved, fmt.Errorf("the backup was interrupted: %w", err)
	}
	return saved, nil
}

// RestoredBackup describes what was restored.
type RestoredBackup struct {
	// Index is the log index after the restore.
	Index uint64 `json:"index"`
	// FromCluster and FromIndex identify the state that was backed up.
	FromCluster   string `json:"from_cluster"`
	FromIndex     uint64 `json:"from_index"`
	ContentDigest string `json:"content_digest"`
	// Documents counts the documents of each kind.
	Documents map[string]uint64 `json:"documents"`
}

// Restore atomically replaces the whole state with a backup. If documents already exist, it
// requires [Force], and those documents are lost.
func (s Backups) Restore(ctx context.Context, backup io.ReadSeeker, opts ...Option) (RestoredBackup, error) {
	k := write(http.MethodPost, useForce, nil, "cluster", "snapshot")
	if err := k.with(opts); err != nil {
		return RestoredBackup{}, err
	}
	size, err := backup.Seek(0, io.SeekEnd)
	if err != nil {
		return RestoredBackup{}, fmt.Errorf("read the backup: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, backupTime)
	defer cancel()
	response, err := s.c.core.Upload(ctx, k.Request, contentBackup, size, func() (io.ReadCloser, error) {
		_, err := backup.Seek(0, io.SeekStart)
		return io.NopCloser(backup), err
	})
	if err != nil {
		return RestoredBackup{}, publicError(ctx, err)
	}
	k.answered(core.MetaOf(response.Header))
	var restored RestoredBackup
	return restored, response.Decode(&restored)
}

// List returns the backups at the destinations that are configured for scheduled backups, newest first.
func (s Backups) List(ctx context.Context) iter.Seq2[model.StoredBackup, error] {
	return listUnpaged[model.StoredBackup](ctx, s.c, read(nil, "cluster", "snapshots"), nil)
}

// Run creates a backup now at each destination that is configured for scheduled backups.
func (s Backups) Run(ctx context.Context) ([]model.StoredBackup, error) {
	k := write(http.MethodPost, 0, nil, "cluster", "snapshots", "run")
	k.NoRetry, k.ExtraTimeout = true, backupTime
	return get[[]model.StoredBackup](ctx, s.c, k, nil)
}
