package revisiontext

import (
	"cmp"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Row is a revision in a table.
type Row struct {
	model.Revision
	// Result says how its rollout has ended, or how it stands.
	Result string `json:"result"`
}

// History returns the rows for a deployment's revisions, which are sorted from old to new. It gives each a cause.
func History(revisions []model.Revision, status *model.RolloutStatus) ([]Row, error) {
	rows := make([]Row, len(revisions))
	for i, r := range revisions {
		isRolledBack := i+1 < len(revisions) && revisions[i+1].IsReturn() && revisions[i+1].Revision == r.Revision+1
		rows[i] = Row{r, resultOf(r, status, isRolledBack)}
		if i == 0 || revisions[i-1].Revision+1 != r.Revision {
			rows[i].Cause = cmp.Or(r.Cause, Images(r))
			continue
		}
		changed, err := Cause(revisions[i-1], r)
		if err != nil {
			return nil, err
		}
		rows[i].Cause = strings.Trim(r.Cause+": "+changed, ": ")
	}
	return rows, nil
}

// withOrigin puts the revision's version, and the promotion that has brought it, in front of its cause.
func withOrigin(r model.Revision) string {
	origin := strings.Trim(r.PackageVersion+", "+r.Promotion, ", ")
	if origin == "" {
		return r.Cause
	}
	return strings.TrimSuffix("version "+origin+": "+r.Cause, ": ")
}

func resultOf(r model.Revision, status *model.RolloutStatus, isRolledBack bool) string {
	switch {
	case isRolledBack:
		return "rolled back"
	case status != nil && status.Revision == r.Revision:
		return State(status)
	case r.Rejected != nil:
		return "rejected"
	case r.GoodSince != nil && r.Provisional:
		return "passed, and replaced"
	case r.GoodSince != nil:
		return "complete"
	}
	return "unfinished"
}

// State says in one or two words how a rollout stands.
func State(s *model.RolloutStatus) string {
	switch {
	case s.Phase == model.RolloutComplete:
		return "complete"
	case s.Phase == model.RolloutProgressing:
		return "in progress"
	case s.Reason == model.RolloutAwaitingApproval, s.Reason == model.RolloutNoCanary:
		return "needs approval"
	case s.Phase == model.RolloutPaused:
		return "paused"
	case s.Reason == model.RolloutCheckFailed:
		return "check failed"
	}
	return "failed"
}
