package main

import (
	"fmt"
	"strings"
)

// A warning that holds for many things is told for the first of them at once, and for the
// others together.
const (
	// fewWarnings are told one by one all the same.
	fewWarnings = 2
	// namedWarnings is how many of the others are named.
	namedWarnings = 3
)

// warnings are those that were told and may be followed by equal ones.
type warnings struct {
	order []string
	// more are the things that a warning holds for besides the first.
	more map[string]*sameWarning
	// ended are those that endWarnings has summed up.
	ended []string
}

type sameWarning struct {
	label string
	count int
	named []string
}

// warn tells what to know about something: a document of a file, a resource.
func (p *program) warn(about, text string) { p.warnAs("warning", about, text) }

// warnOfMistake is warn for what hardly does what somebody wants. It stands out from notes.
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

// warnIneffective tells of fields that nothing heeds, where no write is answered that would.
func (p *program) warnIneffective(set manifests) {
	for i := range set.Packages {
		for _, text := range set.Packages[i].Ineffective() {
			p.warn("package/"+set.Packages[i].Name, text)
		}
	}
	for i := range set.Deployments {
		for _, text := range set.Deployments[i].Ineffective() {
			p.warn("deployment/"+set.Deployments[i].Key, text)
		}
	}
}

func (p *program) warnOne(label, about, text string) {
	_, _ = fmt.Fprintf(p.err, "%s: %s: %s\n", label, message(about), text)
}

// endWarnings tells what else the warnings so far hold for.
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
