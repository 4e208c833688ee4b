package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// This file restores the objects of many clusters, or of several deployments. The objects of deployments may refer to
// each other, so a cluster begins its restores only if all of them pass their checks.

// restoresAtOnce is how many clusters are asked or followed at a time. The leader carries out four restores at a time.
const restoresAtOnce = 6

// restoreSet holds the restores of each cluster, one for each deployment there.
type restoreSet struct {
	byCluster[[]model.ObjectRestore]
}

// all returns the restores by the names of their clusters. It is never nil, because it is printed as a list.
func (s *restoreSet) all() []model.ObjectRestore {
	return append([]model.ObjectRestore{}, slices.Concat(s.sorted()...)...)
}

// checkSeveral refuses what has no meaning for several deployments.
func (o objectRestore) checkSeveral(choice *many.Choice) error {
	switch {
	case len(slices.Compact(slices.Sorted(slices.Values(o.keys)))) < len(o.keys):
		return cli.Usagef("name each deployment only once")
	case refuseBackupID(o.backup) != nil:
		return cli.Usagef("an ID names the backup of one deployment; for several, use --from-backup latest, or a name such as before-7")
	case choice.Cluster == "" && !choice.IsMany():
		return cli.Usagef("for several deployments, name the clusters with --cluster, with -l SELECTOR, or with --all-clusters")
	}
	return nil
}

func (o objectRestore) isSeveral() bool { return len(o.keys) > 1 }

// label returns what precedes a text about one deployment. It is empty if the command has no other.
func (o objectRestore) label(key string) string {
	if !o.isSeveral() {
		return ""
	}
	return "deployment/" + key + ": "
}

// blame adds the label to an error, which may be nil.
func (o objectRestore) blame(key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s%w", o.label(key), err)
}

// restoreMany requests all restores before it follows any, so that they go on if the user leaves.
func (p commands) restoreMany(ctx context.Context, c *client.Client, o objectRestore, choice *many.Choice) error {
	if err := refuseBackupID(o.backup); err != nil {
		return err
	}
	g, err := choice.Of(ctx, p.Env, c, o.keys...)
	if err != nil {
		return err
	}
	var restores restoreSet
	if o.backup != "" {
		err = p.requestRestores(ctx, c, o, g, &restores)
	} else {
		err = p.findRestores(ctx, c, o, g, &restores)
	}
	if err != nil {
		return err
	}
	g.Each(ctx, restoresAtOnce, func(env *cli.Env, cluster string) error {
		return commands{env}.awaitRestores(ctx, c, o, restores.get(cluster))
	})
	if ctx.Err() != nil { // the group's result would call them failed
		if begun := slices.Sorted(maps.Keys(restores.results)); len(begun) > 0 {
			p.Errorf("Only these restores were requested, and they go on. To follow them again: %s\n", restoreCommand(strings.Join(begun, ","), o.keys...))
		}
		return ctx.Err()
	}
	return errors.Join(p.PrintReport(o.output, restores.all(), func() {}), g.Result(ctx))
}

// awaitRestores follows the restores of one cluster, and leaves their last states in the slice.
func (p commands) awaitRestores(ctx context.Context, c *client.Client, o objectRestore, restores []model.ObjectRestore) (failures error) {
	for i := range restores {
		r, err := p.awaitRestore(ctx, c, restores[i], o)
		if restores[i] = r; err == nil {
			p.PrintText(o.output, func() { p.printRestored(r) })
			err = openLosses(ctx, c, r)
		}
		failures = errors.Join(failures, o.blame(r.Deployment, err))
	}
	return failures
}

// requestRestores checks all restores, shows what they would do, asks once, and requests them.
func (p commands) requestRestores(ctx context.Context, c *client.Client, o objectRestore, g *many.Group, restores *restoreSet) error {
	if o.backup == model.LostBackup {
		keepOfflineLosses(ctx, c, g)
	}
	var previews restoreSet
	g.Each(ctx, restoresAtOnce, func(env *cli.Env, cluster string) error {
		checked, err := commands{env}.checkRestores(ctx, c, o, cluster, g.KeysIn(cluster))
		checked = slices.DeleteFunc(checked, func(r model.ObjectRestore) bool { return r.ID == "" && r.Step.HasEnded() })
		if err == nil && len(checked) == 0 { // it has no loss
			return many.ErrNotDue
		}
		if err == nil {
			previews.set(cluster, checked)
		}
		return err
	})
	if len(g.Clusters) == 0 || ctx.Err() != nil {
		return ctx.Err() // otherwise the group's result says why
	}
	if o.backup == model.LostBackup {
		p.previewRecoveries(g, previews.all())
	} else {
		p.previewRestores(o, g, previews.all())
	}
	if !o.yes {
		if err := p.Confirm("nothing was restored"); err != nil {
			return err
		}
	}
	g.Each(ctx, restoresAtOnce, func(_ *cli.Env, cluster string) error {
		begun, err := beginRestores(ctx, c, o, previews.get(cluster))
		if len(begun) > 0 {
			restores.set(cluster, begun)
		}
		return err
	})
	return nil
}

// checkRestores returns the previews of the restores in one cluster, or the reasons of all that are refused.
func (p commands) checkRestores(ctx context.Context, c *client.Client, o objectRestore, cluster string, keys []string) (previews []model.ObjectRestore, refusals error) {
	for _, key := range keys {
		r, warnings, err := c.RestoreObjects(ctx, key, cluster, o.backup, true)
		for _, text := range warnings {
			p.Warn(cluster, o.label(key)+text)
		}
		previews, refusals = append(previews, r), errors.Join(refusals, o.blame(key, err))
	}
	if refusals != nil && o.isSeveral() {
		return nil, fmt.Errorf("%w\nso this command restores no deployment in %s", refusals, cluster)
	}
	return previews, refusals
}

// beginRestores requests the restores that were shown for one cluster. It stops at the first that is refused.
func beginRestores(ctx context.Context, c *client.Client, o objectRestore, previews []model.ObjectRestore) (begun []model.ObjectRestore, err error) {
	var keys []string
	for _, shown := range previews {
		r := shown
		if r.ID == "" { // otherwise it runs already
			r, err = requestShown(ctx, c, shown)
		}
		if err != nil && len(begun) > 0 {
			err = fmt.Errorf("%w\nthe restore of %s has begun there; to follow it: %s", err, model.NameList(keys), restoreCommand(shown.Cluster, keys...))
		}
		if err != nil {
			return begun, o.blame(shown.Deployment, err)
		}
		begun, keys = append(begun, r), append(keys, r.Deployment)
	}
	return begun, nil
}

func (p commands) previewRestores(o objectRestore, g *many.Group, previews []model.ObjectRestore) {
	t := cli.Table{Header: []string{"CLUSTER", "BACKUP", "KIND", "AGE", "OBJECTS", "NOTE"}}
	if o.isSeveral() {
		t.Header = slices.Insert(t.Header, 1, "DEPLOYMENT")
	}
	for _, r := range previews {
		b := r.Backup
		row := []string{cli.Cell(r.Cluster), cli.Cell(b.ID), sitetext.BackupKind(b), cli.Age(p.Now(), &b.CreatedAt), strconv.Itoa(b.Objects), cli.Cell(p.restoreNote(r))}
		if o.isSeveral() {
			row = slices.Insert(row, 1, cli.Cell(r.Deployment))
		}
		t.Rows = append(t.Rows, row)
	}
	p.Errorf("This replaces all objects of %s in %s:\n", g.Deployments(), model.Counted(len(g.Clusters), "cluster"))
	t.Write(p.Err)
	p.Errorf("Calls fail for some seconds in each. The present objects go into a backup.\n")
	if len(g.Offline) > 0 {
		p.Errorf("These are offline, and are not restored: %s\n", cli.Cell(model.NameList(g.Offline)))
	}
}

// restoreNote returns what is unusual about a restore, for its row in the preview.
func (p commands) restoreNote(r model.ObjectRestore) (note string) {
	switch {
	case r.ID != "":
		note = "it is being restored already"
	case r.Replaces == "":
		note = "the present claim is gone, so its objects can't be saved"
	case r.Deletes != nil:
		note = "deletes claim " + r.Claim + ", which an earlier restore replaced"
	}
	if last := r.Previous; last.Backup == r.Backup.ID {
		note = "has this backup already, restored " + cli.Age(p.Now(), &last.At) + " ago; " + note
	} else if last.Backup != "" { // a repeated latest names the backup that followed the restore
		note = "last restored " + cli.Age(p.Now(), &last.At) + " ago; " + note
	}
	return strings.TrimSuffix(note, "; ")
}

// findRestores finds the restores to follow, or cancels them. Unless the user has named the clusters, it leaves out
// those that have none.
func (p commands) findRestores(ctx context.Context, c *client.Client, o objectRestore, g *many.Group, restores *restoreSet) error {
	last, err := lastRestores(ctx, c, o)
	if err != nil {
		return err
	}
	if g.IncludeOffline(); o.cluster == "" {
		chosen := len(g.Clusters)
		g.Clusters = slices.DeleteFunc(g.Clusters, func(cluster string) bool {
			return !slices.ContainsFunc(last[cluster], func(r model.ObjectRestore) bool { return !o.cancel || !r.Step.HasEnded() })
		})
		if len(g.Clusters) == 0 {
			return model.Errorf(model.CodeNotFound, "none of these clusters has a restore to follow or to cancel; to begin one, name a backup with --from-backup")
		}
		p.Errorf("%d of %s have such a restore.\n", len(g.Clusters), model.Counted(chosen, "cluster"))
	}
	g.Each(ctx, restoresAtOnce, func(_ *cli.Env, cluster string) (err error) {
		found := last[cluster]
		switch {
		case len(found) == 0:
			return errors.New("it has no restore")
		case o.cancel:
			found, err = cancelRestores(ctx, c, o, found)
		}
		if len(found) > 0 {
			restores.set(cluster, found)
		}
		return err
	})
	return nil
}

// lastRestores returns the last restore of each deployment, by cluster.
func lastRestores(ctx context.Context, c *client.Client, o objectRestore) (map[string][]model.ObjectRestore, error) {
	last := map[string][]model.ObjectRestore{}
	for _, key := range o.keys {
		all, err := c.ObjectRestores(ctx, key, "")
		if err != nil {
			return nil, fmt.Errorf("list the restores of deployment/%s: %w", key, err)
		}
		for _, r := range all {
			last[r.Cluster] = append(last[r.Cluster], r)
		}
	}
	return last, nil
}

// cancelRestores cancels as many restores of one cluster as it can, and returns those.
func cancelRestores(ctx context.Context, c *client.Client, o objectRestore, restores []model.ObjectRestore) (canceled []model.ObjectRestore, failures error) {
	var keys []string
	for _, last := range restores {
		r, err := c.CancelObjectRestore(ctx, last.Deployment, last.Cluster)
		if err == nil {
			canceled, keys = append(canceled, r), append(keys, r.Deployment)
		}
		failures = errors.Join(failures, o.blame(last.Deployment, err))
	}
	if failures != nil && len(canceled) > 0 {
		failures = fmt.Errorf("%w\nonly the restore of %s is canceled", failures, model.NameList(keys))
	}
	return canceled, failures
}
