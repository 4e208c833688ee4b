package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// report is what a deployment's status says about its backups. Each change costs a write, so it holds nothing that
// changes only because time passes.
type report struct {
	incarnation string
	status      model.BackupStatus
	condition   model.Condition
}

// reportsPerInterval limits how often per backup interval a status is written if only its numbers have changed. In a
// large fleet, some site has always just been backed up, so the numbers change constantly.
const reportsPerInterval = 24

// publish computes a new report. If the report should replace the stored one, publish notifies the dispatcher, the part
// of the leader that writes the deployment's status.
func (k *keeper) publish() {
	s := k.subject.Load()
	k.publishFailures(s)
	next := report{incarnation: incarnationOf(&s.Deployment)}
	if err := k.deps.Archive.CheckConfigured(); err != nil {
		next.condition = condition(model.ConditionFalse, model.ReasonNoBackupDestination, "%v", err)
	} else {
		next.status = k.status(s)
		next.condition = k.evaluateCondition(s, next.status)
	}
	switch {
	case next == k.report:
	case !k.listed && time.Since(k.began) < listTimeout, !k.listed && !model.BackupNeedsAttention(next.condition.Reason):
		// Keep the stored status until this leader has finished its first listing of the backups, because until then
		// the stored status is more accurate. Replace it only if the listing has exceeded its timeout and the backups
		// need attention.
	case next.condition == k.report.condition && len(k.series) > 1 && time.Now().Before(k.quietUntil):
	default:
		k.quietUntil = time.Now().Add(s.interval() / reportsPerInterval)
		k.setReport(next)
		k.deps.OnReportChanged(k.key)
	}
}

// publishFailures records each cluster's current backup failure, if any, and notifies the dispatcher if a unit record
// may need updating.
func (k *keeper) publishFailures(s *Subject) {
	failures, isNews := map[string]string{}, false
	k.mu.Lock()
	behind := k.behind
	k.mu.Unlock()
	for _, one := range k.series {
		switch {
		case one.failure != nil:
			failures[one.cluster] = withoutCluster(ViewerMessage(one.failure), one.cluster)
		case behind[one.cluster] != "":
			failures[one.cluster] = behind[one.cluster]
		case !one.due(s):
			failures[one.cluster] = ""
		}
		isNews = isNews || (failures[one.cluster] == "") != (k.failures[one.cluster] == "")
	}
	for i := range s.Units { // an earlier leader may have recorded a failure
		_, is := failures[s.Units[i].Cluster]
		_, was := k.failures[s.Units[i].Cluster]
		isNews = isNews || is && !was && s.Units[i].BackupFailure != ""
	}
	k.mu.Lock()
	k.failures = failures
	k.mu.Unlock()
	if isNews {
		k.deps.OnReportChanged(k.key)
	}
}

func (k *keeper) setReport(r report) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.report = r
}

func (k *keeper) status(s *Subject) model.BackupStatus {
	sum, listed := model.BackupStatus{Clusters: len(k.series)}, false
	for _, one := range k.series {
		sum.OverdueAt = earlier(sum.OverdueAt, one.deadline(s))
		listed = listed || slices.ContainsFunc(one.summaries, func(f listingSummary) bool { return f.number != 0 })
		if b := one.newest(); b.ID == "" {
			sum.Missing++
		} else {
			sum.At, sum.Objects, sum.Size = earlier(sum.At, b.CreatedAt), sum.Objects+b.Objects, sum.Size+b.Size
		}
	}
	if !listed && (!k.listed || k.unlisted != nil) && !s.BackupStatus.At.IsZero() {
		return s.BackupStatus // the previous leader knew more
	}
	return sum
}

// evaluateCondition returns the deployment's BackedUp condition. Its message explains the first cluster in the worst
// state, and counts the other clusters in that state.
func (k *keeper) evaluateCondition(s *Subject, status model.BackupStatus) model.Condition {
	var overdue, failed []*series
	pinned, untried := "", false
	for _, one := range k.series {
		if time.Now().After(one.deadline(s)) {
			overdue = append(overdue, one)
		}
		if one.failure != nil {
			failed = append(failed, one)
		}
		untried = untried || one.retryAt.IsZero() && one.due(s)
		for _, f := range one.summaries {
			if f.pinned != "" {
				pinned = max(pinned, f.pinned+ofCluster(one.cluster))
			}
		}
	}
	switch before := s.BackedUp(); {
	case len(overdue) > 0:
		return condition(model.ConditionFalse, model.ReasonObjectBackupOverdue, "%s", k.explain(overdue, "is overdue"))
	case len(failed) > 0:
		return condition(model.ConditionFalse, model.ReasonObjectBackupFailed, "%s", k.explain(failed, "failed, and will be retried"))
	case untried && before.Reason == model.ReasonObjectBackupFailed && slices.ContainsFunc(k.series, (*series).isRunning):
		return condition(before.Status, before.Reason, "%s", before.Message) // a change of leader fixes nothing
	case len(s.unguarded()) > 0:
		return condition(model.ConditionFalse, model.ReasonBackupNeedsGuard, "the objects in %s are not backed up, because the default backups need a guard", model.NameList(s.unguarded()))
	case status.Clusters == 0:
		return condition(model.ConditionUnknown, model.ReasonAwaitingBackup, "no data grid has run yet")
	case status.Missing > 0:
		return condition(model.ConditionUnknown, model.ReasonAwaitingBackup, "%s", k.awaited(status))
	case pinned != "":
		return condition(model.ConditionTrue, model.ReasonObjectBackupPinned, "backups are on time, but objects vanished after backup %s, which is pinned", pinned)
	}
	return condition(model.ConditionTrue, model.ReasonObjectsBackedUp, "backups are on time, and were read back")
}

func (k *keeper) awaited(status model.BackupStatus) string {
	if start := k.series[0].summaries[0].notBefore; time.Now().Before(start) {
		return "an earlier deployment has left backups; to leave time for a restore, new ones begin at " + start.UTC().Format(time.RFC3339)
	}
	if status.Clusters == 1 {
		return "the first backup is not complete yet"
	}
	return fmt.Sprintf("the first backup is not complete yet in %d of %d clusters", status.Missing, status.Clusters)
}

func (k *keeper) explain(all []*series, what string) string {
	first, why := all[0], "it is running, or waits for its turn or for a destination"
	if cause := cmp.Or(first.failure, k.unlisted); k.offline(first) {
		why = "the cluster is offline"
	} else if cause != nil {
		why = withoutCluster(ViewerMessage(cause), first.cluster)
	}
	more := ""
	if len(all) > 1 {
		more = fmt.Sprintf(" (and of %d more)", len(all)-1)
	}
	return fmt.Sprintf("the backup%s%s %s: %s", ofCluster(first.cluster), more, what, why)
}

// withoutCluster removes the prefix "cluster NAME: " from a message, for use in a text that already names the cluster.
func withoutCluster(message, cluster string) string {
	return strings.TrimPrefix(message, "cluster "+cluster+": ")
}

// ViewerMessage describes a failure for users with the viewer role, who may see neither object ids nor a node's
// internal details.
func ViewerMessage(err error) string {
	known, is := errors.AsType[*model.Error](err)
	switch code := model.CodeOf(err); {
	case code == model.CodeClusterFailed, code == model.CodeTooLarge:
		return "the data grid does not return all objects; oprc-pm objects backups --now says more"
	case is && code != model.CodeInternal:
		return fmt.Sprintf("%.500s", known.Message)
	case code == model.CodeClusterUnavailable, code == model.CodeClusterTimeout:
		return "a cluster does not answer"
	}
	return "the leader's log has the cause"
}

func condition(status model.ConditionStatus, reason, format string, args ...any) model.Condition {
	return model.Condition{Type: model.ConditionBackedUp, Status: status, Reason: reason, Message: fmt.Sprintf(format, args...)}
}
