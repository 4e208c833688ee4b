package objects

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) objectsCopyCommand() *cobra.Command {
	var gateway string
	var overwrite bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "copy FROM TO",
		Short: "Copy the objects of one deployment to another",
		Long: `Copy the objects of one deployment to another that has other collections: an export into
a temporary file, and an import. Collections are paired in order, and objects keep their
partitions and ids. FROM is only read, so you can interrupt and repeat the command.

A copy is no snapshot while writers run. It never deletes an object in TO. Triggers are
copied as they are, so they still name the collections of FROM, and they may fire.

Callers, modules and triggers address a class by its collection. So to move a class to a
volume or to another cluster, keep that name, and use objects export and objects import.
They also let you choose a cluster.

With --gateway the objects go through the platform's gateway, so the control plane needs
no access to Kubernetes. Then large objects fail, and --overwrite deletes no entries.`,
		Example:           `  oprc-pm objects copy cart cart-test`,
		Args:              cli.UsageArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: show.CompleteFirst(p.Env, 2, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if u, err := url.Parse(gateway); cmd.Flags().Changed("gateway") && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
				return cli.Usagef("name the platform's gateway: --gateway http://HOST:PORT")
			}
			err := p.copyObjects(cmd.Context(), args[0], args[1], gateway, overwrite)
			if model.ReasonOf(err) == model.ReasonChooseCluster {
				return fmt.Errorf("%w\nobjects copy cannot choose a cluster; use objects export and objects import", err)
			}
			return err
		},
	})
	cmd.Flags().StringVar(&gateway, "gateway", "", "copy through the platform's gateway at this `URL`")
	cmd.Flags().BoolVar(&overwrite, "overwrite", false, "replace objects that have other contents in TO, and delete their entries that FROM lacks")
	return cmd
}

func (p commands) copyObjects(ctx context.Context, from, to, gateway string, overwrite bool) error {
	return p.WithClient(func(c *client.Client) error {
		pairs, err := p.partitionPairs(ctx, c, from, to)
		if err != nil {
			return err
		}
		if gateway != "" {
			return p.copyThroughGateway(ctx, from, to, pairs, gateway, overwrite)
		}
		// The export may take long, so find out now whether the target can be written.
		if _, err := c.ObjectCollections(ctx, to, ""); err != nil {
			return fmt.Errorf("import into deployment/%s: %w", to, err)
		}
		file, err := p.namelessFile()
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // its content is not kept
		if err := p.receiveExport(ctx, c, &objectExport{key: from}, file); err != nil {
			return fmt.Errorf("export the objects of deployment/%s: %w", from, err)
		}
		// The import pairs the collections in order by itself, because the two have no name in common.
		im := &objectImport{key: to, overwrite: overwrite, source: "the export of deployment/" + from}
		if err := p.sendObjects(ctx, c, im, file); err != nil {
			return p.importStopped(ctx, im, "copied", err)
		}
		p.Printf("deployment/%s to deployment/%s: %s copied, %d there already\n", from, to, model.Counted(im.tally.written, "object"), im.tally.unchanged)
		return im.tally.failures("copied")
	})
}

// partitionPairs reads two deployments, and pairs each partition of the first with its target.
func (p commands) partitionPairs(ctx context.Context, c *client.Client, from, to string) (pairs [][2]objects.Partition, _ error) {
	var collections [2][]string
	partitions := [2]uint32{1, 1}
	for i, key := range []string{from, to} {
		d, err := c.GetDeployment(ctx, key)
		if err != nil {
			return nil, fmt.Errorf("read deployment/%s: %w", key, err)
		}
		if revisiontext.WaitsForObjects(d) {
			return nil, fmt.Errorf("a change of deployment/%s waits, so its document may not name all that it holds: apply the former file first", key)
		}
		if key == to && d.VolumeClaim == "" {
			p.Warn("deployment/"+to, "it keeps its objects in memory")
		}
		if collections[i] = d.Collections(); d.ODGM != nil && d.ODGM.PartitionCount != nil {
			partitions[i] = *d.ODGM.PartitionCount
		}
	}
	if len(collections[1]) < len(collections[0]) || partitions[1] < partitions[0] {
		return nil, fmt.Errorf("deployment/%s needs at least %s of %s", to, model.Counted(len(collections[0]), "collection"), model.Counted(int(partitions[0]), "partition"))
	}
	for i, name := range collections[0] {
		if slices.Contains(collections[1], name) {
			return nil, fmt.Errorf("both deployments have the collection %s, so the platform can mix them up: to keep the name, use objects export and objects import", name)
		}
		for n := range partitions[0] {
			pairs = append(pairs, [2]objects.Partition{{Collection: name, Number: n}, {Collection: collections[1][i], Number: n}})
		}
	}
	return pairs, nil
}
