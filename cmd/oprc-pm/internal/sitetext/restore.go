package sitetext

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// A table has at most maxRestores rows, and leaves out the restores that ended more than recentRestore ago.
const maxRestores, recentRestore = 10, 24 * time.Hour

// BackupKind says why a backup was made. For one before a change, it is the name that --from-backup takes.
func BackupKind(b model.ObjectBackup) string {
	if b.Before != 0 {
		return fmt.Sprint("before-", b.Before)
	}
	return b.Kind()
}

// RestoreState says what a restore does or waits for, or how it has ended.
func RestoreState(r model.ObjectRestore) string {
	text := cmp.Or(r.Message, map[model.RestoreStep]string{
		model.RestoreMending: "looking for open losses", model.RestoreFilling: "checking the backup", model.RestoreSwitching: "moving the data grid to claim " + r.Claim, model.RestoreSaving: "opening the replaced claim",
	}[r.Step])
	switch {
	case r.Objects > 0 && r.Step == model.RestoreFilling:
		return fmt.Sprintf("%s (%d of %d)", text, r.Objects, r.Backup.Objects)
	case r.Objects > 0:
		return fmt.Sprintf("%s (%d so far)", text, r.Objects)
	}
	return text
}

// RestoreStep names the step of a restore, and says whether it is stuck.
func RestoreStep(r model.ObjectRestore) string {
	if r.Stuck {
		return string(r.Step) + ", STUCK"
	}
	return string(r.Step)
}

// Restores is the table of the restores that are stuck, that run, and that have just ended, in this order.
func Restores(all []model.ObjectRestore, now time.Time) cli.Table {
	all = slices.DeleteFunc(slices.Clone(all), func(r model.ObjectRestore) bool { return r.Step.HasEnded() && now.Sub(r.EndedAt) > recentRestore })
	rank := func(r model.ObjectRestore) int { return slices.Index([]bool{r.Stuck, !r.Step.HasEnded(), true}, true) }
	slices.SortStableFunc(all, func(a, b model.ObjectRestore) int { return rank(a) - rank(b) })
	t := cli.Table{Header: []string{"CLUSTER", "BACKUP", "STEP", "AGE", "MESSAGE"}}
	for _, r := range all[:min(len(all), maxRestores)] {
		t.Rows = append(t.Rows, []string{cli.Cell(r.Cluster), cli.Cell(cmp.Or(r.Backup.ID, model.LostBackup)), cli.Cell(RestoreStep(r)), cli.Age(now, &r.RequestedAt), cli.Cell(RestoreState(r))})
	}
	if more := len(all) - maxRestores; more > 0 {
		t.Rows = append(t.Rows, []string{fmt.Sprintf("(%d more)", more), "", "", "", ""})
	}
	return t
}
