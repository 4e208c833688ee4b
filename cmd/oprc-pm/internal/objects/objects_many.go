package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// This file exports, imports and backs up the objects of many clusters.

// transfersAtOnce leaves one of the four transfers that a node allows a deployment.
const transfersAtOnce = 3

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
	if backup == "" || model.IsBackupName(backup) {
		return nil
	}
	return cli.Usagef("an ID names the backup of one cluster; for many clusters, use --from-backup latest, a name such as before-7, or a time such as \"2027-01-02 14:05\"")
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
	if err := refuseOutages(ctx, c, asked.key, asked.backup, asked.allowed, g.Clusters); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	chosen := slices.Concat(g.Clusters, g.Offline)
	g.Each(ctx, transfersAtOnce, func(env *cli.Env, cluster string) error {
		return commands{env}.exportInto(ctx, c, &objectExport{key: asked.key, cluster: cluster, backup: asked.backup, prefix: asked.prefix, allowed: asked.allowed}, dir)
	})
	for _, cluster := range chosen {
		if file, err := fileOfCluster(dir, cluster); err == nil && !slices.Contains(g.Clusters, cluster) {
			p.tellOfEarlierFile(asked, file)
		}
	}
	return g.Result(ctx)
}

// importMany imports one file into each cluster. With a directory or a backup, each cluster gets its own objects.
func (p commands) importMany(ctx context.Context, c *client.Client, asked *objectImport, path string, choice *many.Choice) error {
	if err := refuseBackupID(asked.backup); err != nil {
		return err
	}
	g, err := choice.Of(ctx, p.Env, c, asked.key)
	if err != nil {
		return err
	}
	atOnce, err := clustersAtOnce(ctx, c, asked.key)
	if err != nil {
		return err
	}
	var shared *os.File
	if asked.backup == "" && !isDirectory(path) {
		if shared, err = p.openImport(ctx, c, asked, path); err != nil {
			return err
		}
		defer func() { _ = shared.Close() }() // only read
		if err := checkOnce(ctx, c, asked, shared, g.Clusters); err != nil {
			return p.importStopped(ctx, asked, "written", err)
		}
	}
	if err := p.Allowing(ctx, &asked.allowed, func() error {
		if shared != nil {
			return refuseSpreading(ctx, c, asked, shared, len(g.Clusters)+len(g.Offline))
		}
		return refuseOutages(ctx, c, asked.key, asked.backup, asked.allowed, g.Clusters)
	}); err != nil {
		return err
	}
	g.Each(ctx, atOnce, func(env *cli.Env, cluster string) error {
		im := &objectImport{
			key: asked.key, cluster: cluster, overwrite: asked.overwrite, allowed: asked.allowed,
			backup: asked.backup, prefix: asked.prefix, source: asked.source, encoding: asked.encoding, isOneOfMany: true,
		}
		if shared != nil {
			return commands{env}.importFile(ctx, c, im, shared)
		}
		return commands{env}.importObjects(ctx, c, im, path)
	})
	if shared != nil && len(g.Offline) > 0 {
		p.Errorf("An import does not reach a site later. For a class on a volume, this does: oprc-pm objects publish %s NAME -f FILE\n", shell.Quote(asked.key))
	}
	return g.Result(ctx)
}

// refuseSpreading keeps one site's export from other sites. Even without --overwrite, they would get its objects for good.
// The node cannot tell, because it gets the objects in batches, for one site at a time.
func refuseSpreading(ctx context.Context, c *client.Client, im *objectImport, file *os.File, sites int) error {
	export := objects.NewReader(im.text(ctx, file))
	_, _ = export.Next() // the import reports a fault
	if header := export.Header(); header == nil || header.Deployment != im.key || sites < 2 {
		return nil
	}
	if d, err := c.GetDeployment(ctx, im.key); err != nil || !d.Everywhere() {
		return err
	}
	text := fmt.Sprintf("%s is the export of one site, and %d sites would get all its objects; to give each site its own file, name their directory", im.source, sites)
	return im.allowed.Refuse(model.CodeInvalid, model.Mistake{Kind: model.MistakeOtherSites, Subject: im.key, Message: text})
}

// refuseOutages asks the node about each cluster's backup of a time, so that a refusal comes before the first write.
func refuseOutages(ctx context.Context, c *client.Client, key, backup string, allowed model.Allowed, clusters []string) error {
	if model.BackupTime(backup).IsZero() || allowed.Has(model.Mistake{Kind: model.MistakeOutage, Subject: key}) {
		return nil
	}
	var found byCluster[[]model.Mistake]
	var asking errgroup.Group
	asking.SetLimit(transfersAtOnce)
	for _, cluster := range clusters {
		asking.Go(func() error {
			body, _, err := c.OpenExport(ctx, key, cluster, backup, "")
			if err == nil {
				_ = body.Close() // only the answer matters
			}
			found.set(cluster, mistakesOf(err))
			return nil
		})
	}
	_ = asking.Wait() // each cluster reports its other errors when its turn comes
	return allowed.Refuse(model.CodeConflict, slices.Concat(found.sorted()...)...)
}

// checkOnce checks a file against the first of the clusters, so that a fault is not reported for each of them.
func checkOnce(ctx context.Context, c *client.Client, im *objectImport, file *os.File, clusters []string) error {
	if len(clusters) == 0 {
		return nil
	}
	collections, err := c.ObjectCollections(ctx, im.key, clusters[0])
	if err != nil {
		return nil //nolint:nilerr // One cluster must not stop the others, and each import checks the file again.
	}
	_, err = im.check(ctx, file, collections)
	return err
}

// clustersAtOnce returns how many clusters of a deployment may be written or backed up at a time. It is one if they
// may share their objects.
func clustersAtOnce(ctx context.Context, c *client.Client, key string) (int, error) {
	d, err := c.GetDeployment(ctx, key)
	if err != nil || !d.Everywhere() {
		return 1, err
	}
	return transfersAtOnce, nil
}

func (p commands) backUpMany(ctx context.Context, c *client.Client, key, output string, choice *many.Choice) error {
	g, err := choice.Of(ctx, p.Env, c, key)
	if err != nil {
		return err
	}
	atOnce, err := clustersAtOnce(ctx, c, key)
	if err != nil {
		return err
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
