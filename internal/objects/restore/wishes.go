package restore

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/storage"
)

// A site that is away can't be asked for its claims. So a join with --replace leaves a wish in the site's record, and
// the leader turns that into a mend for each deployment once the new agent is admitted.

// grantWishes stores those mends. The next scan repeats what has failed.
func (r *Restorer) grantWishes(ctx context.Context, term uint64) {
	var wishing []string
	err := r.view(ctx, func(reader storage.Reader) (err error) {
		wishing, err = storage.SitesWithWishes(reader)
		return err
	})
	for i := 0; err == nil && i < len(wishing); i++ {
		err = r.grantWish(ctx, term, wishing[i])
	}
	if err != nil && ctx.Err() == nil {
		r.Archive.Logger.Warn("cannot begin the restores of a replaced site, will retry", "err", err)
	}
}

func (r *Restorer) grantWish(ctx context.Context, term uint64, cluster string) error {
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
			case f.Wish == site.Replaced, f.deployment.Key == "", len(f.units) == 0:
			case f.ID != "" && !f.Step.HasEnded(): // a restore for the former machine
				waiting = append(waiting, key)
			default:
				next, err := records.NewMend(reader, &f.deployment, cluster)
				if err != nil {
					return err
				}
				next.Wish = site.Replaced
				command, err := records.Request(f.ObjectRestore, &next, "")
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
	commands = append(commands, put) // it comes last, because the deliveries wait for the wish or for its record
	for i := 0; err == nil && i < len(commands); i++ {
		err = r.apply(ctx, term, commands[i])
	}
	return err
}
