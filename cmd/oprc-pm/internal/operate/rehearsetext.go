package operate

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/rehearse"
	"github.com/oprc/oprc-pm/model"
)

// maxRehearsed is how many rows of a table are shown, except with -o wide.
const maxRehearsed = 40

// printRehearsal prints the result of a rehearsal as text.
func (p commands) printRehearsal(r rehearse.Report, all bool) {
	for _, s := range r.Steps {
		took := time.Duration(s.Seconds * float64(time.Second))
		switch {
		case !s.Settled:
			p.Printf("%s: units are still changing at the end of the simulated time (--look-ahead)\n", s.Step)
		case len(s.Units) == 0:
			p.Printf("%s: no unit changes\n", s.Step)
		default:
			p.Printf("%s: done after %s\n", s.Step, cli.HumanDuration(took))
		}
		for _, g := range s.Groups {
			p.Printf("  %s\n", cli.Cell(g.Text()))
		}
		units := cli.Table{Header: []string{"DEPLOYMENT", "UNIT", "CLUSTER", "ID", "WHY"}}
		for _, u := range s.Units {
			where := u.Cluster
			if u.From != "" {
				where = u.From + " -> " + u.Cluster
			}
			units.Rows = append(units.Rows, []string{cli.Cell(u.Deployment), string(u.Action), cli.Cell(where), cli.Cell(u.Unit), cli.Cell(u.Reason)})
		}
		p.printSome(units, all)
		switch s.Brake {
		case rehearse.BrakeOn:
			p.Printf("  most clusters look lost, so the brake holds: no deployment is moved off them\n")
		case rehearse.BrakeReleased:
			p.Printf("  the failover brake was on for a while\n")
		case rehearse.BrakeOff:
		}
		if len(s.LostObjects) > 0 {
			p.Printf("\n  objects are lost:\n")
			objects := cli.Table{Header: []string{"DEPLOYMENT", "CLUSTER", "ID", "WHY"}}
			for _, o := range s.LostObjects {
				objects.Rows = append(objects.Rows, []string{cli.Cell(o.Deployment), cli.Cell(o.Cluster), cli.Cell(o.Unit), cli.Cell(o.Reason)})
			}
			p.printSome(objects, all)
		}
		p.Printf("\n")
	}
	p.printOutcome(r, all)
}

// printOutcome prints the final state.
func (p commands) printOutcome(r rehearse.Report, all bool) {
	short := cli.Table{Header: []string{"DEPLOYMENT", "RUNS IN", "SINCE BEFORE", "WHY"}}
	for _, d := range r.Shortages {
		places := strconv.Itoa(d.Running) + " of " + strconv.Itoa(d.Wanted)
		short.Rows = append(short.Rows, []string{cli.Cell(d.Deployment), places, cli.YesNo(d.Before), cli.Cell(d.Reason)})
	}
	if len(short.Rows) > 0 {
		p.Printf("%s in fewer places than wanted:\n", runs(len(short.Rows)))
		p.printSome(short, all)
		p.Printf("\n")
	}
	stuck := cli.Table{Header: []string{"DEPLOYMENT", "STATE", "SINCE BEFORE", "WHY"}}
	for i, d := range r.Unfinished {
		if slices.ContainsFunc(r.Unfinished[:i], func(earlier model.UnfinishedRollout) bool { return isSameHold(d, earlier) }) {
			continue
		}
		name := d.Deployment
		if d.Group != nil {
			name = d.Group.Title()
		}
		stuck.Rows = append(stuck.Rows, []string{cli.Cell(name), cli.Cell(d.Reason), cli.YesNo(d.Before), cli.Cell(d.Message)})
	}
	if len(stuck.Rows) > 0 {
		p.Printf("waiting for you to act:\n")
		p.printSome(stuck, all)
		p.Printf("\n")
	}
	if r.Harmful {
		p.Printf("This does harm: %s.\n", harmText(r))
	} else {
		p.Printf("This does no harm.\n")
	}
}

// isSameHold reports whether two members of a group wait for the same thing.
func isSameHold(a, b model.UnfinishedRollout) bool {
	return a.Group.Is(b.Group) && a.Reason == b.Reason && a.Message == b.Message
}

// runs formats "n deployments run".
func runs(n int) string {
	if n == 1 {
		return "1 deployment runs"
	}
	return model.Counted(n, "deployment") + " run"
}

// printSome prints a table under a heading, truncated unless all is set.
func (p commands) printSome(t cli.Table, all bool) {
	hidden := 0
	if !all && len(t.Rows) > maxRehearsed {
		hidden = len(t.Rows) - maxRehearsed
		t.Rows = t.Rows[:maxRehearsed]
	}
	if len(t.Rows) > 0 {
		p.PrintIndented(t)
	}
	if hidden > 0 {
		p.Printf("  and %d more; -o wide shows them\n", hidden)
	}
}

// harmText sums up the harm that the tables above it show.
func harmText(r rehearse.Report) string {
	short, stuck, losing, restless := 0, map[string]bool{}, false, false
	for _, d := range r.Shortages {
		if !d.Before {
			short++
		}
	}
	for _, d := range r.Unfinished {
		if !d.Before && !rehearse.WaitsForUser(d.Reason) {
			stuck[d.Deployment] = true
		}
	}
	for _, s := range r.Steps {
		losing, restless = losing || len(s.LostObjects) > 0, restless || !s.Settled
	}
	var parts []string
	for _, harm := range []struct {
		done bool
		text string
	}{
		{losing, "objects would be lost"},
		{short > 0, model.Counted(short, "deployment") + " would run in fewer places than wanted"},
		{len(stuck) > 0, model.Counted(len(stuck), "deployment") + " would wait for you"},
		{restless, "the clusters would not settle in time"},
	} {
		if harm.done {
			parts = append(parts, harm.text)
		}
	}
	return strings.Join(parts, "; ")
}
