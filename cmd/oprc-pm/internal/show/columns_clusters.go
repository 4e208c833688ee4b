package show

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/model"
)

// clusterRow is a cluster in either its listed or its stored form. Only the stored form may omit
// the weight.
type clusterRow struct {
	model.ClusterInfo
	Weight     *uint32                 `json:"weight"`
	Kubernetes model.ClusterKubernetes `json:"kubernetes"`
}

var clusterColumns = []Column[clusterRow]{
	{"NAME", false, func(c clusterRow, _ time.Time) string { return c.Name }},
	{"STATUS", false, func(c clusterRow, _ time.Time) string { return clusterStatus(c) }},
	{"NODES", false, func(c clusterRow, _ time.Time) string { return nodesText(c.Health) }},
	{"AVAILABILITY", false, func(c clusterRow, _ time.Time) string {
		if c.Health.Availability == nil {
			return ""
		}
		return strconv.FormatFloat(*c.Health.Availability, 'g', 6, 64)
	}},
	{"UNITS", false, func(c clusterRow, _ time.Time) string {
		if c.Capacity != nil {
			return fmt.Sprintf("%d/%d", c.Units, *c.Capacity)
		}
		return strconv.Itoa(c.Units)
	}},
	{"CIRCUIT", false, func(c clusterRow, _ time.Time) string { return c.Health.Circuit }},
	{"SINCE", false, func(c clusterRow, now time.Time) string { return cli.Age(now, c.Health.Since) }},
	{"LAST SEEN", false, func(c clusterRow, now time.Time) string {
		if c.Health.LastSeen.IsZero() || c.Health.Status == model.ClusterUnknown {
			return ""
		}
		if c.Health.Stale {
			return cli.HumanDuration(now.Sub(c.Health.LastSeen)) + " ago, stale"
		}
		return cli.HumanDuration(now.Sub(c.Health.LastSeen)) + " ago"
	}},
	{agentTitle, true, func(c clusterRow, now time.Time) string { return sitetext.Agent(c.Health.Agent, now) }},
	{windowTitle, true, func(c clusterRow, now time.Time) string { return sitetext.Window(c.ClusterInfo, now) }},
	{"REASON", false, func(c clusterRow, _ time.Time) string { return sitetext.Reason(c.ClusterInfo) }},
	{"PROTOCOL", true, func(c clusterRow, _ time.Time) string { return string(c.Protocol) }},
	{"URL", true, func(c clusterRow, _ time.Time) string { return c.BaseURL }},
	{"LABELS", true, func(c clusterRow, _ time.Time) string { return labelsText(c.Labels) }},
	{"ENVIRONMENTS", true, func(c clusterRow, _ time.Time) string { return strings.Join(c.Environments, ",") }},
	{"WEIGHT", true, func(c clusterRow, _ time.Time) string { return weightText(c) }},
	{"MANAGED BY", true, func(c clusterRow, _ time.Time) string { return string(c.ManagedBy) }},
	{"CRM VERSION", true, func(c clusterRow, _ time.Time) string { return cli.Optional(c.Health.CRMVersion) }},
	{"CALLS ITSELF", true, func(c clusterRow, _ time.Time) string { return c.Health.ClusterName }},
	{"DISK", true, func(c clusterRow, now time.Time) string { return sitetext.Disk(c.Health, now) }},
	{"CLOCK", true, func(c clusterRow, _ time.Time) string { return sitetext.Clock(c.Health) }},
}

// The columns with these titles are shown only if some cluster has an agent, or a window.
const agentTitle, windowTitle = "AGENT", "WINDOW"

// clusterStatus also shows that the classes of a healthy cluster fail, and why it gets no units.
func clusterStatus(c clusterRow) string {
	status := OrUnknown(c.Health.Status)
	if c.Health.Trouble.State == model.ClusterFailing {
		status += ",failing"
	}
	if c.Protected {
		status += ",protected"
	}
	if c.Draining {
		return status + ",draining"
	}
	if c.Cordoned {
		return status + ",cordoned"
	}
	return status
}

// OrUnknown returns a cluster's status, or Unknown if it has none yet.
func OrUnknown(status string) string {
	return cmp.Or(status, model.ClusterUnknown)
}

func nodesText(h model.ClusterHealth) string {
	if h.NodeCount == nil {
		return ""
	}
	ready := "?"
	if h.ReadyNodes != nil {
		ready = cli.UintText(uint64(*h.ReadyNodes))
	}
	return ready + "/" + cli.UintText(uint64(*h.NodeCount))
}

func weightText(c clusterRow) string {
	if c.Weight == nil {
		return strconv.Itoa(model.DefaultWeight)
	}
	return cli.UintText(uint64(*c.Weight))
}

func labelsText(labels map[string]string) string {
	parts := make([]string, 0, len(labels))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, key+"="+labels[key])
	}
	return strings.Join(parts, ",")
}

// essence returns a document without the fields that change constantly: when a cluster was last
// seen, by which node, and the figures of a site.
func essence(raw json.RawMessage) string {
	var c struct {
		Health map[string]json.RawMessage `json:"health"`
	}
	var rest map[string]json.RawMessage
	if json.Unmarshal(raw, &c) != nil || c.Health == nil || json.Unmarshal(raw, &rest) != nil {
		return string(raw)
	}
	delete(c.Health, "last_seen")
	delete(c.Health, "stale")
	var vitals model.SiteVitals
	_ = json.Unmarshal(c.Health["vitals"], &vitals) // most clusters have none
	c.Health["vitals"], _ = json.Marshal(vitals.Attention)
	health, err := json.Marshal(c.Health)
	if err != nil {
		return string(raw)
	}
	rest["health"] = health
	text, err := json.Marshal(rest)
	if err != nil {
		return string(raw)
	}
	return string(text)
}
