package sitetext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Publications is the table of a deployment's publications.
func Publications(all []model.PublicationStatus, now time.Time) cli.Table {
	t := cli.Table{Header: []string{"PUBLICATION", "VERSION", "OBJECTS", "AGE", "SELECTOR", "SITES THAT HAVE IT"}}
	for _, p := range all {
		sites := fmt.Sprintf("%d of %d", p.Sites-len(p.Lacking), p.Sites)
		if p.Suspended {
			sites += "; suspended by a restore of the control plane, so publish it again"
		}
		if p.Lost {
			sites += "; its file is lost, so publish it again"
		}
		t.Rows = append(t.Rows, []string{cli.Cell(p.Name), cli.UintText(p.Version), fmt.Sprint(p.Objects), cli.Age(now, &p.PublishedAt), cli.Cell(cmp.Or(p.Selector, "-")), sites})
	}
	return t
}

// Deliveries is the table of the sites that lack a publication, or some of its objects. The stuck ones come first.
func Deliveries(all []model.PublicationStatus, mostRows int) cli.Table {
	var stuck, others [][]string
	for _, p := range all {
		row := func(cluster string, version uint64, why string) []string {
			has := "-"
			if version > 0 {
				has = cli.UintText(version)
			}
			return []string{cli.Cell(cluster), cli.Cell(p.Name), has, cli.Cell(why)}
		}
		for _, site := range p.Lacking {
			if site.Stuck {
				stuck = append(stuck, row(site.Cluster, site.Version, "STUCK: "+site.Message))
			} else {
				others = append(others, row(site.Cluster, site.Version, site.Message))
			}
		}
		for _, site := range p.Skipping {
			which := "; publish the same file with --dry-run to see the ids"
			if len(site.IDs) > 0 {
				which = ": " + SomeIDs(site.IDs, site.Objects)
			}
			others = append(others, row(site.Cluster, p.Version, "skipped "+model.Counted(site.Objects, "object")+" that the class has deleted"+which))
		}
	}
	if at := slices.IndexFunc(all, func(p model.PublicationStatus) bool { return len(p.Unmatched) > 0 }); at >= 0 {
		for _, site := range all[at].Unmatched {
			others = append(others, []string{cli.Cell(site), "-", "-", "no publication with a selector matches its labels"})
		}
	}
	rows := slices.Concat(stuck, others)
	if more := len(rows) - mostRows; more > 0 {
		rows = append(rows[:mostRows], []string{fmt.Sprintf("(%d more)", more), "", "", "oprc-pm objects publish lists all"})
	}
	return cli.Table{Header: []string{"SITE", "PUBLICATION", "HAS VERSION", "CAUSE"}, Rows: rows}
}

// SomeIDs names the first of so many ids.
func SomeIDs(ids []string, count int) string {
	ids = ids[:min(len(ids), 20)]
	if count > len(ids) {
		return fmt.Sprintf("%s and %d more", strings.Join(ids, ", "), count-len(ids))
	}
	return strings.Join(ids, ", ")
}
