package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

func (p *program) objectsCommand() *cobra.Command {
	const example = `  oprc-pm objects copy cart cart-disk --gateway http://gateway.example.org`
	var gateway string
	var overwrite bool
	copying := p.clientFlags(&cobra.Command{
		Use:   "copy FROM TO",
		Short: "Copy the objects of one deployment to another",
		Long: `Copy the objects of one deployment to another, through the platform's gateway.
Collections are paired in order, and objects keep their partitions and ids. Each copy is
read back to verify it. FROM is only read, so you can interrupt and repeat the command.

To move a class from memory to a volume:
  1. Set state_spec.persistent: true on the class. Running units don't change.
  2. Apply a second deployment, in one cluster, with different odgm.collections.
  3. Stop the writers, and copy.
  4. Point the callers at the new collection, and delete the first deployment.

To shorten the downtime, copy once in advance and use --overwrite in step 3. Note that
the command never deletes objects or entries in TO. Triggers are copied, and may fire.`,
		Example:           example,
		Args:              usageArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: p.completeNames(client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if u, err := url.Parse(gateway); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
				return usagef("name the platform's gateway: --gateway http://HOST:PORT")
			}
			return p.copyObjects(cmd.Context(), args[0], args[1], gateway, overwrite)
		},
	})
	copying.Flags().StringVar(&gateway, "gateway", "", "URL of the platform's gateway (required)")
	copying.Flags().BoolVar(&overwrite, "overwrite", false, "replace objects that have a different value in TO")
	cmd := group(&cobra.Command{Use: "objects", Short: "Copy objects between deployments", Example: example})
	cmd.AddCommand(copying)
	return cmd
}

// partitionPairs reads two deployments, and pairs each partition of the first with its target.
func (p *program) partitionPairs(ctx context.Context, from, to string) (pairs [][2]objects.Partition, err error) {
	c, err := p.client()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var collections [2][]string
	partitions := [2]uint32{1, 1}
	for i, key := range []string{from, to} {
		d, err := c.GetDeployment(ctx, key)
		if err != nil {
			return nil, fmt.Errorf("read deployment/%s: %w", key, err)
		}
		if waitsForObjects(d) {
			return nil, fmt.Errorf("a change of deployment/%s waits, so its document may not name all that it holds: apply the former file first", key)
		}
		if key == to && d.VolumeClaim == "" {
			p.warn("deployment/"+to, "it keeps its objects in memory")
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
			return nil, fmt.Errorf("both deployments have the collection %s, so the gateway cannot tell them apart: give deployment/%s other odgm.collections", name, to)
		}
		for n := range partitions[0] {
			pairs = append(pairs, [2]objects.Partition{{Collection: name, Number: n}, {Collection: collections[1][i], Number: n}})
		}
	}
	return pairs, nil
}

func (p *program) copyObjects(ctx context.Context, from, to, gateway string, overwrite bool) error {
	pairs, err := p.partitionPairs(ctx, from, to)
	if err != nil {
		return err
	}
	g := objects.Gateway{URL: gateway, Client: &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: objects.Parallel}}}
	defer g.Client.CloseIdleConnections()
	count, sample, told := map[objects.Outcome]int{}, map[objects.Outcome]string{}, time.Now()
	tally := func() string {
		return fmt.Sprintf("%s copied, %d there already", model.Counted(count[objects.Copied], "object"), count[objects.Equal])
	}
	for i, pair := range pairs {
		if err := g.Copy(ctx, pair[0], pair[1], overwrite, func(id string, o objects.Outcome) {
			count[o]++
			sample[o] = id
			if time.Since(told) > 2*time.Second {
				told = time.Now()
				p.errorf("partition %d of %d: %s\n", i+1, len(pairs), tally())
			}
		}); err != nil {
			return fmt.Errorf("%w\n%s; repeat the command to continue", err, tally())
		}
	}
	p.printf("deployment/%s to deployment/%s: %s\n", from, to, tally())
	var errs []error
	for outcome, why := range []string{
		objects.Differs:    "the target has another value; --overwrite replaces it",
		objects.Mismatch:   "the target has entries that the source lacks, or has deleted the id; copy into a new collection",
		objects.Unreadable: "the gateway lists it and does not return it; repeat the command if it was just deleted",
	} {
		if o := objects.Outcome(outcome); why != "" && count[o] > 0 {
			errs = append(errs, fmt.Errorf("%s not copied, such as %q: %s", model.Counted(count[o], "object"), sample[o], why))
		}
	}
	return errors.Join(errs...)
}

// objectsFields are the lines of describe that say where the objects of a deployment are.
func objectsFields(d model.Deployment) []string {
	switch {
	case d.VolumeClaim != "":
		return []string{"Objects", "on claim " + d.VolumeClaim + ", which outlives the pods and the deployment"}
	case d.Status == nil || d.Status.ObjectPlaces == 0:
		return nil
	}
	return []string{
		"Objects", "in memory, in " + model.Counted(int(d.Status.ObjectPlaces), "data grid") + "; they end with the last pod that has them",
		"", "to move them to a volume: apply a second deployment of a persistent class, then",
		"", "oprc-pm objects copy " + d.Key + " SECOND, then switch the callers (--help has the steps)",
	}
}
