// Package plantable prints the table of a plan: what happens in each cluster, and why. It may use cli and revisiontext.
package plantable

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/model"
)

// maxUnselected is how many of the clusters without a unit are shown, except with -o wide.
const maxUnselected = 20

// Print prints the table of a plan, unless it has no rows.
func Print(env *cli.Env, d model.Plan, wide bool) {
	rows, others := unitRows(d), otherRows(d)
	shown := len(others)
	if !wide {
		shown = min(shown, maxUnselected)
	}
	if len(rows)+shown == 0 {
		return
	}
	env.PrintIndented(tableOf(append(rows, others[:shown]...)))
	if hidden := len(others) - shown; hidden > 0 {
		env.Printf("  %d further clusters were not selected; -o wide shows them\n", hidden)
	}
}

// row is a line of the table.
type row struct {
	cluster, action, image, unit, replaces string
	score                                  float64
	why                                    []string
}

// place is a unit in a cluster.
type place struct{ cluster, unit string }

// unitRows returns a row for each change. A unit and the one that it replaces in its cluster share a row.
func unitRows(d model.Plan) (rows []row) {
	verdicts := map[string]model.ClusterVerdict{}
	for _, v := range d.Verdicts {
		verdicts[v.Cluster] = v
	}
	changes, isReplaced := map[place]model.PlanChange{}, map[place]bool{}
	for _, c := range d.Changes {
		changes[place{c.Cluster, c.Unit}], isReplaced[place{c.Cluster, c.Replaces}] = c, true
	}
	images := d.ImagesOfUnits()
	for _, c := range d.Changes {
		if isReplaced[place{c.Cluster, c.Unit}] {
			continue
		}
		r := row{
			cluster: c.Cluster, action: c.Action, image: revisiontext.ShortNames(images[c.Unit]), unit: c.Unit, replaces: c.Replaces,
			score: verdicts[c.Cluster].Score, why: []string{c.Reason},
		}
		if old, isHere := changes[place{c.Cluster, c.Replaces}]; isHere {
			r.why = append(r.why, "the old unit: "+old.Reason)
		}
		r.why = append(r.why, verdicts[c.Cluster].Reasons...)
		delete(verdicts, c.Cluster) // a further unit of the cluster does not repeat it
		rows = append(rows, r)
	}
	return rows
}

// otherRows returns a row for each cluster without a change: the selected ones first, then the best.
func otherRows(d model.Plan) []row {
	hasChange := map[string]bool{}
	for _, c := range d.Changes {
		hasChange[c.Cluster] = true
	}
	var selected, others []row
	for _, v := range d.Verdicts {
		switch {
		case hasChange[v.Cluster]:
		case v.Selected:
			selected = append(selected, row{cluster: v.Cluster, action: "selected", score: v.Score, why: v.Reasons})
		default:
			others = append(others, row{cluster: v.Cluster, action: "not selected", score: v.Score, why: v.Reasons})
		}
	}
	slices.SortStableFunc(others, func(a, b row) int { return cmp.Compare(b.score, a.score) })
	return append(selected, others...)
}

// columns are those of the table. One that is empty in all rows is left out.
var columns = []struct {
	title string
	text  func(row) string
}{
	{"CLUSTER", func(r row) string { return r.cluster }},
	{"ACTION", func(r row) string { return r.action }},
	{"IMAGE", func(r row) string { return r.image }},
	{"UNIT", func(r row) string { return r.unit }},
	{"REPLACES", func(r row) string { return r.replaces }},
	{"SCORE", row.scoreText},
	{"WHY", row.whyText},
}

func (r row) scoreText() string {
	if r.score == 0 {
		return ""
	}
	return strconv.FormatFloat(r.score, 'f', 2, 64)
}

func (r row) whyText() string { return strings.TrimPrefix(strings.Join(r.why, "; "), "; ") }

func tableOf(rows []row) cli.Table {
	t := cli.Table{Rows: make([][]string, len(rows))}
	for _, column := range columns {
		if !slices.ContainsFunc(rows, func(r row) bool { return column.text(r) != "" }) {
			continue
		}
		t.Header = append(t.Header, column.title)
		for i, r := range rows {
			t.Rows[i] = append(t.Rows[i], cli.Cell(column.text(r)))
		}
	}
	return t
}
