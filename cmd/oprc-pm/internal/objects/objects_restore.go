package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const restoreHelp = `Replace all objects of a class on a volume, in one cluster, with those of a backup.
The command shows what it will replace, and asks. The leader then takes three steps:

  1. Filling    It writes the backup to a second claim, and compares it. The class serves on.
  2. Switching  The data grid moves to that claim. Calls fail for some seconds, as at a restart.
  3. Saving     It backs up the replaced objects, with all writes up to the switch.

` + backupNamesHelp + `

After a lost disk, use --from-backup lost. It replaces nothing that the site has written. It brings
back the objects of each former volume, and leaves a site without a loss alone. If an entry has
two values, the site keeps its own, and the command names the entry and exits with 1.

To undo a restore, restore the backup of step 3. Until the switch, --cancel ends a restore.
After the switch, it only gives up a step 3 that is stuck; the replaced claim then stays.

The restore goes on if you leave with Ctrl-C, if the leader changes, or once an offline site
returns. Without --from-backup, the command follows the last restore again. A restore ignores
windows, and releases at that cluster wait for it. The cluster needs room for a second claim.

With many clusters, the command asks once, and each cluster gets its own backup of that name.

With several deployments, such as the members of a group, it also asks once. It checks all
restores before it begins any. Where one fails its check, that cluster gets none of them.

` + many.Help

const (
	// restorePoll is the time between two looks at a restore.
	restorePoll = 500 * time.Millisecond
	// servePatience is how long the data grid may take to start on the new claim. It may have to compile modules.
	servePatience = 10 * time.Minute
)

// objectRestore is what the user asks of objects restore.
type objectRestore struct {
	keys                    []string
	cluster, backup, output string
	yes, cancel             bool
}

func (p commands) objectsRestoreCommand() *cobra.Command {
	var o objectRestore
	var choice many.Choice
	cmd := p.objectsFlags(&choice.Cluster, &cobra.Command{
		Use:   "restore DEPLOYMENT... [--from-backup ID | --cancel]",
		Short: "Replace the objects on a volume with those of a backup",
		Long:  restoreHelp,
		Example: `  oprc-pm objects restore meter --cluster edge-1 --from-backup lost
  oprc-pm rollout undo meter --wait
  oprc-pm objects restore meter --cluster edge-1 --from-backup before-7
  oprc-pm objects restore meter --cluster edge-1,edge-2 --from-backup before-7 --yes
  oprc-pm objects restore meter --cluster edge-1 --from-backup "2027-01-02 14:05"
  oprc-pm objects restore meter alarms --all-clusters --from-backup before-7
  oprc-pm objects restore meter --cluster edge-1            # follow it again
  oprc-pm objects restore meter --cluster edge-1 --cancel`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.keys, o.cluster = args, choice.Cluster
			return p.restore(cmd.Context(), o, &choice)
		},
	})
	cmd.ValidArgsFunction = show.CompleteNames(p.Env, client.Deployments)
	backupFlag(cmd, &o.backup, "restore the backup with")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.cancel, "cancel", false, "cancel the restore, unless it has switched")
	choice.Flags(cmd)
	p.OutputFlag(cmd, &o.output)
	return cmd
}

func (p commands) restore(ctx context.Context, o objectRestore, choice *many.Choice) error {
	if o.cancel && o.backup != "" {
		return cli.Usagef("use either --from-backup or --cancel")
	}
	if o.isSeveral() {
		if err := o.checkSeveral(choice); err != nil {
			return err
		}
	}
	return p.WithClient(func(c *client.Client) error {
		if choice.IsMany() || o.isSeveral() {
			return p.restoreMany(ctx, c, o, choice)
		}
		if err := p.restoreObjects(ctx, c, o); err != nil {
			return fmt.Errorf("restore the objects of deployment/%s: %w", o.keys[0], err)
		}
		return nil
	})
}

// restoreObjects acts on one deployment in one cluster.
func (p commands) restoreObjects(ctx context.Context, c *client.Client, o objectRestore) (err error) {
	var r model.ObjectRestore
	switch {
	case o.cancel:
		r, err = c.CancelObjectRestore(ctx, o.keys[0], o.cluster)
	case o.backup != "":
		r, err = p.requestRestore(ctx, c, o)
	default:
		r, err = lastRestore(ctx, c, o)
	}
	if err != nil {
		return err
	}
	switch r, err = p.awaitRestore(ctx, c, r, o); {
	case ctx.Err() != nil:
		p.Errorf("The restore goes on. To follow it again: %s\n", restoreCommand(r.Cluster, r.Deployment))
		return ctx.Err()
	case err != nil:
		return err
	}
	return errors.Join(p.PrintReport(o.output, r, func() { p.printRestored(r) }), openLosses(ctx, c, r))
}

// awaitRestore follows a restore until the class serves its objects. A cancellation is an error unless it is wanted.
func (p commands) awaitRestore(ctx context.Context, c *client.Client, r model.ObjectRestore, o objectRestore) (model.ObjectRestore, error) {
	isFresh := !r.Step.HasEnded()
	r, err := p.followRestore(ctx, c, r, o.label(r.Deployment))
	switch {
	case err != nil:
	case r.Mends && r.Step == model.RestoreCanceled && !o.cancel:
		err = fmt.Errorf("the recovery in %s was canceled: %s", cli.Cell(r.Cluster), cli.Cell(r.Message))
	case r.Step == model.RestoreDone && isFresh && !r.Mends:
		err = p.awaitNewClaim(ctx, c, r)
	case r.Step == model.RestoreCanceled && !o.cancel:
		err = fmt.Errorf("the restore in %s was canceled, and no object has changed: %s", cli.Cell(r.Cluster), cli.Cell(r.Message))
	}
	return r, err
}

func restoreCommand(clusters string, keys ...string) string {
	command := "oprc-pm objects restore"
	for _, key := range keys {
		command += " " + shell.Quote(key)
	}
	return command + " --cluster " + cli.Cell(clusters)
}

// requestRestore shows what a restore would do, asks, and requests it. It asks nothing if that restore runs already.
func (p commands) requestRestore(ctx context.Context, c *client.Client, o objectRestore) (model.ObjectRestore, error) {
	r, warnings, err := c.RestoreObjects(ctx, o.keys[0], o.cluster, o.backup, true)
	if err != nil || r.ID != "" {
		return r, err
	}
	p.Warn("deployment/"+o.keys[0], warnings...)
	if r.Step.HasEnded() { // the site has no loss
		return r, nil
	}
	p.Errorf("%s", restorePreview(r, p.Now()))
	if !o.yes {
		if err := p.Confirm("nothing was restored"); err != nil {
			return r, err
		}
	}
	return requestShown(ctx, c, r)
}

// requestShown requests the restore of a preview. The id names its backup, even if a newer one is the latest by now.
func requestShown(ctx context.Context, c *client.Client, shown model.ObjectRestore) (model.ObjectRestore, error) {
	r, _, err := c.RestoreObjects(ctx, shown.Deployment, shown.Cluster, cmp.Or(shown.Backup.ID, model.LostBackup), false)
	return r, err
}

func restorePreview(r model.ObjectRestore, now time.Time) string {
	if r.Mends {
		return recoveryPreview(r)
	}
	var text strings.Builder
	b, claim := r.Backup, cli.Cell(r.Claim)
	fmt.Fprintf(&text, "This replaces all objects of deployment/%s in %s with backup %s\n(%s, %s, made %s ago).\n",
		r.Deployment, cli.Cell(r.Cluster), cli.Cell(b.ID), sitetext.BackupKind(b), model.Counted(b.Objects, "object"), cli.Age(now, &b.CreatedAt))
	if b.Merged {
		fmt.Fprintf(&text, "  Its last change was collected at %s.\n", localTime(b.CreatedAt))
	}
	if r.Replaces == "" {
		text.WriteString("  The present claim is gone or is being deleted, so its objects can't be saved.\n")
	} else {
		fmt.Fprintf(&text, "  Calls fail for some seconds. The present objects go into a backup, and stay on claim %s.\n", cli.Cell(r.Replaces))
	}
	switch old := r.Deletes; {
	case old == nil:
	case old.SavedAs != "":
		fmt.Fprintf(&text, "  It deletes claim %s, which an earlier restore replaced. Its objects are in backup %s, and are saved again.\n", claim, cli.Cell(old.SavedAs))
	default:
		fmt.Fprintf(&text, "  It backs up claim %s, which an earlier restore replaced, and then deletes it.\n", claim)
	}
	return text.String()
}

// lastRestore returns the restore that the user wants to follow.
func lastRestore(ctx context.Context, c *client.Client, o objectRestore) (none model.ObjectRestore, _ error) {
	all, err := c.ObjectRestores(ctx, o.keys[0], o.cluster)
	switch {
	case err != nil:
		return none, err
	case len(all) == 0:
		return none, cli.Usagef("there is no restore to follow; name a backup with --from-backup (oprc-pm objects backups %s lists them)", shell.Quote(o.keys[0]))
	case len(all) > 1:
		return none, cli.Usagef("%d clusters have a restore: choose one with --cluster", len(all))
	}
	return all[0], nil
}

// followRestore returns a restore once it has ended. It prints a line for each step, and for each obstacle.
func (p commands) followRestore(ctx context.Context, c *client.Client, r model.ObjectRestore, label string) (model.ObjectRestore, error) {
	var latest atomic.Pointer[model.ObjectRestore]
	end, said := func() {}, ""
	defer func() { end() }()
	for !r.Step.HasEnded() {
		latest.Store(new(r))
		if line := stepLine(r); line != said {
			end()
			p.Errorf("%s: %s\n", cli.Cell(r.Cluster), cli.Cell(label+line))
			said, end = line, p.showProgress(func() string { return "  " + cli.Cell(sitetext.RestoreState(*latest.Load())) })
		}
		wait.For(ctx, restorePoll)
		all, err := c.ObjectRestores(ctx, r.Deployment, r.Cluster)
		switch {
		case ctx.Err() != nil:
			return r, ctx.Err()
		case err != nil && cli.ExitCode(ctx, err) == cli.ExitUnavailable: // the next leader goes on
		case err != nil:
			return r, err
		case len(all) == 0 || all[0].ID != r.ID:
			return r, errors.New("the restore is no longer recorded; oprc-pm get events says how it has ended")
		default:
			r = all[0]
		}
	}
	return r, nil
}

func stepLine(r model.ObjectRestore) string {
	line := cmp.Or(map[model.RestoreStep]string{
		model.RestoreMending:   sitetext.RestoreState(model.ObjectRestore{Step: r.Step, Message: r.Message}),
		model.RestoreFilling:   "step 1 of 3: filling claim " + r.Claim + ", while the class serves",
		model.RestoreSwitching: "step 2 of 3: switching to the new claim",
		model.RestoreSaving:    "step 3 of 3: switched; saving the replaced objects",
		model.RestoreCanceling: "canceling",
	}[r.Step], string(r.Step))
	if r.Stuck && r.Step != model.RestoreCanceling {
		return "stuck, and still trying: " + r.Message
	}
	return line
}

// awaitNewClaim waits until the class runs on the claim of a restore that is done.
func (p commands) awaitNewClaim(ctx context.Context, c *client.Client, r model.ObjectRestore) error {
	defer p.showProgress(func() string { return "waiting for the data grid on the new claim" })()
	for begun := time.Now(); ; wait.For(ctx, restorePoll) {
		units, err := c.ListUnits(ctx, r.Deployment)
		units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Cluster != r.Cluster || u.Volume == nil })
		serves := func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning && u.LiveClaim() == r.Claim }
		switch {
		case err != nil, len(units) == 0, slices.ContainsFunc(units, serves):
			return err
		case time.Since(begun) > servePatience:
			return fmt.Errorf("the objects are restored, but the class does not run yet; see oprc-pm describe deployment %s", shell.Quote(r.Deployment))
		}
	}
}

func (p commands) printRestored(r model.ObjectRestore) {
	if r.Mends {
		p.printRecovered(r)
		return
	}
	if r.Step == model.RestoreCanceled {
		p.Printf("deployment/%s: the restore in %s is canceled, and no object has changed\n", r.Deployment, cli.Cell(r.Cluster))
		return
	}
	p.Printf("deployment/%s: %s has the %s of backup %s (restored in %s)\n  %s\n", r.Deployment, cli.Cell(r.Cluster), model.Counted(r.Backup.Objects, "object"),
		cli.Cell(r.Backup.ID), cli.HumanDuration(r.EndedAt.Sub(r.RequestedAt)), cli.Cell(r.Message))
	if r.SavedAs != "" {
		p.Printf("  to undo this: %s --from-backup %s\n", restoreCommand(r.Cluster, r.Deployment), cli.Cell(r.SavedAs))
		p.Printf("  to bring back objects that were written after the backup: oprc-pm objects import %s --cluster %s --from-backup replaced --prefix TEXT\n", shell.Quote(r.Deployment), cli.Cell(r.Cluster))
	}
}
