package plantable

import (
	"cmp"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// This file prints the lines above the table.

// PrintProblems says why a plan is missing, falls short or waits.
func PrintProblems(p *cli.Env, d model.Plan) {
	if d.Reason == model.ReasonWithdrawn {
		p.Printf("  withdrawn: %s\n", cli.Cell(d.Message))
	} else if d.Reason != "" {
		p.Printf("  cannot be placed (%s): %s\n", d.Reason, cli.Cell(d.Message))
	}
	if d.Shortfall != "" && !strings.Contains(d.Message, d.Shortfall) {
		p.Printf("  fewer clusters than needed: %s\n", cli.Cell(d.Shortfall))
	}
	if len(d.UnknownEnvs) > 0 {
		p.Printf("  unknown environments: %s\n", strings.Join(d.UnknownEnvs, ", "))
	}
	if len(d.Stranded) > 0 {
		p.Printf("  can't leave %s: %s\n", strings.Join(d.Stranded, ", "), cli.Cell(cmp.Or(d.Stays, "no other cluster fits")))
	}
	if d.Objects != "" {
		p.Printf("  objects: %s\n", cli.Cell(d.Objects))
	}
	if d.Warning != "" {
		p.Printf("  warning: %s\n", cli.Cell(d.Warning))
	}
	if d.Waits != "" {
		p.Printf("  waits: %s\n", cli.Cell(d.Waits))
		for _, way := range d.Ways {
			p.Printf("    %s\n", Indented(way))
		}
	}
}

// Indented returns an option of a plan, with its numbered steps below it.
func Indented(way string) string { return strings.ReplaceAll(cli.Message(way), "\n", "\n     ") }

// PrintRequirements says how many clusters and replicas a plan needs.
func PrintRequirements(p *cli.Env, d model.Plan) {
	r := d.Requirements
	if len(d.Units) == 0 {
		return
	}
	needs := "at least one cluster up"
	if r.Quorum {
		needs = "a majority of the clusters up"
	}
	if r.Availability > 0 { // a deployment that runs everywhere asks for none
		p.Printf("  assumed availability %s of %s wanted (%s), %d of %d clusters\n",
			cli.ShareText(r.AchievedAvailability), cli.ShareText(r.Availability), needs, len(d.Units), r.Clusters)
	}
	if r.MinScale > 0 {
		p.Printf("  at least %s of each function in each cluster\n", model.Counted(int(r.MinScale), "replica"))
	}
	for _, note := range r.Notes {
		p.Printf("  %s\n", cli.Cell(note))
	}
}
