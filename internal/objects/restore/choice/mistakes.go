package choice

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
)

// This file refuses to export or restore a backup that does not hold the objects that the caller asked for. The caller
// could not tell from the exported data that it is the wrong data.

// refuseOutage handles a request for the objects as of the time until, when that time falls in an outage: a period in
// which the leader did not collect the site's changes. merged is a backup plus the changes collected up to until. It is
// refused, because nobody knows which writes of the outage came before until.
func (c *Choice) refuseOutage(merged backup.Backup, until time.Time) error {
	cluster, outage := merged.Cluster, merged.Outage
	stamp := func(at time.Time) string { return at.UTC().Format(time.RFC3339) }
	began, ended := stamp(outage.Began), stamp(outage.Ended)
	cause := fmt.Sprintf("%s was not read from %s to %s, so nobody knows which of its writes precede %s", cluster, began, ended, stamp(until))
	ways := fmt.Sprintf(". Use --from-backup %s for none of them, or --from-backup %s for all", began, ended)
	switch isOpen := outage.Ended.IsZero(); {
	case isOpen && (c.request.ToRestore || !c.listing.CollectsChanges()):
		// Allow a restore, because that is how a site that never reconnects gets its objects back. And if the
		// deployment does not collect changes, a time simply selects the last backup before it.
		return nil
	case isOpen:
		cause = fmt.Sprintf("%s was not read after %s, so nobody knows its writes from then until %s", cluster, began, stamp(until))
		ways = fmt.Sprintf(". Wait until the site has caught up, or use --from-backup %s for none of them", began)
	case c.request.ToRestore:
		return model.Errorf(model.CodeConflict, "%s", cause+ways)
	}
	if err := c.request.Allowed.Refuse(model.CodeConflict, model.Mistake{Kind: model.MistakeOutage, Subject: c.listing.Key, Message: cause + ways}); err != nil {
		return err
	}
	c.warn("%s; all of them are missing", cause)
	return nil
}

// refuseOtherSite refuses a request for one site that names the id of another site's backup. Importing that backup
// would mix the objects of the two sites permanently. A deployment that does not run at every site takes its objects
// along when it moves to another cluster, so it gets only a warning.
func (c *Choice) refuseOtherSite(b backup.Backup) error {
	l := c.listing
	if b.Cluster == "" || l.Cluster == "" || b.Cluster == l.Cluster {
		return nil
	}
	text := fmt.Sprintf("backup %s has the objects of cluster %s, not those of %s", b.ID, b.Cluster, l.Cluster)
	if c.request.Name == b.ID && l.Deployment != nil && l.Deployment.Everywhere() {
		if err := c.request.Allowed.Refuse(model.CodeConflict, model.Mistake{Kind: model.MistakeOtherSites, Subject: c.listing.Key, Message: text}); err != nil {
			return err
		}
	}
	c.warn("%s", text)
	return nil
}
