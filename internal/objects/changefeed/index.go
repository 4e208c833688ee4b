package changefeed

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// Index is the content of sites.json, which records how far each site's changed objects are stored in the feed (the
// folder with a deployment's collected changes).
type Index struct {
	Format int                   `json:"format"`
	Sites  map[string]SiteRecord `json:"sites"`
}

// SiteRecord records how far the feed has one site's changes. Its Epoch is empty while no epoch (one unbroken write
// history of the site's volume) is in progress.
type SiteRecord struct {
	EpochRecord
	// LastError says why the last attempt to collect the site's changes failed. It is empty after a success.
	LastError string `json:"not_collected,omitempty"`
	// Since, if set, is a time before which the site had no objects. LeftAt is when the deployment's unit left the
	// site, and is zero while the site has a unit.
	Since  time.Time `json:"since,omitzero"`
	LeftAt time.Time `json:"left_at,omitzero"`
	// EndedEpochs has the earlier epochs, the oldest first.
	EndedEpochs []EndedEpoch `json:"ended,omitempty"`
}

// EpochRecord records up to which position and time the feed has the changes of one epoch.
type EpochRecord struct {
	objects.Position
	// CompleteUntil is a time before which the feed has every write of the epoch.
	CompleteUntil time.Time `json:"complete_until,omitzero"`
	// LeaderAheadSeconds is how far CompleteUntil was set back, because the leader's clock was fast; see LeaderAhead.
	LeaderAheadSeconds int64 `json:"leader_ahead_seconds,omitempty"`
}

// EndedEpoch is the record of an epoch that has ended, because the site's volume was replaced or rolled back.
type EndedEpoch struct {
	EpochRecord
	// GapUntil ends the period, starting at CompleteUntil, from which writes may be missing. It is when the next epoch
	// began or, until one begins, when the end was noticed. It is zero once a final backup has supplied the epoch's
	// last writes.
	GapUntil time.Time `json:"gap_until,omitzero"`
	// NeedsLossCheck means that the leader has not yet checked whether data was lost when the epoch ended.
	NeedsLossCheck bool `json:"unsaved,omitempty"`
}

// HasPendingLossCheck reports whether the leader still has to check one of the site's ended epochs for lost data.
func (r SiteRecord) HasPendingLossCheck() bool {
	return slices.ContainsFunc(r.EndedEpochs, func(e EndedEpoch) bool { return e.NeedsLossCheck })
}

// Find returns the record of the epoch with the given id, which may be the current epoch or an ended one.
func (r SiteRecord) Find(id string) (_ EpochRecord, isKnown bool) {
	if at := slices.IndexFunc(r.EndedEpochs, func(e EndedEpoch) bool { return e.Epoch == id }); at >= 0 {
		return r.EndedEpochs[at].EpochRecord, true
	}
	return r.EpochRecord, id != "" && r.Epoch == id
}

var errDamagedIndex = model.Errorf(model.CodeConflict, "the file sites.json of the changes is damaged")

// mayNeedFinalizing reports whether Backups.FinalizeEpochs may have work to do for this epoch. That includes the day
// after the epoch ended, in which a restore may still back up the epoch's volume.
func (e EndedEpoch) mayNeedFinalizing() bool {
	return e.NeedsLossCheck || time.Since(e.GapUntil) < 24*time.Hour
}

// ReadIndex reads sites.json. It returns an index without sites if the file does not exist.
func (f Feed) ReadIndex(ctx context.Context) (Index, error) {
	index := Index{Format: feedFormat, Sites: map[string]SiteRecord{}}
	files, err := f.Storage.List(ctx)
	if err != nil || !slices.ContainsFunc(files, func(file destination.File) bool { return file.Name == indexName }) {
		return index, err
	}
	var text bytes.Buffer
	if err := f.Storage.Read(ctx, indexName, &text); err != nil {
		return index, err
	}
	var stored Index
	switch undecodable := json.Unmarshal(text.Bytes(), &stored); {
	case stored.Format > feedFormat:
		return index, model.Errorf(model.CodeConflict, "the changes have format %d, and this release reads format %d", stored.Format, feedFormat)
	case undecodable != nil, stored.Sites == nil:
		return index, errDamagedIndex
	}
	return stored, nil
}
