package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// This file exports, backs up and restores the objects of many clusters.

const (
	// transfersAtOnce leaves one of the four transfers that a node allows a deployment.
	transfersAtOnce = 3
	// restoresAtOnce is how many restores are requested or followed at a time. The leader carries out four at a time.
	restoresAtOnce = 6
)

// byCluster collects a result from each cluster of a group.
type byCluster[T any] struct {
	mu      sync.Mutex
	results map[string]T
}

func (b *byCluster[T]) set(cluster string, result T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.results == nil {
		b.results = map[string]T{}
	}
	b.results[cluster] = result
}

func (b *byCluster[T]) get(cluster string) T {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.results[cluster]
}

// sorted returns the results by the names of their clusters. The work must have ended.
func (b *byCluster[T]) sorted() []T {
	all := []T{}
	for _, cluster := range slices.Sorted(maps.Keys(b.results)) {
		all = append(all, b.results[cluster])
	}
	return all
}

// refuseBackupID refuses the id of a backup, because that would give one cluster's objects to all of them.
func refuseBackupID(backup string) error {
	if backup == "" || backup == model.LatestBackup || model.BackupBefore(backup) != 0 {
		return nil
	}
	return cli.Usagef("an ID names the backup of one cluster; for many clusters, use --from-backup latest, or a name such as before-7")
}

// exportMany writes one file for each cluster into a directory.
func (p commands) exportMany(ctx context.Context, c *client.Client, asked *objectExport, dir string, choice *many.Choice) error {
	if dir == "-" {
		return cli.Usagef("an export of many clusters writes one file for each: name their directory with -f DIR")
	}
	if err := refuseBackupID(asked.backup); err != nil {
		return err
	}
	g, err := choice.Of(ctx, p.Env, c, asked.key)
	if err != nil {
		return err
	}
	if asked.backup != "" {
		g.IncludeOffline()
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	g.Each(ctx, transfersAtOnce, func(env *cli.Env, cluster string) error {
		file := filepath.Join(dir, filepath.Base(cluster)+".jsonl")
		return commands{env}.exportObjects(ctx, c, &objectExport{key: asked.key, cluster: cluster, backup: asked.backup}, file)
	})
	return g.Result(ctx)
}

func (p commands) backUpMany(ctx context.Context, c *client.Client, key, output string, choice *many.Choice) error {
	g, err := choice.Of(ctx, p.Env, c, key)
	if err != nil {
		return err
	}
	d, err := c.GetDeployment(ctx, key)
	if err != nil {
		return err
	}
	atOnce := transfersAtOnce
	if !d.Everywhere() { // the first backup shows whether the clusters share their objects
		atOnce = 1
	}
	var made byCluster[model.ObjectBackup]
	g.Each(ctx, atOnce, func(env *cli.Env, cluster string) error {
		if made.get("").ID != "" {
			return nil // one backup has the objects of all clusters, and copies of it would push older ones out
		}
		b, report, err := commands{env}.makeBackup(ctx, c, key, cluster)
		if err == nil {
			made.set(b.Cluster, b)
			env.PrintText(output, func() { env.Printf("%s: %s\n", cli.Cell(cluster), report) })
		}
		return err
	})
	return errors.Join(p.PrintReport(output, made.sorted(), func() {}), g.Result(ctx))
}

// restoreMany requests all restores before it follows any, so that they go on if the user leaves.
func (p commands) restoreMany(ctx context.Context, c *client.Client, o objectRestore, choice *many.Choice) error {
	if err := refuseBackupID(o.backup); err != nil {
		return err
	}
	g, err := choice.Of(ctx, p.Env, c, o.key)
	if err != nil {
		return err
	}
	var restores byCluster[model.ObjectRestore]
	if o.backup != "" {
		err = p.requestRestores(ctx, c, o, g, &restores)
	} else {
		err = p.findRestores(ctx, c, o, g, &restores)
	}
	if err != nil {
		return err
	}
	g.Each(ctx, restoresAtOnce, func(env *cli.Env, cluster string) error {
		r, err := commands{env}.awaitRestore(ctx, c, restores.get(cluster), o.cancel)
		if restores.set(cluster, r); err == nil {
			env.PrintText(o.output, func() { commands{env}.printRestored(r) })
		}
		return err
	})
	if ctx.Err() != nil { // the group's result would call them failed
		if begun := slices.Sorted(maps.Keys(restores.results)); len(begun) > 0 {
			p.Errorf("Only these restores were requested, and they go on. To follow them again: oprc-pm objects restore %s --cluster %s\n", shell.Quote(o.key), cli.Cell(strings.Join(begun, ",")))
		}
		return ctx.Err()
	}
	return errors.Join(p.PrintReport(o.output, restores.sorted(), func() {}), g.Result(ctx))
}

// requestRestores shows what the restores would do, asks once, and requests them.
func (p commands) requestRestores(ctx context.Context, c *client.Client, o objectRestore, g *many.Group, restores *byCluster[model.ObjectRestore]) error {
	var previews byCluster[model.ObjectRestore]
	g.Each(ctx, restoresAtOnce, func(env *cli.Env, cluster string) error {
		r, warnings, err := c.RestoreObjects(ctx, o.key, cluster, o.backup, true)
		for _, text := range warnings {
			env.Warn(cluster, text)
		}
		if err == nil {
			previews.set(cluster, r)
		}
		return err
	})
	if len(g.Clusters) == 0 || ctx.Err() != nil {
		return ctx.Err() // otherwise the group's result says why
	}
	p.previewRestores(o.key, previews.sorted(), g.Offline)
	if !o.yes {
		if err := p.Confirm("nothing was restored"); err != nil {
			return err
		}
	}
	g.Each(ctx, restoresAtOnce, func(_ *cli.Env, cluster string) (err error) {
		r := previews.get(cluster)
		if r.ID == "" { // otherwise it runs already
			r, _, err = c.RestoreObjects(ctx, o.key, cluster, r.Backup.ID, false)
		}
		if err == nil {
			restores.set(cluster, r)
		}
		return err
	})
	return nil
}

func (p commands) previewRestores(key string, previews []model.ObjectRestore, offline []string) {
	t := cli.Table{Header: []string{"CLUSTER", "BACKUP", "KIND", "AGE", "OBJECTS", "NOTE"}}
	for _, r := range previews {
		b, note := r.Backup, ""
		switch {
		case r.ID != "":
			note = "it is being restored already"
		case r.Replaces == "":
			note = "the present claim is gone, so its objects can't be saved"
		case r.Deletes != nil:
			note = "deletes claim " + r.Claim + ", which an earlier restore replaced"
		}
		if last := r.Previous; last.Backup == b.ID {
			note = "has this backup already, restored " + cli.Age(p.Now(), &last.At) + " ago; " + note
		} else if last.Backup != "" { // a repeated latest names the backup that followed the restore
			note = "last restored " + cli.Age(p.Now(), &last.At) + " ago; " + note
		}
		t.Rows = append(t.Rows, []string{cli.Cell(r.Cluster), cli.Cell(b.ID), sitetext.BackupKind(b), cli.Age(p.Now(), &b.CreatedAt), strconv.Itoa(b.Objects), cli.Cell(strings.TrimSuffix(note, "; "))})
	}
	p.Errorf("This replaces all objects of deployment/%s in %s:\n", key, model.Counted(len(previews), "cluster"))
	t.Write(p.Err)
	p.Errorf("Calls fail for some seconds in each. The present objects go into a backup.\n")
	if len(offline) > 0 {
		p.Errorf("These are offline, and are not restored: %s\n", cli.Cell(model.NameList(offline)))
	}
}

// findRestores finds the restores to follow, or cancels them. Unless the user has named the clusters, it leaves out
// those that have none.
func (p commands) findRestores(ctx context.Context, c *client.Client, o objectRestore, g *many.Group, restores *byCluster[model.ObjectRestore]) error {
	all, err := c.ObjectRestores(ctx, o.key, "")
	if err != nil {
		return fmt.Errorf("list the restores of deployment/%s: %w", o.key, err)
	}
	last := map[string]model.ObjectRestore{}
	for _, r := range all {
		last[r.Cluster] = r
	}
	if g.IncludeOffline(); o.cluster == "" {
		chosen := len(g.Clusters)
		g.Clusters = slices.DeleteFunc(g.Clusters, func(cluster string) bool { return last[cluster].ID == "" || o.cancel && last[cluster].Step.HasEnded() })
		if len(g.Clusters) == 0 {
			return model.Errorf(model.CodeNotFound, "none of these clusters has a restore to follow or to cancel; to begin one, name a backup with --from-backup")
		}
		p.Errorf("%d of %s have such a restore.\n", len(g.Clusters), model.Counted(chosen, "cluster"))
	}
	g.Each(ctx, restoresAtOnce, func(_ *cli.Env, cluster string) (err error) {
		r := last[cluster]
		switch {
		case r.ID == "":
			err = errors.New("it has no restore")
		case o.cancel:
			r, err = c.CancelObjectRestore(ctx, o.key, cluster)
		}
		if err == nil {
			restores.set(cluster, r)
		}
		return err
	})
	return nil
}
