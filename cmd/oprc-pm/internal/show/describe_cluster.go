package show

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/sitetext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (d *description) describeCluster(ctx context.Context, c clusterRow) error {
	h := c.Health
	capacity := ""
	if c.Capacity != nil {
		capacity = cli.UintText(uint64(*c.Capacity)) + " units"
	}
	availability := ""
	if h.Availability != nil {
		availability = cli.ShareText(*h.Availability) + " (assumed: its CRM reports it, and nothing measures it)"
	}
	units, _, err := d.c.ListClusterUnits(ctx, c.Name, url.Values{})
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	rows := revisiontext.RowsIn(ctx, d.c, c.ClusterInfo, units)
	d.fields("Cluster", c.Name, "Status", clusterStatus(c), "Reason", h.Reason, "Message", h.Message, "Attention", sitetext.Attention(h))
	asking, cancel := context.WithTimeout(ctx, AskingFor)
	defer cancel()
	classes, problems := sitetext.Classes(asking, d.c, c.ClusterInfo, rows, d.now)
	d.section("Classes here", classes)
	for _, problem := range problems {
		d.p.Printf("  %s\n", cli.Cell(problem))
	}
	d.p.Printf("\n")
	d.fields("Since", d.when(h.Since), "Last seen", d.when(&h.LastSeen), "Circuit", h.Circuit, "Agent", sitetext.Agent(h.Agent, d.now),
		"Kubectl", sitetext.Kubectl(h.Agent), "Window", sitetext.Window(c.ClusterInfo, d.now), "Starts offline", sitetext.StartsOffline(h), "Polled", polledText(c.Name, h),
		"Fullest disk", sitetext.Disk(h, d.now), "Clock", sitetext.Clock(h),
		"Nodes ready", nodesText(h), "Availability", availability, "Load", loadText(h.Load),
		"URL", c.BaseURL, "Protocol", string(c.Protocol), "Labels", labelsText(c.Labels),
		"Environments", strings.Join(c.Environments, ", "), "Weight", weightText(c), "Capacity", capacity,
		"Managed by", string(c.ManagedBy), "CRM version", cli.Optional(h.CRMVersion), "CRM image", h.Images().CRM, "Name in CRM", h.ClusterName)

	if err := sectionOf(d, "Units", rows, unitColumns); err != nil {
		return err
	}
	d.sectionIfAny("Images", sitetext.Images(h.Images(), units))
	volumes, steps := sitetext.Volumes(c.ClusterInfo, units)
	d.sectionIfAny("Volumes", volumes)
	if len(steps) > 0 {
		d.p.Printf("\nSteps that protect the writes:\n  %s\n", strings.Join(steps, "\n  "))
	}
	if obstacles, steps := sitetext.Obstacles(c.ClusterInfo, c.Kubernetes.Namespace, units); len(steps) > 0 {
		d.section("Containers that could not start offline", obstacles)
		d.p.Printf("\nSteps, while the site is online; point kubectl and helm at the site:\n  %s\n", strings.Join(steps, "\n  "))
	}
	if err := d.deploymentsSection(ctx, "Deployments that name it", url.Values{"target_env": {c.Name}}); err != nil {
		return err
	}
	return d.timeline(ctx, c.Name)
}

// timeline lists the newest events that happened in a cluster, and those of a group once.
func (d *description) timeline(ctx context.Context, cluster string) error {
	events, err := d.c.ListEvents(ctx, url.Values{"cluster": {cluster}, "limit": {strconv.Itoa(shownEvents)}})
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	events = slices.CompactFunc(events, func(a, b model.Event) bool {
		return a.Group != "" && a.Group == b.Group && a.Reason == b.Reason && a.At.Equal(b.At)
	})
	d.eventsSection(events, "ABOUT", model.Event.Subject)
	return nil
}

// loadText formats the load that a CRM reports.
func loadText(load *model.ClusterLoad) string {
	if load == nil {
		return ""
	}
	var parts []string
	share := func(name string, value *float64) {
		if value != nil {
			parts = append(parts, name+" "+strconv.FormatFloat(*value*100, 'f', 0, 64)+" %")
		}
	}
	count := func(name string, value *uint32) {
		if value != nil {
			parts = append(parts, name+" "+cli.UintText(uint64(*value)))
		}
	}
	count("units", load.Units)
	count("of at most", load.Capacity)
	share("CPU", load.CPU)
	share("memory", load.Memory)
	return strings.Join(parts, ", ")
}

// polledText says what it costs that a cluster can't be watched, and how to end that.
func polledText(cluster string, h model.ClusterHealth) string {
	if !h.Unwatched {
		return ""
	}
	command := "access"
	if h.Agent != nil {
		command = "join"
	}
	return "each unit every 10s, which costs about 250 MB a day for each: the Role lacks the right to watch; apply what oprc-pm clusters " + command + " " + cluster + " prints"
}
