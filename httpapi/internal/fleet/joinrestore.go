package fleet

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// joinBody is the JSON body of a model.JoinRequest. It distinguishes an absent "restore" field from false.
type joinBody struct {
	model.JoinRequest
	Restore *bool `json:"restore"`
}

func (b joinBody) request() model.JoinRequest {
	asked := b.JoinRequest
	if b.Restore != nil {
		asked.Restore, asked.StartEmpty = *b.Restore, !*b.Restore
	}
	return asked
}

// planRestores lists the deployments that have a volume at a site whose machine is being replaced, each with the time
// up to which its objects can be restored. It returns nil if the request replaces no machine, or asks to start empty.
func planRestores(rq web.Request, c model.Cluster, asked model.JoinRequest) (*[]model.JoinRestore, error) {
	cluster := c.Name
	if asked.Restore && !asked.Replace {
		return nil, web.InvalidField("restore", "needs replace, because it is for a new machine")
	}
	if !asked.Replace || asked.StartEmpty {
		return nil, nil //nolint:nilnil // the answer then lacks the member
	}
	var subjects []backup.Subject
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		site, err := storage.ReadSite(r, cluster)
		if err != nil {
			return err
		}
		if site.IsRevoked() && !asked.Restore {
			return web.InvalidField("restore", "the agent of %s was revoked, so a thief may have sent false objects: "+
				"add --restore to bring back the saved ones all the same, or --restore=false to start empty", cluster)
		}
		subjects, err = onVolumesIn(r, cluster)
		return err
	}); err != nil {
		return nil, err
	}
	restores, err := savedOfAll(rq, subjects, cluster)
	switch {
	case err != nil:
		return nil, model.Errorf(model.CodeOf(err), "%v; try again, or add --restore=false to start empty", err)
	case c.Draining && slices.ContainsFunc(restores, func(r model.JoinRestore) bool { return !r.Until.IsZero() }):
		return nil, model.Errorf(model.CodeConflict, "cluster %s is being drained, which would cancel the restore of its objects: "+
			"run oprc-pm uncordon %[1]s first, or add --restore=false to start empty", cluster)
	}
	return &restores, nil
}

// listingsAtOnce is how many deployments a join looks up in the destinations at a time.
const listingsAtOnce = 16

// savedOfAll returns savedUntil for each deployment. It gives up before the client does, so that the error blames the
// destination and not the node.
func savedOfAll(rq web.Request, subjects []backup.Subject, cluster string) ([]model.JoinRestore, error) {
	ctx, cancel := context.WithTimeout(rq.Node.Closing, model.MaxJoinListingTime)
	defer cancel()
	archive, restores := rq.Node.ObjectBackups, make([]model.JoinRestore, len(subjects))
	var listings errgroup.Group
	listings.SetLimit(listingsAtOnce)
	for i := range subjects {
		listings.Go(func() (err error) {
			restores[i].Deployment = subjects[i].Key
			restores[i].Until, err = savedUntil(ctx, archive, &subjects[i], cluster)
			return err
		})
	}
	err := listings.Wait()
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = model.Errorf(model.CodeFailedPrecondition, "the destination of the backups has not listed them within %v", model.MaxJoinListingTime)
	}
	return restores, err
}

// onVolumesIn returns the deployments that have kept their objects on a volume in a cluster. Each result also
// identifies the deployment's project, and has one of the deployment's units in that cluster.
func onVolumesIn(r storage.Reader, cluster string) (subjects []backup.Subject, _ error) {
	err := storage.UnitsOnCluster(r, cluster, func(key, id string) (bool, error) {
		record, err := r.Get(storage.UnitKey(key, cluster, id))
		if err != nil {
			return false, err
		}
		unit, err := model.ParseUnit(bytes.Clone(record))
		if err != nil || !unit.UsesClaim() || slices.ContainsFunc(subjects, func(s backup.Subject) bool { return s.Key == key }) {
			return true, err
		}
		s := backup.Subject{Units: []model.UnitStatus{unit}}
		if s.Deployment, err = web.ExistingDeployment(r, key); err == nil {
			s.Owner, err = backup.OwnerOf(r, s.Project)
		}
		subjects = append(subjects, s)
		return true, err
	})
	return subjects, err
}

// savedUntil returns the time up to which a deployment's objects at a site are saved, in backups and in the later
// writes that the leader has collected. It returns the zero time if nothing would be restored. That is also so for a
// deployment without scheduled backups, or without a guard (the data grid's sidecar that identifies its volume),
// because the leader then can't detect that objects were lost.
func savedUntil(ctx context.Context, archive *backup.Archive, s *backup.Subject, cluster string) (time.Time, error) {
	if s.EffectiveBackup() == nil || s.Units[0].VolumeID == "" {
		return time.Time{}, nil
	}
	all, err := archive.List(ctx, s.Key, cluster)
	all = slices.DeleteFunc(all, func(b backup.Backup) bool {
		return b.Owner != s.Owner || b.Cluster != cluster || b.Replaced || b.Damaged
	})
	if len(all) == 0 {
		return time.Time{}, err
	}
	_ = archive.SetChangesUntil(ctx, s.Owner, all) // the time of the backup is a lower bound
	if all[0].ChangesUntil.IsZero() {
		return all[0].CreatedAt, nil
	}
	return all[0].ChangesUntil, nil
}

// keysToRestore returns the keys of those deployments in ticket, the response to a site's join request, that have saved
// objects to restore.
func keysToRestore(ticket model.JoinTicket) (keys []string) {
	if ticket.Restores == nil {
		return nil
	}
	for _, r := range *ticket.Restores {
		if !r.Until.IsZero() {
			keys = append(keys, r.Deployment)
		}
	}
	return keys
}
