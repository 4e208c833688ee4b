package main

import (
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
)

// If the same warning applies to many resources, it is printed at once for the first, and
// summarized for the rest.
const (
	// Up to fewWarnings are still printed one by one.
	fewWarnings = 2
	// namedWarnings is how many of the others are named.
	namedWarnings = 3
)

// warnings tracks the printed warnings, to collect repeats.
type warnings struct {
	order []string
	// more holds, for each warning, the resources after the first that it applies to.
	more map[string]*sameWarning
	// ended lists the warnings that endWarnings has summarized.
	ended []string
}

type sameWarning struct {
	label string
	count int
	named []string
}

// warn prints a warning about a resource, or about a document in a file.
func (p *program) warn(about, text string) { p.warnAs("warning", about, text) }

// warnOfMistake is warn for a likely mistake. It stands out from ordinary warnings.
func (p *program) warnOfMistake(about, text string) { p.warnAs("WARNING", about, text) }

func (p *program) warnAs(label, about, text string) {
	text = message(text)
	same := p.warned.more[text]
	if same == nil {
		if p.warned.more == nil {
			p.warned.more = map[string]*sameWarning{}
		}
		p.warned.order = append(p.warned.order, text)
		p.warned.more[text] = &sameWarning{label: label}
		p.warnOne(label, about, text)
		return
	}
	if same.count++; len(same.named) < namedWarnings {
		same.named = append(same.named, about)
	}
}

func (p *program) warnOne(label, about, text string) {
	_, _ = fmt.Fprintf(p.err, "%s: %s: %s\n", label, message(about), text)
}

// endWarnings prints the summary of repeated warnings.
func (p *program) endWarnings() {
	for _, text := range p.warned.order {
		switch same := p.warned.more[text]; {
		case same.count <= fewWarnings:
			for _, about := range same.named {
				p.warnOne(same.label, about, text)
			}
		default:
			_, _ = fmt.Fprintf(p.err, "%s: %d more (%s, …): %s\n", same.label, same.count, message(strings.Join(same.named, ", ")), text)
		}
	}
	p.warned = warnings{ended: append(p.warned.ended, p.warned.order...)}
}

func (p *program) printWritten(kind, name string, result client.WriteResult) {
	for _, warning := range result.Warnings {
		if manifest.TellsOfFunctions(warning) {
			continue // already reported by the check of all files together, which has more context
		}
		p.warn(kind+"/"+name, warning)
	}
	p.printf("%s/%s %s\n", kind, name, result.Status)
}
