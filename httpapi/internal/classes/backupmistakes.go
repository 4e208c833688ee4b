package classes

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
)

// This file refuses a backup that does not have the objects which the caller has asked for. Its export would look whole.

// refuseOutage refuses a merge that has an Outage: its site was not read at that time.
func (r *reachableBackups) refuseOutage(rq web.Request, merged backup.Backup, until time.Time) error {
	cluster, outage := merged.Cluster, merged.Outage
	stamp := func(at time.Time) string { return at.UTC().Format(time.RFC3339) }
	began, ended := stamp(outage.Began), stamp(outage.Ended)
	cause := fmt.Sprintf("%s was not read from %s to %s, so nobody knows which of its writes precede %s", cluster, began, ended, stamp(until))
	ways := fmt.Sprintf(". Use --from-backup %s for none of them, or --from-backup %s for all", began, ended)
	switch isOpen := outage.Ended.IsZero(); {
	case isOpen && (r.toRestore || !r.collectsChanges()):
		// A restore is how a site that never returns gets its objects back. Without changes, a time means the backup before it.
		return nil
	case isOpen:
		cause = fmt.Sprintf("%s was not read after %s, so nobody knows its writes from then until %s", cluster, began, stamp(until))
		ways = fmt.Sprintf(". Wait until the site has caught up, or use --from-backup %s for none of them", began)
	case r.toRestore:
		return model.Errorf(model.CodeConflict, "%s", cause+ways)
	}
	if err := r.allowed.Refuse(model.CodeConflict, model.Mistake{Kind: model.MistakeOutage, Subject: r.key, Message: cause + ways}); err != nil {
		return err
	}
	rq.Warn(cause + "; all of them are missing")
	return nil
}

// refuseOtherSite refuses the id of one site's backup in a request for another site. An import would mix their objects
// for good. A class that does not run everywhere takes its objects along to another cluster, so it gets only a warning.
func (r *reachableBackups) refuseOtherSite(rq web.Request, b backup.Backup, id string) error {
	if b.Cluster == "" || r.cluster == "" || b.Cluster == r.cluster {
		return nil
	}
	text := fmt.Sprintf("backup %s has the objects of cluster %s, not those of %s", b.ID, b.Cluster, r.cluster)
	if id == b.ID && r.deployment != nil && r.deployment.Everywhere() {
		if err := r.allowed.Refuse(model.CodeConflict, model.Mistake{Kind: model.MistakeOtherSites, Subject: r.key, Message: text}); err != nil {
			return err
		}
	}
	rq.Warn(text)
	return nil
}
