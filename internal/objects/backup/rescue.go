package backup

import (
	"cmp"
	"context"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// BackUpAfterFullVolume backs up a cluster whose data grid kept running after its volume was full, whether or not the
// deployment asks for backups. It makes one attempt, and returns the id of the backup, or "" if the deployment has been
// deleted.
func (s *Scheduler) BackUpAfterFullVolume(ctx context.Context, key, cluster string) (id string, _ error) {
	subject, err := s.deps.Archive.subject(ctx, key)
	if err != nil || subject.Key == "" {
		return "", err
	}
	if err = s.deps.Archive.CheckConfigured(); err == nil {
		runWithPermit(ctx, s.beforeChange, func(turn *objects.Permit) {
			id, err = s.backUpNow(ctx, turn, &subject, model.ObjectBackup{Cluster: cluster, Requested: true, Rescued: true})
		})
	}
	if err != nil && model.CodeOf(err) != model.CodeThrottled {
		s.failed.Inc()
		s.deps.Archive.Logger.Warn("backup of objects after a full volume failed, will retry", "deployment", key, "cluster", cluster, "err", err)
	}
	return id, cmp.Or(err, ctx.Err())
}
