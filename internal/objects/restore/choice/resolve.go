package choice

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
)

// Merging says how Choice.Resolve gets a backup with its later changes.
type Merging struct {
	Archive *backup.Archive
	Merger  *backup.Merger
	// IsPreview and Patience are as in backup.MergeRequest and backup.Merger.Merge.
	IsPreview bool
	Patience  time.Duration
	// ListAllClusters adds the backups of the other clusters to the Listing.
	ListAllClusters func() error
}

// Resolve returns the backup that has the chosen objects. It refuses one that is unfit for the request, and adds to the
// Warnings.
func (c *Choice) Resolve(ctx context.Context, how Merging) (b backup.Backup, err error) {
	if b = c.Backup; c.Merge != nil {
		if b, err = c.withChanges(ctx, how); err != nil {
			return b, err
		}
	}
	if !c.request.ToRestore {
		return b, c.refuseOtherSite(b)
	}
	l := c.listing
	if b.Damaged {
		return b, model.Errorf(model.CodeConflict, "backup %s is damaged; choose another one", b.ID)
	}
	if earlier := slices.DeleteFunc(l.Own(), func(other backup.Backup) bool { return !other.Replaced || other.ID == b.ID }); len(earlier) > 0 {
		c.warn("after this restore, %s", earlierReplacedText(earlier))
	}
	return b, nil
}

// withChanges merges the chosen backup with the later writes that the leader has collected from the site.
func (c *Choice) withChanges(ctx context.Context, how Merging) (backup.Backup, error) {
	base, request := how.Archive.BaseOfMerge(ctx, c.Backup, c.among), *c.Merge
	request.IsPreview = how.IsPreview
	merged, err := how.Merger.Merge(ctx, base, request, how.Patience)
	switch isByID := request.Previewed != ""; {
	case isByID && model.CodeOf(err) == model.CodeNotFound:
		return c.ofAnotherCluster(request.Previewed, how)
	case errors.Is(err, backup.ErrNoFeed):
		if c.listing.CollectsChanges() {
			c.warn("backup %s comes without later changes, because %v", base.ID, err)
		}
		return base, nil
	case !isByID && err == nil && merged.Outage != nil:
		return merged, c.refuseOutage(merged, request.Until)
	}
	return merged, err
}

// ofAnotherCluster looks for an id that is neither listed for the cluster, nor that of a preview.
func (c *Choice) ofAnotherCluster(id string, how Merging) (backup.Backup, error) {
	if err := how.ListAllClusters(); err != nil {
		return backup.Backup{}, err
	}
	b, isListed := c.listing.Find(id)
	switch {
	case isListed:
		return b, nil
	case c.listing.Err != nil:
		return b, c.listing.Err
	}
	return b, c.listing.missing(id)
}
