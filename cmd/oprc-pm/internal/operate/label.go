package operate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// labelOptions is what the user asks of label.
type labelOptions struct {
	choice                 many.Choice
	set                    map[string]string
	remove                 []string
	overwrite, dryRun, yes bool
}

// relabelled is a cluster whose labels change.
type relabelled struct {
	model.ClusterInfo
	after map[string]string
}

func (p commands) labelCommand() *cobra.Command {
	o := labelOptions{set: map[string]string{}}
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "label clusters (NAME... | -l SELECTOR | --all-clusters) (KEY=VALUE | KEY-)...",
		Short: "Change the labels of clusters",
		Long: `Set labels of clusters with KEY=VALUE, and remove them with KEY-. To change the value of a
label that a cluster has already, add --overwrite.

Deployments select clusters by their labels. The command says which deployments would come to
a cluster or leave it, and asks if any would leave. It checks all clusters before it changes
the first. A cluster that is offline gets its labels at once, and follows them when it returns.`,
		Example: `  oprc-pm label clusters edge-1 edge-2 region=north
  oprc-pm label clusters -l region=north tier=edge pilot- --overwrite --dry-run
  oprc-pm get clusters -l region=north -o wide`,
		Args:              cli.UsageArgs(cobra.MinimumNArgs(2)),
		ValidArgsFunction: show.CompleteTargets(p.Env, func(k *show.Kind) bool { return k.Collection == client.Clusters }),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.read(args); err != nil {
				return err
			}
			return p.WithClient(func(c *client.Client) error { return p.label(cmd.Context(), c, &o) })
		},
	})
	o.choice.Flags(cmd)
	cmd.Flags().BoolVar(&o.overwrite, "overwrite", false, "replace the values of labels that exist")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would change, and change nothing")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask if a deployment would leave a cluster")
	return cmd
}

// read sorts the arguments into clusters and labels.
func (o *labelOptions) read(args []string) error {
	var resources, names []string
	for _, arg := range args {
		switch key, value, isSet := strings.Cut(arg, "="); {
		case isSet && value == "":
			return cli.Usagef("label %s has no value (is a variable not set?); to remove the label, write %s-", key, key)
		case isSet:
			o.set[key] = value
		case strings.HasSuffix(arg, "-"):
			o.remove = append(o.remove, strings.TrimSuffix(arg, "-"))
		default:
			resources = append(resources, arg)
		}
	}
	if len(resources) == 0 || len(o.set)+len(o.remove) == 0 {
		return cli.Usagef("name the clusters and the labels, as in: oprc-pm label clusters edge-1 region=north")
	}
	if at := slices.IndexFunc(o.remove, func(key string) bool { return o.set[key] != "" }); at >= 0 {
		return cli.Usagef("label %s is both set and removed", o.remove[at])
	}
	targets, err := show.ParseTargets(resources)
	for _, t := range targets {
		if t.Kind.Collection != client.Clusters {
			return cli.Usagef("only clusters have labels")
		}
		names = append(names, t.Name)
	}
	o.choice.Cluster = strings.Join(names, ",")
	return err
}

// apply returns the new labels of a cluster.
func (o *labelOptions) apply(c model.ClusterInfo) (map[string]string, error) {
	after := map[string]string{}
	maps.Copy(after, c.Labels)
	for _, key := range slices.Sorted(maps.Keys(o.set)) {
		if old, has := after[key]; has && old != o.set[key] && !o.overwrite {
			return nil, model.Errorf(model.CodeConflict, "cluster/%s already has the label %s=%s; to replace it, add --overwrite", c.Name, key, old)
		}
		after[key] = o.set[key]
	}
	maps.DeleteFunc(after, func(key, _ string) bool { return slices.Contains(o.remove, key) })
	if c.ManagedBy == model.ManagedByConfig && !maps.Equal(after, c.Labels) {
		return nil, model.Errorf(model.CodeConflict, "cluster/%s comes from the nodes' settings; change its labels there, under crm.clusters", c.Name)
	}
	return after, nil
}

func (p commands) label(ctx context.Context, c *client.Client, o *labelOptions) error {
	if err := model.ValidateLabels(o.set); err != nil {
		return err
	}
	clusters, err := o.choice.Clusters(ctx, c)
	if err != nil {
		return err
	}
	var changed []relabelled
	for _, cluster := range clusters {
		switch after, err := o.apply(cluster); {
		case err != nil:
			return fmt.Errorf("%w\nno label was changed", err)
		case maps.Equal(after, cluster.Labels):
			p.Printf("cluster/%s unchanged\n", cli.Cell(cluster.Name))
		default:
			changed = append(changed, relabelled{cluster, after})
		}
	}
	if err := p.confirmLabels(ctx, c, changed, o); err != nil {
		return err
	}
	for _, cluster := range changed {
		if o.dryRun {
			p.Printf("cluster/%s would be labeled (dry run)\n", cli.Cell(cluster.Name))
		} else if err := p.storeLabels(ctx, c, cluster); err != nil {
			return fmt.Errorf("label cluster/%s: %w\nrepeat the command to label the remaining clusters", cluster.Name, err)
		}
	}
	return nil
}

// confirmLabels says what the new labels would cause, and asks if a deployment may leave a cluster.
func (p commands) confirmLabels(ctx context.Context, c *client.Client, changed []relabelled, o *labelOptions) error {
	clusters := make([]model.Cluster, len(changed))
	for i, one := range changed {
		cluster, err := c.GetCluster(ctx, one.Name)
		if err != nil {
			return fmt.Errorf("read cluster/%s: %w\nno label was changed", one.Name, err)
		}
		cluster.Labels = one.after
		clusters[i] = cluster
	}
	someLeave, err := p.PreviewClusters(ctx, c, clusters)
	if model.CodeOf(err) == model.CodeForbidden {
		someLeave, err = p.tellDepartures(ctx, c, changed)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w\nno label was changed", err)
	case !someLeave, o.yes, o.dryRun:
		return nil
	}
	return p.Confirm("no label was changed")
}

// tellDepartures prints the deployments that would leave a cluster, without a preview,
// which a viewer may not ask for.
func (p commands) tellDepartures(ctx context.Context, c *client.Client, changed []relabelled) (someLeave bool, _ error) {
	deployments, err := c.ListDeployments(ctx, nil)
	if err != nil {
		return false, fmt.Errorf("list the deployments: %w", err)
	}
	var effects manifest.Effects
	for i := range deployments {
		d := &deployments[i]
		unfit := slices.DeleteFunc(slices.Clone(changed), func(cluster relabelled) bool {
			return !plan.FitsLabels(d.Placement, cluster.Labels) || plan.FitsLabels(d.Placement, cluster.after)
		})
		if len(unfit) == 0 {
			continue
		}
		units, err := c.ListUnits(ctx, d.Key)
		if err != nil && !client.IsNotFound(err) {
			return false, fmt.Errorf("list the units of deployment/%s: %w", d.Key, err)
		}
		for _, cluster := range unfit {
			if len(plan.UnitsIn(units, cluster.Name)) > 0 {
				effects.Add(cluster.Name, model.ClusterEffects{Leaves: []model.Departure{d.Departure()}})
			}
		}
	}
	p.Tell(effects.Lines(false))
	return effects.AnyDeploymentLeaves(), nil
}

func (p commands) storeLabels(ctx context.Context, c *client.Client, changed relabelled) error {
	cluster, err := c.GetCluster(ctx, changed.Name)
	if err != nil {
		return err
	}
	if !maps.Equal(cluster.Labels, changed.Labels) {
		return model.Errorf(model.CodeConflict, "somebody has changed its labels meanwhile")
	}
	cluster.Labels = changed.after
	result, err := c.PutCluster(ctx, cluster, client.WriteOptions{IfMatch: cluster.ResourceVersion})
	if result.Status = "labeled"; err == nil {
		p.PrintWritten("cluster", cluster.Name, result)
	}
	return err
}
