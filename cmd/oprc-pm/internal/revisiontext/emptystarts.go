package revisiontext

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// mostLookups is for how many sites of a deployment the backups are read. A restore of latest at any other names the id.
const mostLookups = 5

// emptyStart is the event about one, with the name of the last backup before it.
type emptyStart struct {
	model.Event
	backup string
}

// emptyStarts returns, by deployment and site, the last event about an empty start that no restore has followed.
func (n *Notes) emptyStarts(ctx context.Context, c *client.Client, now time.Time) (map[string]map[string]emptyStart, error) {
	query := url.Values{"kind": {model.EventAboutDeployment}, "reason": {model.ReasonStartedEmpty}}
	maps.Copy(query, n.query)
	events, err := c.ListEvents(ctx, query)
	if err != nil {
		return nil, err
	}
	starts := map[string]map[string]emptyStart{}
	for _, e := range events {
		if !n.onVolumes[e.Name] || now.Sub(e.At) > model.EmptyStartPeriod {
			continue
		}
		if starts[e.Name] == nil {
			starts[e.Name] = map[string]emptyStart{}
		}
		for _, site := range e.Where() {
			starts[e.Name][site] = emptyStart{e, model.LatestBackup}
		}
	}
	for key, bySite := range starts {
		restores, err := c.ObjectRestores(ctx, key, "")
		if err != nil {
			return starts, err
		}
		for _, r := range restores {
			if r.Step == model.RestoreDone && r.EndedAt.After(bySite[r.Cluster].At) {
				delete(bySite, r.Cluster)
			}
		}
		for _, site := range slices.Sorted(maps.Keys(bySite))[:min(len(bySite), mostLookups)] {
			backups, _, _ := c.ObjectBackups(ctx, key, site) // then it stays with latest
			bySite[site] = emptyStart{bySite[site].Event, model.LastBackupBefore(backups, bySite[site].At)}
		}
	}
	return starts, nil
}

// emptyStartNotes returns the warnings about empty starts. Deployments that have lost the same share one command.
func emptyStartNotes(starts map[string]map[string]emptyStart) (notes []string) {
	type loss struct{ cause, backup, sites string }
	var losses []loss
	keysOf := map[loss][]string{}
	for _, key := range slices.Sorted(maps.Keys(starts)) {
		sitesOf := map[loss][]string{}
		for _, site := range slices.Sorted(maps.Keys(starts[key])) {
			l := loss{cause: causeOf(starts[key][site].Event), backup: starts[key][site].backup}
			sitesOf[l] = append(sitesOf[l], site)
		}
		for _, l := range slices.SortedFunc(maps.Keys(sitesOf), func(a, b loss) int { return strings.Compare(a.cause+a.backup, b.cause+b.backup) }) {
			l.sites = strings.Join(sitesOf[l], ",")
			if keysOf[l] == nil {
				losses = append(losses, l)
			}
			keysOf[l] = append(keysOf[l], shell.Quote(key))
		}
	}
	for _, l := range losses {
		restore := fmt.Sprintf("oprc-pm objects restore %s --cluster %s --from-backup %s", strings.Join(keysOf[l], " "), l.sites, l.backup)
		text := fmt.Sprintf("deployment/%s: in %s, %s", strings.Join(keysOf[l], ", deployment/"), model.NameList(strings.Split(l.sites, ",")), l.cause)
		notes = append(notes, cli.Cell(text)+"\n  If objects are missing: "+cli.Cell(restore))
	}
	return notes
}

// causeOf returns the message of an event about an empty start, without its advice.
func causeOf(e model.Event) string {
	if e.Unit == "" { // it stands for many sites, whose causes may differ
		return "the data grid has started on an empty volume"
	}
	cause, _, _ := strings.Cut(e.Message, "; ")
	return cause
}
