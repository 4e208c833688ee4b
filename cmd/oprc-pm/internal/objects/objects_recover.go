package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// This file has what the commands say about losses. The leader recovers them, see package restore.

// Of the conflicts of a loss, the first shownValues come with their values.
const shownValues = 5

const recoveryText = "The site keeps all entries that it has written. If it has none, the newest loss is restored, and calls fail for some seconds.\n"

func localTime(at time.Time) string { return at.Local().Format("2006-01-02 15:04:05 MST") }

// reachOf says how far a loss reaches, and which writes nothing has.
func reachOf(b model.ObjectBackup) string {
	text := fmt.Sprintf("backup %s (%s) reaches until %s", cli.Cell(b.ID), model.Counted(b.Objects, "object"), localTime(b.Loss.Until))
	if b.Loss.KnownFrom.After(b.Loss.Until) {
		text += "; the site's writes are known again from " + localTime(b.Loss.KnownFrom)
	}
	return text
}

func recoveryPreview(r model.ObjectRestore) string {
	text := fmt.Sprintf("This brings back the objects that deployment/%s has lost in %s:\n", r.Deployment, cli.Cell(r.Cluster))
	if len(r.Losses) == 0 {
		text += "  the leader has yet to compare the new volume with the former one\n"
	}
	for _, b := range r.Losses {
		text += "  " + reachOf(b) + "\n"
	}
	return text + recoveryText
}

func (p commands) previewRecoveries(g *many.Group, previews []model.ObjectRestore) {
	t := cli.Table{Header: []string{"CLUSTER", "DEPLOYMENT", "LOSS", "OBJECTS", "REACHES UNTIL", "KNOWN AGAIN FROM"}}
	for _, r := range previews {
		if len(r.Losses) == 0 {
			t.Rows = append(t.Rows, []string{cli.Cell(r.Cluster), cli.Cell(r.Deployment), "(not decided yet)", "", "", ""})
		}
		for _, b := range r.Losses {
			t.Rows = append(t.Rows, []string{cli.Cell(r.Cluster), cli.Cell(r.Deployment), cli.Cell(b.ID), strconv.Itoa(b.Objects), localTime(b.Loss.Until), localTime(b.Loss.KnownFrom)})
		}
	}
	p.Errorf("This brings back the objects that %s lost, and leaves the other clusters alone:\n", model.Counted(len(g.Clusters), "cluster"))
	t.Write(p.Err)
	p.Errorf("%s", recoveryText)
}

// keepOfflineLosses leaves among the offline clusters only those that may have a loss. The others need nothing, so they
// get the check of all clusters, which asks no site.
func keepOfflineLosses(ctx context.Context, c *client.Client, g *many.Group) {
	g.Offline = slices.DeleteFunc(g.Offline, func(cluster string) bool {
		for _, key := range g.KeysIn(cluster) {
			if r, _, err := c.RestoreObjects(ctx, key, cluster, model.LostBackup, true); err != nil || !r.Step.HasEnded() {
				return false
			}
		}
		g.Clusters = append(g.Clusters, cluster)
		return true
	})
}

func (p commands) printRecovered(r model.ObjectRestore) {
	subject := "deployment/" + r.Deployment + ": "
	switch {
	case r.Step == model.RestoreCanceled:
		p.Printf("%sthe recovery in %s is canceled, and its losses stay open\n", subject, cli.Cell(r.Cluster))
		return
	case len(r.Losses) == 0:
		p.Printf("%s%s has no open loss\n", subject, cli.Cell(r.Cluster))
		return
	}
	var done []string
	if !r.SwitchedAt.IsZero() {
		done = append(done, fmt.Sprintf("got the %s of backup %s by a restore", model.Counted(r.Backup.Objects, "object"), cli.Cell(r.Backup.ID)))
	}
	if r.Added > 0 || len(done) == 0 {
		done = append(done, "got the missing entries of "+model.Counted(r.Added, "object"))
	}
	text := fmt.Sprintf("%s%s %s (in %s)\n", subject, cli.Cell(r.Cluster), strings.Join(done, ", and "), cli.HumanDuration(r.EndedAt.Sub(r.RequestedAt)))
	for _, b := range r.Losses {
		state := "recovered"
		if b.IsOpenLoss() {
			state = "still open"
		}
		text += "  " + state + ": " + reachOf(b) + "\n"
	}
	p.Printf("%s", text)
}

// openLosses returns an error that names the conflicts of each loss that a recovery has left open, or nil.
func openLosses(ctx context.Context, c *client.Client, r model.ObjectRestore) (failures error) {
	if r.Step != model.RestoreDone || !slices.ContainsFunc(r.Losses, func(b model.ObjectBackup) bool { return b.IsOpenLoss() }) {
		return nil
	}
	listed, _, _ := c.ObjectBackups(ctx, r.Deployment, r.Cluster) // without it, the counts must do
	for _, b := range r.Losses {
		if at := slices.IndexFunc(listed, func(now model.ObjectBackup) bool { return now.ID == b.ID }); at >= 0 && b.IsOpenLoss() {
			b = listed[at]
		}
		if b.IsOpenLoss() {
			failures = errors.Join(failures, errors.New(conflictText(r, b)))
		}
	}
	return failures
}

func conflictText(r model.ObjectRestore, b model.ObjectBackup) string {
	where := shell.Quote(r.Deployment) + " --cluster " + r.Cluster
	dismiss := fmt.Sprintf("to close the loss as it is: oprc-pm objects backups %s --dismiss %s", where, b.ID)
	if b.Damaged {
		return fmt.Sprintf("backup %s is damaged, so its loss stays open\n%s", b.ID, dismiss)
	}
	lines := []string{fmt.Sprintf("the loss in backup %s stays open, because of %s; %s keeps its own values", b.ID, model.Counted(b.Loss.Conflicts, "conflict"), r.Cluster)}
	var others []string
	for i, conflict := range b.Loss.Examples {
		place := cli.Cell(conflict.ID) + ", entry " + cli.Cell(conflict.Key)
		switch {
		case i >= shownValues:
			others = append(others, cli.Cell(conflict.ID))
		case conflict.Present == nil:
			lines = append(lines, fmt.Sprintf("  %s: lost %s, and no import can write this object", place, cli.Cell(conflict.Lost)))
		default:
			lines = append(lines, fmt.Sprintf("  %s: lost %s, and the site has %s", place, cli.Cell(conflict.Lost), cli.Cell(*conflict.Present)))
		}
	}
	if len(others) > 0 {
		more := ""
		if b.Loss.Conflicts > len(b.Loss.Examples) {
			more = ", and more"
		}
		lines = append(lines, "  also in "+strings.Join(slices.Compact(others), ", ")+more)
	}
	return strings.Join(append(lines, fmt.Sprintf("to see the lost values: oprc-pm objects export %s --from-backup %s", where, b.ID), dismiss), "\n")
}

func (p commands) dismissLoss(ctx context.Context, c *client.Client, key, cluster, id, output string) error {
	b, err := c.DismissLoss(ctx, key, cluster, id)
	if err != nil {
		return fmt.Errorf("dismiss a loss of deployment/%s: %w", key, err)
	}
	return p.PrintReport(output, b, func() {
		p.Printf("deployment/%s: the loss of %s is closed, and backup %s stays pinned\n", key, cli.Cell(b.Cluster), cli.Cell(b.ID))
	})
}

// closeImported backs up a site with an open loss after an import from a backup. Only a backup can show that the loss is recovered.
func (p commands) closeImported(ctx context.Context, c *client.Client, im *objectImport) {
	listed, _, _ := c.ObjectBackups(ctx, im.key, im.cluster) // otherwise the next scheduled backup closes the loss
	at := slices.IndexFunc(listed, func(b model.ObjectBackup) bool { return b.IsOpenLoss() })
	if at < 0 {
		return
	}
	if _, _, err := p.makeBackup(ctx, c, im.key, cmp.Or(im.cluster, listed[at].Cluster)); err != nil {
		p.Warn("deployment/"+im.key, "the site's loss stays open until its next backup: "+err.Error())
	}
}
