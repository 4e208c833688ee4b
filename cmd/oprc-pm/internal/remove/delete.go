package remove

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// deleteOptions are the flags of delete.
type deleteOptions struct {
	files          []string
	cluster        string
	force          bool
	cascade        bool
	yes            bool
	ignoreNotFound bool
	dryRun         string
	wait           time.Duration
}

func (p commands) deleteCommand() *cobra.Command {
	var o deleteOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "delete KIND NAME... | KIND/NAME... | -f FILE|DIR|-",
		Short: "Delete packages, deployments and clusters",
		Long: `Delete packages, deployments and clusters, by name or from files. With files, the
deployments are deleted first, and the packages and clusters once the deployments are
gone. The server judges all packages and deployments before it deletes the first.
A deployment that now belongs to a different package than its file says is kept.

Deleting a deployment is accepted at once, and its units are then removed from every
cluster. With --wait the command first says what is lost, and says "deleted" when the last
unit is gone. With --cluster the deployment is removed from that cluster only.
On a terminal, the command asks before it stops a class at several sites.

You can't delete a package that other packages depend on, or that has deployments.
--cascade deletes its deployments with it.

You can't delete a cluster that has recorded units or that deployments name: first drain
it, and remove it from those deployments. --force deletes it anyway. Units that still run
there are then forgotten, not stopped.

--dry-run asks the server what the deletion would take with it, and deletes nothing.`,
		Example: `  oprc-pm delete deployment Record --wait
  oprc-pm delete deployment Record --cluster oaas-2 --wait
  oprc-pm delete package example --cascade --dry-run
  oprc-pm delete cluster edge-7
  oprc-pm delete -f deploy/examples/echo.yml --ignore-not-found`,
		Args:              cli.UsageArgs(cobra.ArbitraryArgs),
		ValidArgsFunction: show.CompleteTargets(p.Env, deletable),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.delete(cmd.Context(), args, o)
		},
	})
	cli.FileFlag(cmd, &o.files)
	cmd.Flags().BoolVar(&o.cascade, "cascade", false, "delete the deployments of a package with it")
	cmd.Flags().StringVar(&o.cluster, "cluster", "", "delete deployments from this cluster only")
	cmd.Flags().BoolVar(&o.force, "force", false, "delete a cluster even if it has recorded units or deployments name it")
	cmd.Flags().BoolVar(&o.ignoreNotFound, "ignore-not-found", false, "do not fail if a resource does not exist")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask on a terminal")
	p.FlagCompletion(cmd, "cluster", show.CompleteNames(p.Env, client.Clusters))
	cmd.Flags().StringVar(&o.dryRun, "dry-run", "none", "server or client (both show what would be deleted, and delete nothing), or none")
	cmd.Flags().Lookup("dry-run").NoOptDefVal = "server"
	cli.WaitFlag(cmd, &o.wait, "wait up to this long until the deployments are gone from every cluster")
	return cmd
}

func deletable(k *show.Kind) bool {
	return k.Collection == client.Packages || k.Collection == client.Deployments || k.Collection == client.Clusters
}

func (p commands) delete(ctx context.Context, args []string, o deleteOptions) error {
	switch {
	case !slices.Contains([]string{"none", "client", "server"}, o.dryRun):
		return cli.Usagef("--dry-run must be none, client or server, is %q", o.dryRun)
	case o.dryRun != "none" && o.cluster != "":
		return cli.Usagef("--dry-run and --cluster exclude each other")
	}
	targets, owners, err := p.deleteTargets(ctx, args, o)
	if err != nil {
		return err
	}
	return p.WithClient(func(c *client.Client) error {
		d := &deletion{p: p, c: c, o: o, owners: owners, isSet: len(targets) > 1 && o.cluster == ""}
		if o.dryRun != "none" {
			return d.preview(ctx, targets)
		}
		if err := d.confirm(ctx, targets); err != nil {
			return err
		}
		if err := d.deleteAll(ctx, targets); err != nil {
			return err
		}
		if o.wait > 0 {
			return d.waitGone(ctx)
		}
		return nil
	})
}

// deleteTargets returns what to delete, in order. For deployments from files, owners holds the
// package that each must belong to.
func (p commands) deleteTargets(ctx context.Context, args []string, o deleteOptions) (targets []show.Target, owners map[string]string, err error) {
	if len(o.files) > 0 {
		if len(args) > 0 {
			return nil, nil, cli.Usagef("give names or -f, not both")
		}
		targets, owners, err = p.targetsOfFiles(ctx, o.files)
		if o.cluster != "" && len(targets) > len(owners) {
			p.Errorf("note: --cluster applies to deployments only, so the packages and clusters in the files stay\n")
			targets = slices.DeleteFunc(targets, func(t show.Target) bool { return t.Kind.Collection != client.Deployments })
		}
		return targets, owners, err
	}
	if len(args) == 0 {
		return nil, nil, cli.Usagef("say what to delete: KIND NAME, or -f FILE")
	}
	targets, err = show.ParseTargets(args)
	if err != nil {
		return nil, nil, cli.OrFile(err, args[0])
	}
	for _, t := range targets {
		switch {
		case !deletable(t.Kind):
			return nil, nil, cli.Usagef("%s cannot be deleted; %s can", t.Kind.Name, strings.Join(show.KindNames(deletable), ", "))
		case o.cluster != "" && t.Kind.Collection != client.Deployments:
			return nil, nil, cli.Usagef("--cluster applies to deployments only")
		case o.force && t.Kind.Collection != client.Clusters:
			return nil, nil, cli.Usagef("--force applies to clusters only")
		case t.Name == "":
			return nil, nil, cli.Usagef("say which of the %s to delete", t.Kind.Name)
		}
	}
	return targets, nil, nil
}

// targetsOfFiles orders deployments first, then each package before its dependencies.
func (p commands) targetsOfFiles(ctx context.Context, files []string) (targets []show.Target, owners map[string]string, err error) {
	set, err := apply.LoadStored(ctx, p.Env, files)
	if err != nil {
		return nil, nil, err
	}
	owners = map[string]string{}
	for _, d := range set.Deployments {
		targets = append(targets, show.Target{Kind: show.KindOf(client.Deployments), Name: d.Key})
		owners[d.Key] = d.PackageName
	}
	for _, pkg := range slices.Backward(set.Packages) {
		targets = append(targets, show.Target{Kind: show.KindOf(client.Packages), Name: pkg.Name})
	}
	for _, cluster := range set.Clusters {
		targets = append(targets, show.Target{Kind: show.KindOf(client.Clusters), Name: cluster.Name})
	}
	return targets, owners, nil
}

// deletion is one run of delete.
type deletion struct {
	p commands
	c *client.Client
	o deleteOptions
	// owners maps a deployment to the package that it must belong to. A deployment without an entry
	// is deleted whatever its package.
	owners map[string]string
	// isSet is false for a single target, and for deployments that leave one cluster, which changes rather than deletes them.
	isSet bool
	// listed holds the stored deployments of the packages in owners, once they are read.
	listed map[string]*model.Deployment
	// leaving are the deployments whose units are being removed.
	leaving []departure
	// since is the index of the newest delete.
	since uint64
}

// delete deletes a target that is no part of a set.
func (d *deletion) delete(ctx context.Context, t show.Target) error {
	lost, err := d.lossOf(ctx, t)
	if err != nil {
		return err
	}
	result, err := d.send(ctx, t)
	return d.tell(t, lost, result, err)
}

// tell reports the outcome for a target.
func (d *deletion) tell(t show.Target, lost loss, result client.WriteResult, err error) error {
	name, ending := t.Kind.Singular+"/"+t.Name, lost.deployments
	var foreign *apply.ForeignError
	switch {
	case errors.As(err, &foreign):
		d.p.Errorf("%s stays: it belongs to package %s\n", name, foreign.Owner)
		return nil
	case client.IsNotFound(err) && d.o.ignoreNotFound:
		if d.o.cluster != "" && model.ReasonOf(err) == model.ReasonNoSuchCluster {
			name = "cluster/" + d.o.cluster // the deployment exists
		}
		d.p.Printf("%s not found\n", name)
		return nil
	case model.ReasonOf(err) == model.ReasonHasDeployments:
		return fmt.Errorf("delete %s: %w (--cascade)", name, err)
	case err != nil:
		return fmt.Errorf("delete %s: %w", name, err)
	}
	d.since = max(d.since, result.Index)
	waits := d.o.wait > 0 && len(ending) > 0
	switch {
	case waits:
		d.p.Errorf("deleting %s\n", name)
	case d.o.cluster == "":
		d.p.Printf("%s deleted\n", name)
	case result.StillInProgress: // the server's wait is over
		return cli.Timeoutf("after %v %s still has a unit in %s; its deletion continues", d.o.wait, name, d.o.cluster)
	default:
		d.p.Printf("%s deleted from cluster %s\n", name, d.o.cluster)
	}
	for _, deployment := range ending {
		d.leaving = append(d.leaving, departure{key: deployment.Key})
		d.p.Errorf("%s%s", endText(deployment, t.Kind.Collection == client.Packages), lost.collected[deployment.Key])
	}
	if waits {
		d.leaving[len(d.leaving)-1].target = name
	}
	if t.Kind.Collection == client.Clusters && result.Message != "" {
		// Without a warning there is no message.
		d.p.Errorf("warning: %s: %s\n", name, cli.Cell(result.Message))
	}
	return nil
}

func (d *deletion) send(ctx context.Context, t show.Target) (client.WriteResult, error) {
	switch {
	case t.Kind.Collection == client.Clusters:
		return d.c.DeleteCluster(ctx, t.Name, client.WriteOptions{Force: d.o.force})
	case d.o.cluster != "":
		// The server does the waiting: the deployment stays, so the client can't wait for it to
		// disappear.
		return d.deleteDeployment(ctx, t.Name, client.WriteOptions{Cluster: d.o.cluster, Wait: d.o.wait})
	case t.Kind.Collection == client.Deployments:
		return d.deleteDeployment(ctx, t.Name, client.WriteOptions{})
	}
	return d.c.DeletePackage(ctx, t.Name, client.WriteOptions{Cascade: d.o.cascade})
}

// ending returns the deployments that are deleted with a target.
func (d *deletion) ending(ctx context.Context, t show.Target) ([]model.Deployment, error) {
	switch {
	case t.Kind.Collection == client.Packages && d.o.cascade:
		return d.c.ListDeployments(ctx, url.Values{"package_name": {t.Name}})
	case t.Kind.Collection != client.Deployments || d.o.cluster != "":
		return nil, nil
	case d.listed[t.Name] != nil:
		return []model.Deployment{*d.listed[t.Name]}, nil
	}
	deployment, err := d.c.GetDeployment(ctx, t.Name)
	if client.IsNotFound(err) {
		return []model.Deployment{{Key: t.Name}}, nil // let the delete request decide
	}
	return []model.Deployment{deployment}, err
}

// endText describes what is deleted with a deployment. along means that the deployment is deleted
// with its package.
func endText(d model.Deployment, along bool) (text string) {
	if along {
		text = "  deployment/" + d.Key + " goes with it\n"
	}
	if collectsChanges(d) {
		return text + "  its objects stay on their claims, and only those have the writes that were not collected:\n" +
			"  apply it again to collect them, or to keep using them\n"
	}
	if d.VolumeClaim != "" {
		return text + fmt.Sprintf("  its objects stay on their claim: apply it again to keep using them\n"+
			"  to delete them, in the CRM's namespace: kubectl %s\n", model.DeleteClaimsCommand(d.VolumeClaim))
	}
	if sites := d.Sites(); sites != nil {
		return text + fmt.Sprintf("  this deletes its units at %s, with the objects held there\n", model.Counted(int(sites.Total), "site"))
	}
	if len(d.PlacedOn) > 0 {
		text += fmt.Sprintf("  this deletes %s in %s, with the objects held there\n", model.Counted(len(d.PlacedOn), "unit"), model.NameList(d.Summary().Clusters))
	}
	return text
}

// deleteDeployment deletes a deployment. If owners names a package for it, the deployment must
// still belong to that package.
func (d *deletion) deleteDeployment(ctx context.Context, key string, o client.WriteOptions) (client.WriteResult, error) {
	if pkg, bound := d.owners[key]; bound {
		return apply.DeleteOwn(ctx, d.c, key, pkg, o)
	}
	return d.c.DeleteDeployment(ctx, key, o)
}
