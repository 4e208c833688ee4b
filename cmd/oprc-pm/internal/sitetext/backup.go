package sitetext

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// SizeText formats a number of bytes.
func SizeText(size int64) string { return humanize.IBytes(uint64(max(size, 0))) }

// LastBackup returns the age, the count and the size of a deployment's last backup, or "" if none are scheduled.
func LastBackup(d model.Deployment, now time.Time) string {
	s, text := d.BackupStatus, "none"
	switch {
	case d.EffectiveBackup() == nil:
		return ""
	case s.At.IsZero():
	case s.Clusters > 1:
		text = fmt.Sprintf("%d of %d clusters, the oldest %s ago, %s, %s", s.Clusters-s.Missing, s.Clusters, cli.Age(now, &s.At), model.Counted(s.Objects, "object"), SizeText(s.Size))
	default:
		text = fmt.Sprintf("%s ago, %s, %s", cli.Age(now, &s.At), model.Counted(s.Objects, "object"), SizeText(s.Size))
	}
	return text + map[string]string{
		model.ReasonObjectBackupFailed: " (the next one failed)", model.ReasonObjectBackupOverdue: " (overdue)",
		model.ReasonNoBackupDestination: " (no destination)", model.ReasonObjectBackupPinned: " (an earlier one is pinned)",
		model.ReasonBackupNeedsGuard: " (a unit without a guard has none)",
	}[d.BackedUp().Reason]
}
