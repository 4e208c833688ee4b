package show

import (
	"cmp"
	"fmt"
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

var packageColumns = []Column[model.Package]{
	{"NAME", false, func(p model.Package, _ time.Time) string { return p.Name }},
	{"VERSION", false, func(p model.Package, _ time.Time) string { return cli.Optional(p.Version) }},
	{"CLASSES", false, func(p model.Package, _ time.Time) string { return strconv.Itoa(len(p.Classes)) }},
	{"FUNCTIONS", false, func(p model.Package, _ time.Time) string { return strconv.Itoa(len(p.Functions)) }},
	{"TAGS", false, func(p model.Package, _ time.Time) string { return strings.Join(p.Metadata.Tags, ",") }},
	{"AGE", false, func(p model.Package, now time.Time) string { return cli.Age(now, p.CreatedAt) }},
	{"DEPENDENCIES", true, func(p model.Package, _ time.Time) string { return strings.Join(p.Dependencies, ",") }},
	{"GENERATION", true, func(p model.Package, _ time.Time) string { return cli.UintText(p.Generation) }},
	{"RESOURCE VERSION", true, func(p model.Package, _ time.Time) string { return cli.UintText(p.ResourceVersion) }},
	{"DESCRIPTION", true, func(p model.Package, _ time.Time) string {
		return cli.Shorten(cli.Optional(p.Metadata.Description), 60)
	}},
	{"CHANGED BY", true, func(p model.Package, _ time.Time) string { return senderName(p.ChangedBy) }},
}

var deploymentColumns = []Column[model.Deployment]{
	{"KEY", false, func(d model.Deployment, _ time.Time) string { return d.Key }},
	{"PACKAGE", false, func(d model.Deployment, _ time.Time) string { return packageText(&d) }},
	{"CLASS", false, func(d model.Deployment, _ time.Time) string { return d.ClassKey }},
	{"CONDITION", false, func(d model.Deployment, _ time.Time) string { return ConditionText(d) }},
	{"ENVIRONMENTS", false, func(d model.Deployment, _ time.Time) string { return environmentsText(d) }},
	{"AGE", false, func(d model.Deployment, now time.Time) string { return cli.Age(now, d.CreatedAt) }},
	{"OBJECTS IN", false, objectPlaces},
	{"GENERATION", true, func(d model.Deployment, _ time.Time) string { return cli.UintText(d.Generation) }},
	{"OBSERVED", true, func(d model.Deployment, _ time.Time) string { return cli.UintText(d.ObservedGeneration) }},
	{"RESOURCE VERSION", true, func(d model.Deployment, _ time.Time) string { return cli.UintText(d.ResourceVersion) }},
	{"LAST ERROR", true, func(d model.Deployment, _ time.Time) string { return cli.Optional(d.Status).LastError }},
	{"WHY", true, func(d model.Deployment, _ time.Time) string { return d.Summary().Why }},
	{"CHANGED BY", true, func(d model.Deployment, _ time.Time) string { return senderName(d.ChangedBy) }},
	{"ROLLED BACK TO", true, func(d model.Deployment, _ time.Time) string {
		if d.PinnedTo() == 0 {
			return ""
		}
		return "revision " + cli.UintText(d.PinnedTo())
	}},
	{"LAST BACKUP", true, sitetext.LastBackup},
	{"GROUP", true, func(d model.Deployment, _ time.Time) string { return d.Group() }},
}

// packageText names a deployment's package, with the version that it pins.
func packageText(d *model.Deployment) string {
	return strings.TrimSuffix(d.PackageName+"@"+d.Pin(), "@")
}

// objectPlaces reports that objects are on a volume, or how many data grids hold them in memory.
func objectPlaces(d model.Deployment, _ time.Time) string {
	if d.Persistent().Status == model.ConditionTrue {
		return "volume"
	}
	if d.Status == nil || d.Status.ObjectPlaces == 0 {
		return ""
	}
	return model.Counted(int(d.Status.ObjectPlaces), "place") + unverified(d)
}

// unverified marks a number of places above 1 that rests on the plan alone.
func unverified(d model.Deployment) string {
	if d.Status.ObjectPlaces > 1 && d.Replicated().Status != model.ConditionTrue {
		return " (not verified)"
	}
	return ""
}

// ConditionText says DELETING until the last unit of a deleted deployment is
// gone, and marks a state that is of an older generation, or that an unreachable
// cluster can't confirm.
func ConditionText(d model.Deployment) string {
	switch {
	case d.DeletionRequestedAt != nil:
		return "DELETING"
	case d.Condition == "":
		return string(model.DeploymentPending)
	case d.ObservedGeneration > 0 && d.ObservedGeneration < d.Generation:
		return string(d.Condition) + " (old)"
	case d.IsWithdrawn():
		return string(d.Condition) + " (withdrawn)"
	case d.Condition == model.DeploymentDeploying && stoppedText(d.RolloutStatus) != "":
		return string(d.Condition) + " (" + stoppedText(d.RolloutStatus) + ")"
	case d.IsEvicted():
		return string(d.Condition) + " (evicted)"
	case d.VolumeHasRoom().Reason == model.ReasonVolumeFull:
		return string(d.Condition) + " (volume full)"
	case d.VolumeHasRoom().Reason == model.ReasonVolumeWasFull:
		return string(d.Condition) + " (volume was full)"
	case d.Answers().Status == model.ConditionFalse:
		return string(d.Condition) + " (failing)"
	case d.GatewayReaches().Status == model.ConditionFalse:
		return string(d.Condition) + " (gateway fails)"
	case d.ObjectsKept().Reason == model.ReasonObjectsLost:
		return string(d.Condition) + " (objects lost)"
	case d.RolledBack() != nil:
		return string(d.Condition) + " (rolled back)"
	case d.Condition == model.DeploymentRunning && d.Delivered().Status == model.ConditionFalse:
		return string(d.Condition) + " (delivery stuck)"
	case d.Summary().State == model.StateUnconfirmed && d.Sites() != nil:
		return string(d.Condition) + " (site offline)"
	case d.Summary().State == model.StateUnconfirmed:
		return string(d.Condition) + " (unconfirmed)"
	case d.Condition == model.DeploymentRunning && model.BackupNeedsAttention(d.BackedUp().Reason):
		return string(d.Condition) + " (not backed up)"
	case (d.Condition == model.DeploymentDown || d.Condition == model.DeploymentRunning && d.Sites() != nil) && d.Summary().State == model.StateDegraded:
		return string(d.Condition) + " (degraded)" // it runs in some of its clusters
	}
	return string(d.Condition)
}

// stoppedText says why a rollout does not move, or returns "".
func stoppedText(s *model.RolloutStatus) string {
	switch {
	case s == nil:
	case s.Phase == model.RolloutFailed, s.Phase == model.RolloutRolledBack:
		return "rollout failed"
	case s.Phase == model.RolloutPaused:
		return revisiontext.State(s)
	case s.Cause == model.CauseWindow:
		return "waits for windows"
	}
	return ""
}

// environmentsText lists the clusters of a deployment, and marks those of a change that is held.
func environmentsText(d model.Deployment) string {
	if sites := d.Sites(); sites != nil {
		return sites.ServingText()
	}
	if d.Status == nil || len(d.Status.HeldIn) == 0 {
		return strings.Join(environmentsOf(d), ",")
	}
	text := strings.Join(d.Status.HeldIn, ",")
	if coming := slices.DeleteFunc(slices.Clone(d.Status.SelectedEnvs), func(c string) bool { return slices.Contains(d.Status.HeldIn, c) }); len(coming) > 0 {
		text += " (waits: " + strings.Join(coming, ",") + ")"
	}
	return text
}

// environmentsOf returns where a deployment runs, or else where it should run.
func environmentsOf(d model.Deployment) []string {
	if d.Status != nil && len(d.Status.SelectedEnvs) > 0 {
		return d.Status.SelectedEnvs
	}
	return d.TargetEnvs
}

var classColumns = []Column[model.Class]{
	{"KEY", false, func(c model.Class, _ time.Time) string { return c.Key }},
	{"FUNCTIONS", false, func(c model.Class, _ time.Time) string {
		names := make([]string, len(c.FunctionBindings))
		for i, binding := range c.FunctionBindings {
			names[i] = binding.Name
		}
		return cli.Shorten(strings.Join(names, ","), 60)
	}},
	{"CONSISTENCY", false, func(c model.Class, _ time.Time) string { return string(cli.Optional(c.StateSpec).ConsistencyModel) }},
	{"DESCRIPTION", true, func(c model.Class, _ time.Time) string { return cli.Shorten(cli.Optional(c.Description), 60) }},
}

// functionRow is a function with its package, if that was read.
type functionRow struct {
	model.Function
	Package string `json:"package"`
}

var functionColumns = []Column[functionRow]{
	{"KEY", false, func(f functionRow, _ time.Time) string { return f.Key }},
	{"TYPE", false, func(f functionRow, _ time.Time) string { return string(f.FunctionType) }},
	{"IMAGE", false, func(f functionRow, _ time.Time) string { return revisiontext.CodeOf(f.ProvisionConfig) }},
	{"DESCRIPTION", true, func(f functionRow, _ time.Time) string { return cli.Shorten(cli.Optional(f.Description), 60) }},
	{"PACKAGE", true, func(f functionRow, _ time.Time) string { return f.Package }},
}

var memberColumns = []Column[storage.Member]{
	// A node that could not report its name is shown by its address.
	{"NAME", false, func(m storage.Member, _ time.Time) string { return cmp.Or(m.Name, m.ClusterAddr) }},
	{"ROLE", false, func(m storage.Member, _ time.Time) string {
		if !m.Alive {
			return "" // unknown
		}
		return string(m.Role)
	}},
	{"VOTER", false, func(m storage.Member, _ time.Time) string { return cli.YesNo(m.Voter) }},
	{"ALIVE", false, func(m storage.Member, _ time.Time) string { return cli.YesNo(m.Alive) }},
	{"HTTP", false, func(m storage.Member, _ time.Time) string { return m.HTTPAddr }},
	{"CONTACT", false, func(m storage.Member, _ time.Time) string {
		if !m.Alive || m.LastContactMS < 0 {
			return ""
		}
		return (time.Duration(m.LastContactMS) * time.Millisecond).String()
	}},
	{"APPLIED", false, func(m storage.Member, _ time.Time) string { return cli.UintText(m.AppliedIndex) }},
	{"DIGEST", false, func(m storage.Member, _ time.Time) string {
		if m.Digest == "" {
			return ""
		}
		return m.Digest[:min(len(m.Digest), 12)] + "@" + cli.UintText(m.DigestIndex)
	}},
	{"ERROR", false, func(m storage.Member, _ time.Time) string { return m.Error }},
	{"ID", true, func(m storage.Member, _ time.Time) string { return m.ID }},
	{"CLUSTER", true, func(m storage.Member, _ time.Time) string { return m.ClusterAddr }},
	{"TERM", true, func(m storage.Member, _ time.Time) string { return cli.UintText(m.Term) }},
	{"COMMIT", true, func(m storage.Member, _ time.Time) string { return cli.UintText(m.CommitIndex) }},
	{"VERSION", true, func(m storage.Member, _ time.Time) string { return m.Version }},
}

var runtimeStateColumns = []Column[model.RuntimeState]{
	{"KEY", false, func(s model.RuntimeState, _ time.Time) string { return s.Key }},
	{"CLASS", false, func(s model.RuntimeState, _ time.Time) string { return s.ClassKey }},
	{"DEPLOYMENT", false, func(s model.RuntimeState, _ time.Time) string { return s.DeploymentID }},
	{"STATUS", false, func(s model.RuntimeState, _ time.Time) string { return s.Status }},
	{"HEALTH", false, func(s model.RuntimeState, _ time.Time) string { return s.Health }},
	{"UPDATED", false, func(s model.RuntimeState, now time.Time) string {
		if text := cli.Age(now, s.LastUpdated); text != "" {
			return text + " ago"
		}
		return ""
	}},
	{"CLUSTER", true, func(s model.RuntimeState, _ time.Time) string { return s.Cluster }},
	{"CPU", true, measured(func(m model.RuntimeMetrics) string { return fmt.Sprintf("%.4g", m.CPUUsage) })},
	{"MEMORY", true, measured(func(m model.RuntimeMetrics) string { return fmt.Sprintf("%.0fMi", m.MemoryUsage/(1<<20)) })},
	{"REQUESTS", true, measured(func(m model.RuntimeMetrics) string { return cli.UintText(m.RequestCount) })},
	{"ERRORS", true, measured(func(m model.RuntimeMetrics) string { return cli.UintText(m.ErrorCount) })},
	{"LATENCY", true, measured(func(m model.RuntimeMetrics) string { return fmt.Sprintf("%.4gms", m.AverageLatency) })},
}

// measured returns a cell that is empty if nobody has reported metrics. The platform's CRM reports none.
func measured(text func(model.RuntimeMetrics) string) func(model.RuntimeState, time.Time) string {
	return func(s model.RuntimeState, _ time.Time) string {
		if s.Metrics == (model.RuntimeMetrics{}) {
			return ""
		}
		return text(s.Metrics)
	}
}
