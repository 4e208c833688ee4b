package fleet

import (
	"bytes"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/objectbackups"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// planRestores returns model.JoinTicket.Restores.
func planRestores(rq web.Request, cluster string, asked model.JoinRequest) (*[]model.JoinRestore, error) {
	if !asked.Restore {
		return nil, nil //nolint:nilnil // the answer then lacks the member
	}
	if !asked.Replace {
		return nil, web.InvalidField("restore", "needs replace, because it is for a new machine")
	}
	if rq.Node.KnowFields != nil {
		if err := rq.Node.KnowFields("0.14"); err != nil {
			return nil, err
		}
	}
	var subjects []objectbackups.Subject
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		subjects, err = onVolumesIn(r, cluster)
		return err
	}); err != nil {
		return nil, err
	}
	restores := make([]model.JoinRestore, len(subjects))
	for i := range subjects {
		until, err := savedUntil(rq, &subjects[i], cluster)
		if err != nil {
			return nil, err
		}
		restores[i] = model.JoinRestore{Deployment: subjects[i].Key, Until: until}
	}
	return &restores, nil
}

// onVolumesIn returns the deployments that have served from a volume in a cluster, each with its owner and one unit.
func onVolumesIn(r storage.Reader, cluster string) (subjects []objectbackups.Subject, _ error) {
	err := storage.UnitsOnCluster(r, cluster, func(key, id string) (bool, error) {
		record, err := r.Get(storage.UnitKey(key, cluster, id))
		if err != nil {
			return false, err
		}
		unit, err := model.ParseUnit(bytes.Clone(record))
		if err != nil || !unit.UsesClaim() || slices.ContainsFunc(subjects, func(s objectbackups.Subject) bool { return s.Key == key }) {
			return true, err
		}
		s := objectbackups.Subject{Units: []model.UnitStatus{unit}}
		if s.Deployment, err = web.ExistingDeployment(r, key); err == nil {
			s.Owner, err = objectbackups.OwnerOf(r, s.Project)
		}
		subjects = append(subjects, s)
		return true, err
	})
	return subjects, err
}

// savedUntil returns model.JoinRestore.Until. Without the field backup, or without a guard, the leader decides no loss.
func savedUntil(rq web.Request, s *objectbackups.Subject, cluster string) (time.Time, error) {
	if s.Backup == nil || s.Units[0].VolumeID == "" {
		return time.Time{}, nil
	}
	all, err := rq.Node.ObjectBackups.List(rq.Node.Closing, s.Key, cluster)
	all = slices.DeleteFunc(all, func(b objectbackups.Backup) bool {
		return b.Owner != s.Owner || b.Cluster != cluster || b.Replaced || b.Damaged
	})
	if len(all) == 0 {
		return time.Time{}, err
	}
	_ = rq.Node.ObjectBackups.NoteChanges(rq.Node.Closing, s.Owner, all) // the time of the backup is a lower bound
	if all[0].ChangesUntil.IsZero() {
		return all[0].CreatedAt, nil
	}
	return all[0].ChangesUntil, nil
}

// wishedKeys returns storage.Site.NextRestore.
func wishedKeys(ticket model.JoinTicket) (keys []string) {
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
