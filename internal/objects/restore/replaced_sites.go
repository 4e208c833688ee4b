package restore

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/storage"
)

// When a site's machine is replaced, its objects must be recovered from backups. That can't be prepared while the site
// is offline, because a restore needs to see the site's PersistentVolumeClaims. So "clusters join --replace" only lists
// the deployments to recover in the site's record. Once the new machine's agent is admitted, the leader starts a
// recovery for each of those deployments.

// startRequestedRecoveries stores a restore record for each recovery that a replaced site waits for. After a failure,
// the next scan tries again.
func (r *Restorer) startRequestedRecoveries(ctx context.Context, term uint64) {
	var wishing []string
	err := r.view(ctx, func(reader storage.Reader) (err error) {
		wishing, err = storage.SitesWithRecoveryRequests(reader)
		return err
	})
	for i := 0; err == nil && i < len(wishing); i++ {
		err = r.startRecoveriesAt(ctx, term, wishing[i])
	}
	if err != nil && ctx.Err() == nil {
		r.Archive.Logger.Warn("cannot begin the restores of a replaced site, will retry", "err", err)
	}
}

func (r *Restorer) startRecoveriesAt(ctx context.Context, term uint64, cluster string) error {
	var site storage.Site
	var commands []storage.Command
	var waiting []string
	err := r.view(ctx, func(reader storage.Reader) (err error) {
		if site, err = storage.ReadSite(reader, cluster); err != nil {
			return err
		}
		for _, key := range site.Restore {
			f, err := readFacts(reader, key, cluster)
			switch {
			case err != nil:
				return err
			case f.SiteReplaced == site.Replaced, f.deployment.Key == "", len(f.units) == 0:
			case f.ID != "" && !f.Step.HasEnded(): // a restore for the former machine
				waiting = append(waiting, key)
			default:
				next, err := records.NewRecovery(reader, &f.deployment, cluster)
				if err != nil {
					return err
				}
				next.SiteReplaced = site.Replaced
				command, err := records.RequestCommand(f.ObjectRestore, &next, "")
				if err != nil {
					return err
				}
				commands = append(commands, command)
			}
		}
		return nil
	})
	if err != nil || slices.Equal(waiting, site.Restore) {
		return err
	}
	site.Restore = waiting
	put, err := storage.NewPutSite(cluster, site)
	commands = append(commands, put) // it comes last, because the deliveries wait for the request or for its record
	for i := 0; err == nil && i < len(commands); i++ {
		err = r.apply(ctx, term, commands[i])
	}
	return err
}
