package progress

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/model"
)

// This file shows the progress of a wait, and the warnings at its end.

// table returns the progress, with one row per unit.
func (r *rollout) table() cli.Table {
	t := cli.Table{Header: []string{"DEPLOYMENT", "CONDITION", "CLUSTER", "UNIT", "PHASE", "MESSAGE"}}
	for _, key := range r.order {
		d := r.deployments[key]
		if d.IsWithdrawn() {
			t.Rows = append(t.Rows, []string{cli.Cell(key), "withdrawn", "-", "-", "-", "-"})
			continue
		}
		if sites := d.Sites(); sites != nil {
			t.Rows = append(t.Rows, []string{cli.Cell(key), show.ConditionText(d), "everywhere", "-", "-", sites.String()})
			for _, site := range sites.Worst {
				t.Rows = append(t.Rows, []string{"", "", cli.Cell(site.Cluster), "-", cli.Cell(string(site.State)), cli.Cell(cli.Shorten(model.WithoutSecretCommands(site.Why), 60))})
			}
			continue
		}
		units := r.sorted(key)
		if len(units) == 0 {
			t.Rows = append(t.Rows, []string{cli.Cell(key), show.ConditionText(d), "-", "-", "-", "-"})
		}
		for i, u := range units {
			row := []string{cli.Cell(key), show.ConditionText(d), cli.Cell(u.Cluster), cli.Cell(u.ID), show.UnitPhaseText(u), cli.Cell(cli.Shorten(model.WithoutSecretCommands(show.UnitText(u)), 60))}
			if i > 0 {
				row[0], row[1] = "", ""
			}
			t.Rows = append(t.Rows, row)
		}
	}
	return t
}

// sorted returns a deployment's units, sorted by cluster. If phases are given, it returns only the units in one of them,
// which costs far less for a deployment at a thousand sites.
func (r *rollout) sorted(key string, phases ...model.UnitPhase) []model.UnitStatus {
	all := r.units[key]
	var ids []string
	for id := range all {
		if len(phases) == 0 || slices.Contains(phases, all[id].Phase) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	units := make([]model.UnitStatus, len(ids))
	for i, id := range ids {
		units[i] = all[id]
	}
	return units
}

// show prints the progress. On a terminal it redraws a table. Otherwise a release gets a line
// when the wait begins, when the reason for the wait changes, and when it runs.
func (r *rollout) show() {
	if r.live {
		above := r.secrets.news()
		for _, rel := range r.releases(r.touched) {
			if name, news := rel.name(), waveNews(rel.lead()); news != "" && news != r.said[name] {
				r.said[name], above = news, above+name+": "+news+"\n"
			}
		}
		r.drawn = redraw(r.p.Err, above, r.table(), r.drawn)
		return
	}
	for _, rel := range r.releases(r.touched) {
		name := rel.name()
		news, text := r.newsOf(rel)
		if said, begun := r.said[name]; !begun || news != "" && news != said {
			r.said[name] = news
			r.p.Errorf("%s %s\n", name, text)
		}
	}
	r.p.Errorf("%s", r.secrets.news())
}

// newsOf is news for a release. The text begins with the state.
func (r *rollout) newsOf(rel release) (news, text string) {
	d := rel.lead()
	if !rel.isGroup() {
		news, text = r.news(d.Key)
		return news, show.ConditionText(d) + text
	}
	if isUnobserved(d) || lacksRollout(d) {
		return "", rel.text(model.Revision{})
	}
	s := d.RolloutStatus
	if r.mayPrecedePackage(d) { // its phase would read like the outcome of this change
		return "", fmt.Sprint("is at revision ", s.Revision)
	}
	text = strings.TrimSuffix(fmt.Sprintf("%s: revision %d runs in %d of %s; %s", s.Phase, s.Revision, s.Updated, model.Counted(int(s.Total), "site"), waveNews(d)), "; ")
	return text, text
}

// news returns the reason why a deployment is waited for, or that it runs, and the text to print for
// that. The same reason in another cluster is no news. Both are empty if nothing is in its way.
func (r *rollout) news(key string) (news, text string) {
	d := r.deployments[key]
	if d.ObservedGeneration < d.Generation {
		return "", ""
	}
	if sites := d.Sites(); sites != nil {
		text = strings.TrimSuffix(": "+sites.String()+"; "+waveNews(d), "; ")
		return show.ConditionText(d) + text, text
	}
	units := r.sorted(key)
	if d.Condition == model.DeploymentRunning {
		phases := make([]string, len(units))
		for i, u := range units {
			phases[i] = u.Cluster + " " + string(u.Phase)
			if slices.Contains(d.RolloutStatus.BehindClusters(), u.Cluster) {
				phases[i] = u.Cluster + " behind"
			}
		}
		if len(units) > 0 {
			text = " (" + model.NameList(phases) + ")"
		}
		return show.ConditionText(d), text
	}
	for _, u := range units {
		if why := cli.Cell(model.WithoutSecretCommands(show.UnitText(u))); u.LastError+u.Message != "" && u.Phase != model.UnitRunning {
			return why, ": " + u.Cluster + ": " + why
		}
	}
	if why := waveNews(d); why != "" {
		return why, ": " + why
	}
	why := d.Summary().Why
	if why == "" || d.AwaitsApproval() || slices.ContainsFunc(d.Conditions, func(c model.Condition) bool { return c.Message == why && c.Status == model.ConditionTrue }) {
		return "", ""
	}
	why = cli.Cell(model.WithoutSecretCommands(why))
	return why, ": " + why
}

// waveNews returns what a rollout waits for, if the rows of its units don't show that.
func waveNews(d model.Deployment) string {
	s := d.RolloutStatus
	switch {
	case s == nil, s.Phase != model.RolloutProgressing:
		return ""
	case s.Cause != "", s.Reason != model.RolloutChanging && s.Reason != "":
		return cli.Cell(s.Text())
	case s.Waits != "":
		return cli.Cell(s.Waits)
	}
	return ""
}

// redraw prints t over the lines drawn before and returns how many there are now. The lines in
// above are printed first, and stay.
func redraw(w io.Writer, above string, t cli.Table, drawn int) int {
	var text strings.Builder
	if drawn > 0 {
		fmt.Fprintf(&text, "\x1b[%dA\x1b[J", drawn)
	}
	text.WriteString(cli.Escaped(above))
	// Without wrapping, a row is one line however narrow the terminal is.
	text.WriteString("\x1b[?7l")
	t.Write(&text)
	text.WriteString("\x1b[?7h")
	_, _ = io.WriteString(cli.Unescaping(w), text.String())
	return len(t.Rows) + 1
}

// warn warns about deployments that are running, but not as specified or without confirmation.
func (r *rollout) warn() {
	for _, rel := range r.releases(r.order) {
		for _, d := range rel {
			for _, u := range r.sorted(d.Key) {
				if u.Phase == model.UnitRunning && u.Modules.State == model.ModulesUnverified {
					r.p.Warn("deployment/"+d.Key, "in "+u.Cluster+", "+u.Modules.Message)
				}
			}
			if d.Sites() == nil && takesPart(d) {
				r.warnOfConditions(d)
			}
		}
		for _, f := range rel.findings(siteWarnings) {
			r.p.Errorf("warning: %s: %s\n", f.about(), f.text)
		}
	}
}

// siteWarnings returns the warnings about a deployment that runs everywhere.
func siteWarnings(d model.Deployment) (texts []string) {
	if d.IsWithdrawn() {
		return []string{cli.Cell(d.Summary().Why)}
	}
	if d.Sites() != nil {
		for _, site := range d.Sites().Worst {
			texts = append(texts, fmt.Sprintf("%s is %s: %s", cli.Cell(site.Cluster), cli.Cell(string(site.State)), cli.Cell(site.Why)))
		}
	}
	return texts
}

func (r *rollout) warnOfConditions(d model.Deployment) {
	if len(d.RolloutStatus.BehindClusters()) > 0 {
		r.p.Errorf("warning: deployment/%s: %s\n", d.Key, cli.Cell(d.RolloutStatus.Text()))
	}
	for _, c := range d.Conditions {
		switch {
		case c.Status != model.ConditionFalse:
		case c.Type == model.ConditionPlanned:
			r.p.Errorf("warning: deployment/%s runs, but not as asked for (%s): %s\n", d.Key, cli.Cell(c.Reason), cli.Cell(c.Message))
		case c.Type == model.ConditionPersistent && !slices.Contains(r.p.Warned.Ended, cli.Message(c.Message)):
			r.p.Warn("deployment/"+d.Key, c.Message) // some causes show only once the data grid has started
		case c.Type == model.ConditionReplicated:
			r.p.Warn("deployment/"+d.Key, c.Message)
		case c.Type == model.ConditionReachable:
			r.p.Errorf("warning: deployment/%s runs as far as is known: %s\n", d.Key, cli.Cell(c.Message))
		}
	}
}
