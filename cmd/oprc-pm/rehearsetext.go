package main

import (
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/internal/rehearse"
	"github.com/oprc/oprc-pm/model"
)

// maxRehearsed is how many rows of a table are shown, except with -o wide.
const maxRehearsed = 40

// printRehearsal prints the result of a rehearsal as text.
func (p *program) printRehearsal(r rehearse.Report, all bool) {
	for _, s := range r.Steps {
		took := time.Duration(s.Seconds * float64(time.Second))
		switch {
		case !s.Rested:
			p.printf("%s: units are still changing at the end of the simulated time (--look-ahead)\n", s.Step)
		case len(s.Units) == 0:
			p.printf("%s: no unit changes\n", s.Step)
		default:
			p.printf("%s: done after %s\n", s.Step, humanDuration(took))
		}
		units := table{header: []string{"DEPLOYMENT", "UNIT", "CLUSTER", "ID", "WHY"}}
		for _, u := range s.Units {
			where := u.Cluster
			if u.From != "" {
				where = u.From + " -> " + u.Cluster
			}
			units.rows = append(units.rows, []string{cell(u.Deployment), string(u.Action), cell(where), cell(u.Unit), cell(u.Reason)})
		}
		p.printSome(units, all)
		switch s.Brake {
		case rehearse.BrakeOn:
			p.printf("  most clusters look lost, so the brake holds: no deployment is moved off them\n")
		case rehearse.BrakeReleased:
			p.printf("  the failover brake was on for a while\n")
		case rehearse.BrakeOff:
		}
		if len(s.Objects) > 0 {
			p.printf("\n  objects are lost:\n")
			objects := table{header: []string{"DEPLOYMENT", "CLUSTER", "ID", "WHY"}}
			for _, o := range s.Objects {
				objects.rows = append(objects.rows, []string{cell(o.Deployment), cell(o.Cluster), cell(o.Unit), cell(o.Reason)})
			}
			p.printSome(objects, all)
		}
		p.printf("\n")
	}
	p.printOutcome(r, all)
}

// printOutcome prints the final state.
func (p *program) printOutcome(r rehearse.Report, all bool) {
	short := table{header: []string{"DEPLOYMENT", "RUNS IN", "SINCE BEFORE", "WHY"}}
	for _, d := range r.Short {
		places := strconv.Itoa(d.Running) + " of " + strconv.Itoa(d.Wanted)
		short.rows = append(short.rows, []string{cell(d.Deployment), places, yesNo(d.Before), cell(d.Reason)})
	}
	if len(short.rows) > 0 {
		p.printf("%s in fewer places than wanted:\n", runs(len(short.rows)))
		p.printSome(short, all)
		p.printf("\n")
	}
	stuck := table{header: []string{"DEPLOYMENT", "STATE", "SINCE BEFORE", "WHY"}}
	for _, d := range r.Unfinished {
		stuck.rows = append(stuck.rows, []string{cell(d.Deployment), cell(d.Reason), yesNo(d.Before), cell(d.Message)})
	}
	if len(stuck.rows) > 0 {
		p.printf("waiting for you to act:\n")
		p.printSome(stuck, all)
		p.printf("\n")
	}
	if r.Harm {
		p.printf("This does harm.\n")
	} else {
		p.printf("This does no harm.\n")
	}
}

// runs formats "n deployments run".
func runs(n int) string {
	if n == 1 {
		return "1 deployment runs"
	}
	return model.Counted(n, "deployment") + " run"
}

// printSome prints a table under a heading, truncated unless all is set.
func (p *program) printSome(t table, all bool) {
	hidden := 0
	if !all && len(t.rows) > maxRehearsed {
		hidden = len(t.rows) - maxRehearsed
		t.rows = t.rows[:maxRehearsed]
	}
	if len(t.rows) > 0 {
		p.printIndented(t)
	}
	if hidden > 0 {
		p.printf("  and %d more; -o wide shows them\n", hidden)
	}
}
