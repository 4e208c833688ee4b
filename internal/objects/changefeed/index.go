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

// Index is the content of sites.json.
type Index struct {
	Format int                   `json:"format"`
	Sites  map[string]SiteRecord `json:"sites"`
}

// SiteRecord is what the feed has of one site. The epoch is empty until one has begun.
type SiteRecord struct {
	EpochRecord
	// NotCollected says why the last attempt has failed.
	NotCollected string `json:"not_collected,omitempty"`
	// Since is set if the site had no objects before that time. LeftAt is set while it has no unit.
	Since  time.Time `json:"since,omitzero"`
	LeftAt time.Time `json:"left_at,omitzero"`
	// Ended has the earlier epochs, the oldest first.
	Ended []EndedEpoch `json:"ended,omitempty"`
}

// EpochRecord is how far the feed has one epoch.
type EpochRecord struct {
	objects.Position
	// CompleteUntil is a time before which the feed has every write of the epoch.
	CompleteUntil time.Time `json:"complete_until,omitzero"`
}

// EndedEpoch is an epoch that its volume no longer continues.
type EndedEpoch struct {
	EpochRecord
	// GapUntil is when the next epoch began, or until then when the end was noticed. Writes between the two times may
	// be missing. It is zero after a last read.
	GapUntil time.Time `json:"gap_until,omitzero"`
	// Unsaved means that the leader has yet to decide whether the epoch has left a loss.
	Unsaved bool `json:"unsaved,omitempty"`
}

// IsUndecided reports whether the leader has yet to decide if an epoch has left a loss.
func (r SiteRecord) IsUndecided() bool {
	return slices.ContainsFunc(r.Ended, func(e EndedEpoch) bool { return e.Unsaved })
}

// Find returns the record of the present epoch or an earlier one.
func (r SiteRecord) Find(id string) (_ EpochRecord, isKnown bool) {
	if at := slices.IndexFunc(r.Ended, func(e EndedEpoch) bool { return e.Epoch == id }); at >= 0 {
		return r.Ended[at].EpochRecord, true
	}
	return r.EpochRecord, id != "" && r.Epoch == id
}

var errDamagedIndex = model.Errorf(model.CodeConflict, "the file sites.json of the changes is damaged")

// mayNeedTidying also covers the time in which a restore may save the claim that had the epoch.
func (e EndedEpoch) mayNeedTidying() bool { return e.Unsaved || time.Since(e.GapUntil) < 24*time.Hour }

// ReadIndex returns an index without sites if there is none.
func (f Feed) ReadIndex(ctx context.Context) (Index, error) {
	index := Index{Format: feedFormat, Sites: map[string]SiteRecord{}}
	files, err := f.Place.List(ctx)
	if err != nil || !slices.ContainsFunc(files, func(file destination.File) bool { return file.Name == indexName }) {
		return index, err
	}
	var text bytes.Buffer
	if err := f.Place.Read(ctx, indexName, &text); err != nil {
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
