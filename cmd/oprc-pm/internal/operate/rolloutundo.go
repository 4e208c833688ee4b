package operate

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// This file lists the revisions of a deployment, and returns to one.

func (p commands) rolloutHistoryCommand() *cobra.Command {
	var output string
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "history DEPLOYMENT",
		Short: "List the revisions of a deployment",
		Long: `List the stored revisions: the newest ten, the last five good ones, and each one that a
cluster still runs. undo rolls back to one of them.

RESULT says how the rollout has ended. CAUSE names the images and the other fields that differ
from the revision before. For a member of a group, it names the changes of all members.
A second table says where and why each rejected revision failed.`,
		Example: `  oprc-pm rollout history Record
  oprc-pm rollout history Record -o yaml`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if output == cli.OutputJSON || output == cli.OutputYAML {
				return show.PrintList(cmd.Context(), p.Env, client.Revisions, url.Values{"deployment": {args[0]}}, output)
			}
			return p.WithClient(func(c *client.Client) error { return p.rolloutHistory(cmd.Context(), c, args[0], output) })
		},
	})
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) rolloutHistory(ctx context.Context, c *client.Client, key, output string) error {
	d, members, err := readRevisions(ctx, c, key)
	if err != nil {
		return err
	}
	rows, err := members.History(key, d.RolloutStatus)
	if err != nil {
		return err
	}
	if err := show.PrintRows(p.Env, show.KindOf(client.Revisions), rows, output); err != nil {
		return err
	}
	if t := revisiontext.Rejections(members.SeenFrom(key), p.Now()); len(t.Rows) > 0 {
		p.Printf("\n%s:\n", revisiontext.RejectedTitle)
		t.Write(p.Out)
		for _, step := range revisiontext.NextSteps(d) {
			p.Printf("%s\n", step)
		}
	}
	return nil
}

// readRevisions reads a deployment, and the revisions of all members of its group.
func readRevisions(ctx context.Context, c *client.Client, key string) (model.Deployment, revisiontext.Members, error) {
	d, err := c.GetDeployment(ctx, key)
	if err != nil {
		return d, nil, err
	}
	members := revisiontext.Members{}
	for _, member := range show.MembersOf(d) {
		revisions, err := c.ListRevisions(ctx, member)
		switch {
		case err == nil:
			members[member] = revisions
		case member == key || !client.IsNotFound(err): // another member may have been deleted just now
			return d, nil, err
		}
	}
	return d, members, nil
}

func (p commands) rolloutUndoCommand() *cobra.Command {
	var revision uint64
	var dryRun bool
	var allowed model.Allowed
	var wait time.Duration
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "undo DEPLOYMENT",
		Short: "Roll back to an earlier revision",
		Long: `Roll a deployment back to an earlier revision. While a rollout is open, the default is the
good revision, or the one that you have reverted your file to. Otherwise it is the newest
good revision that differs from the current one, so each further undo goes back one more.
undo skips rejected revisions, and those that name deleted clusters; pick one of those
with --to-revision. After an automatic rollback, the good version runs already, so undo is
refused without --to-revision.

The rollback lifts a pause, and keeps the size of the waves. If the revision is good, it
skips windows, soak, canary and check, and waits for no offline cluster. A rejected
revision goes out as an ordinary release. A class that runs everywhere keeps its sites.
The deployment keeps the class and the functions of that revision, even if its package
differs, until you apply the deployment's own file again. If the revision was pinned to a
version, the deployment gets that pin back instead, and keeps it when its file is applied.

A group (rollout.group) goes back as one, whichever member you name. All members then keep
that revision, and a member that it lacks is withdrawn.

The command prints each change, including those to the settings of single clusters
(env_overrides). It brings back no objects; objects restore does that.`,
		Example: `  oprc-pm rollout undo Record --dry-run
  oprc-pm rollout undo Record --to-revision=3 --wait`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error {
				return p.Allowing(cmd.Context(), &allowed, func() error {
					if dryRun {
						return p.previewUndo(cmd.Context(), c, args[0], revision, allowed)
					}
					return p.rolloutUndo(cmd.Context(), c, args[0], revision, allowed, wait)
				})
			})
		},
	})
	cmd.Flags().Uint64Var(&revision, "to-revision", 0, "`NUMBER` of the revision (0: the last good one)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print what would change, and change nothing")
	cli.AllowFlag(cmd, &allowed)
	cli.WaitFlag(cmd, &wait, "wait up to this long until all clusters that are online run that revision")
	return cmd
}

func (p commands) previewUndo(ctx context.Context, c *client.Client, key string, revision uint64, allowed model.Allowed) error {
	d, members, err := readRevisions(ctx, c, key)
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	planned, err := plans.OfRollback(ctx, c, key, revision, allowed...)
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	all, restored := append([]model.Plan{planned}, planned.Others...), map[string]*model.Deployment{}
	for _, one := range all {
		restored[one.ID] = one.Restores
	}
	subject := subjectOf(key, d.Group(), slices.Sorted(maps.Keys(restored)))
	if !slices.ContainsFunc(all, func(one model.Plan) bool { return one.Would == "update" }) { // the documents stay
		p.Printf("%s unchanged: it is at revision %d (dry run)\n", subject, planned.Revision)
		return nil
	}
	p.Printf("%s would be rolled back to revision %d (dry run)\n", subject, planned.Revision)
	for _, one := range all {
		if one.Waits != "" {
			p.Warn("deployment/"+one.ID, "the rollback would wait: "+one.Waits)
		}
	}
	if planned.Notice != "" {
		p.Warn("deployment/"+key, planned.Notice)
	}
	return p.printRollback(members, planned.Revision, restored)
}

// printRollback prints the changes from the newest revision to another one. restored has an entry for each member: the
// document of the rollback, or nil if that is the revision's own.
func (p commands) printRollback(members revisiontext.Members, to uint64, restored map[string]*model.Deployment) error {
	for key := range restored {
		if _, isKnown := members[key]; !isKnown {
			members[key] = nil // it is so new that no status names it
		}
	}
	lines, err := members.OfRollback(to, restored)
	for _, line := range lines {
		p.Printf("  %s\n", cli.Cell(line))
	}
	return err
}

func (p commands) rolloutUndo(ctx context.Context, c *client.Client, key string, revision uint64, allowed model.Allowed, wait time.Duration) error {
	_, members, _ := readRevisions(ctx, c, key) // the rollback matters more than its description
	result, err := c.Rollback(ctx, key, revision, client.WriteOptions{Allow: allowed})
	if err != nil {
		return fmt.Errorf("undo deployment/%s: %w", key, err)
	}
	subject := subjectOf(key, result.Group, result.Members)
	if result.Status == "unchanged" {
		p.Printf("%s unchanged: it is at revision %d\n", subject, result.Revision)
	} else {
		p.Printf("%s is being rolled back to revision %d\n", subject, result.Revision)
		if err := p.describeUndo(ctx, c, key, members, result); err != nil {
			p.Warn("deployment/"+key, err.Error())
		}
		stored, _ := c.GetDeployment(ctx, key) // without it, the general advice is given
		p.Errorf("%s\n", adviceAfterUndo(&stored, result))
	}
	p.Warn("deployment/"+key, result.Warnings...)
	if wait == 0 {
		return nil
	}
	return progress.WaitRunning(ctx, p.Env, c, []progress.Applied{{Key: key, Index: result.Index, Generation: result.Generation}}, wait)
}

// describeUndo prints what a stored rollback changes. members are the revisions before it, or nil if they are unknown.
func (p commands) describeUndo(ctx context.Context, c *client.Client, key string, members revisiontext.Members, result client.WriteResult) error {
	if members == nil {
		return nil
	}
	restored := map[string]*model.Deployment{}
	for _, member := range coveredBy(key, result) {
		stored, err := c.GetDeployment(ctx, member)
		if err != nil {
			return err
		}
		restored[member] = &stored
	}
	return p.printRollback(members, result.Revision, restored)
}

// adviceAfterUndo says what would end a rollback.
func adviceAfterUndo(d *model.Deployment, result client.WriteResult) string {
	const updateFiles = " Put the good version into your files first."
	switch {
	case d.Pin() != "":
		return "The pin is " + d.Pin() + " again. It stays until you promote or apply another version."
	case d.PackageVersion != "":
		return "That revision had no pin. Its class and functions stay until you promote or apply a version."
	case len(result.Members) > 1:
		return "All members keep the classes and the functions of that revision until you apply the files of all of them." + updateFiles
	}
	return "It keeps the class and the functions of that revision until you apply a file that has this deployment." + updateFiles
}
