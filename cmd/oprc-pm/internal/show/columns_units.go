package show

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The columns with these titles need further documents, so a watch lacks them.
const versionTitle, resultTitle = "RUNS", "RESULT"

var unitColumns = []Column[revisiontext.UnitRow]{
	{"DEPLOYMENT", false, func(u revisiontext.UnitRow, _ time.Time) string { return u.DeploymentKey }},
	{"CLUSTER", false, func(u revisiontext.UnitRow, _ time.Time) string { return u.Cluster }},
	{"UNIT", false, func(u revisiontext.UnitRow, _ time.Time) string { return u.ID }},
	{"PHASE", false, func(u revisiontext.UnitRow, _ time.Time) string { return phaseText(u.UnitStatus, u.Marks) }},
	{"SINCE", false, func(u revisiontext.UnitRow, now time.Time) string { return cli.Age(now, &u.LastTransitionTime) }},
	{versionTitle, false, func(u revisiontext.UnitRow, _ time.Time) string { return u.Version }},
	{"MESSAGE", false, func(u revisiontext.UnitRow, _ time.Time) string { return UnitText(u.UnitStatus) }},
	{"GENERATION", true, func(u revisiontext.UnitRow, _ time.Time) string { return cli.UintText(u.Generation) }},
	{"REVISION", true, func(u revisiontext.UnitRow, _ time.Time) string { return unitRevision(u.UnitStatus) }},
	{"ATTEMPTS", true, func(u revisiontext.UnitRow, _ time.Time) string { return cli.UintText(uint64(u.Attempts)) }},
	{"NEXT RETRY", true, func(u revisiontext.UnitRow, now time.Time) string { return until(now, u.NextRetryAt) }},
	{"CRM ID", true, func(u revisiontext.UnitRow, _ time.Time) string { return u.CRMID }},
	{"DATA GRID", true, func(u revisiontext.UnitRow, _ time.Time) string { return u.Images.DataGrid }},
	{"GUARD", true, func(u revisiontext.UnitRow, _ time.Time) string { return u.Images.Guard }},
	{"CRM", true, func(u revisiontext.UnitRow, _ time.Time) string { return u.Site.CRM }},
	{"RESTART", true, func(u revisiontext.UnitRow, _ time.Time) string { return sitetext.Restart(u.UnitStatus, u.Site) }},
}

// unitDetailColumns are the columns of describe, which omits the deployment and shows full details.
var unitDetailColumns = []Column[model.UnitStatus]{
	{"CLUSTER", false, func(u model.UnitStatus, _ time.Time) string { return u.Cluster }},
	{"UNIT", false, func(u model.UnitStatus, _ time.Time) string { return u.ID }},
	{"PHASE", false, func(u model.UnitStatus, _ time.Time) string { return UnitPhaseText(u) }},
	{"SINCE", false, func(u model.UnitStatus, now time.Time) string { return cli.Age(now, &u.LastTransitionTime) }},
	{"REVISION", false, func(u model.UnitStatus, _ time.Time) string {
		if u.Revision == 0 {
			return ""
		}
		return unitRevision(u)
	}},
	{"ATTEMPTS", false, func(u model.UnitStatus, _ time.Time) string { return cli.UintText(uint64(u.Attempts)) }},
	{"NEXT RETRY", false, func(u model.UnitStatus, now time.Time) string { return until(now, u.NextRetryAt) }},
	{"LAST ERROR OR MESSAGE", false, func(u model.UnitStatus, _ time.Time) string { return UnitText(u) }},
}

// unitRevision returns the revision of a unit, with a mark until its cluster has accepted the
// change.
func unitRevision(u model.UnitStatus) string {
	if u.Runs != "" {
		return cli.UintText(u.Revision) + " (pending)"
	}
	return cli.UintText(u.Revision)
}

// until formats the time left until t.
func until(now time.Time, t *time.Time) string {
	switch {
	case t == nil || t.IsZero():
		return ""
	case t.After(now):
		return "in " + cli.HumanDuration(t.Sub(now))
	}
	return "now"
}

var revisionColumns = []Column[revisiontext.Row]{
	{"DEPLOYMENT", false, func(r revisiontext.Row, _ time.Time) string { return r.DeploymentKey }},
	{"REVISION", false, func(r revisiontext.Row, _ time.Time) string { return cli.UintText(r.Revision.Revision) }},
	{"GENERATION", false, func(r revisiontext.Row, _ time.Time) string { return cli.UintText(r.Generation) }},
	{"AGE", false, func(r revisiontext.Row, now time.Time) string { return cli.Age(now, &r.CreatedAt) }},
	{"GOOD SINCE", false, func(r revisiontext.Row, now time.Time) string { return cli.Age(now, r.GoodSince) }},
	{"CHANGED", false, func(r revisiontext.Row, _ time.Time) string { return r.Changed }},
	{resultTitle, false, func(r revisiontext.Row, _ time.Time) string { return r.Result }},
	{"CAUSE", false, func(r revisiontext.Row, _ time.Time) string { return r.Cause }},
	{"TEMPLATE", true, func(r revisiontext.Row, _ time.Time) string { return r.Template }},
	{"PACKAGE VERSION", true, func(r revisiontext.Row, _ time.Time) string { return cli.UintText(r.PackageResourceVersion) }},
	{senderTitle, true, func(r revisiontext.Row, _ time.Time) string { return senderName(r.ChangedBy) }},
}

var eventColumns = []Column[model.Event]{
	{"AGE", false, func(e model.Event, now time.Time) string { return cli.Age(now, &e.At) }},
	{"TYPE", false, func(e model.Event, _ time.Time) string { return string(e.Type) }},
	{"ABOUT", false, func(e model.Event, _ time.Time) string { return e.Kind + "/" + e.Name }},
	{"REASON", false, func(e model.Event, _ time.Time) string { return e.Reason }},
	{"CLUSTER", false, func(e model.Event, _ time.Time) string { return eventPlace(e) }},
	{"MESSAGE", false, func(e model.Event, _ time.Time) string { return e.Message }},
	{"SEQUENCE", true, func(e model.Event, _ time.Time) string { return cli.UintText(e.Sequence) }},
	{"AT", true, func(e model.Event, _ time.Time) string { return e.At.UTC().Format(time.RFC3339) }},
	{"UNIT", true, func(e model.Event, _ time.Time) string { return e.Unit }},
	{senderTitle, true, func(e model.Event, _ time.Time) string { return senderName(e.ChangedBy) }},
}

// qualifiedClass returns PACKAGE.CLASS; some CRMs report only the class.
func qualifiedClass(r model.DeploymentRecord) string {
	prefix := r.PackageName + "."
	if r.PackageName == "" || r.ClassKey == "" || strings.HasPrefix(r.ClassKey, prefix) {
		return r.ClassKey
	}
	return prefix + r.ClassKey
}

var recordColumns = []Column[model.DeploymentRecord]{
	{"CLUSTER", false, func(r model.DeploymentRecord, _ time.Time) string { return cli.Optional(r.ClusterName) }},
	{"ID", false, func(r model.DeploymentRecord, _ time.Time) string { return r.ID }},
	{"CLASS", false, func(r model.DeploymentRecord, _ time.Time) string { return qualifiedClass(r) }},
	{"CONDITION", false, func(r model.DeploymentRecord, _ time.Time) string { return r.Status.Condition }},
	{"PHASE", false, func(r model.DeploymentRecord, _ time.Time) string { return r.Status.Phase }},
	{"FUNCTIONS READY", false, func(r model.DeploymentRecord, _ time.Time) string { return readyFunctions(r) }},
	{"MESSAGE", false, func(r model.DeploymentRecord, _ time.Time) string { return cli.Optional(r.Status.Message) }},
	{"PACKAGE", true, func(r model.DeploymentRecord, _ time.Time) string { return r.PackageName }},
	{"ENVIRONMENT", true, func(r model.DeploymentRecord, _ time.Time) string { return r.TargetEnvironment }},
	{"PARTITIONS", true, func(r model.DeploymentRecord, _ time.Time) string { return cli.UintText(uint64(r.PartitionCount)) }},
	{"UPDATED", true, func(r model.DeploymentRecord, _ time.Time) string { return r.UpdatedAt }},
}

func readyFunctions(r model.DeploymentRecord) string {
	if len(r.Status.Functions) == 0 {
		return ""
	}
	ready := 0
	for _, f := range r.Status.Functions {
		if f.Ready != nil && *f.Ready {
			ready++
		}
	}
	return fmt.Sprintf("%d/%d", ready, len(r.Status.Functions))
}

// The keys of documents in lists and in the change stream.

func unitChangeKey(u model.UnitStatus) string {
	return u.DeploymentKey + "/" + u.Cluster + "/" + u.ID
}

func revisionKey(r model.Revision) string {
	return strconv.FormatUint(r.Revision, 10)
}

func revisionChangeKey(r model.Revision) string {
	return fmt.Sprintf("%s/%020d", r.DeploymentKey, r.Revision)
}

func eventPlace(e model.Event) string {
	if e.Clusters != nil {
		return model.Counted(len(*e.Clusters), "cluster")
	}
	return e.Cluster
}

func eventKey(e model.Event) string {
	return cli.UintText(e.Sequence)
}

func eventChangeKey(e model.Event) string {
	return fmt.Sprintf("%020d", e.Sequence)
}

func matchRevision(r model.Revision, query url.Values) bool {
	return admits(query, "deployment", r.DeploymentKey)
}

func matchEvent(e model.Event, query url.Values) bool {
	equal := func(parameter, value string) bool {
		return query.Get(parameter) == "" || strings.EqualFold(query.Get(parameter), value)
	}
	types := strings.Split(query.Get("type"), ",")
	wanted := query.Get("type") == "" || slices.ContainsFunc(types, func(t string) bool { return strings.EqualFold(strings.TrimSpace(t), string(e.Type)) })
	// since and before apply only to existing events: a change is always newer.
	return wanted && equal("kind", e.Kind) && equal("name", e.Name) && equal("reason", e.Reason) &&
		(query.Get("cluster") == "" || slices.Contains(e.Where(), query.Get("cluster"))) &&
		storage.EventSays(e, strings.ToLower(query.Get("text"))) && storage.EventBy(e, strings.ToLower(query.Get("by")))
}
