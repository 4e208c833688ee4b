package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/internal/client"
)

// If the same warning applies to many resources, it is printed at once for the first, and
// summarized for the rest.
const (
	// Up to fewWarnings are still printed one by one.
	fewWarnings = 2
	// NamedWarnings is how many of the others are named.
	NamedWarnings = 3
)

// warnings tracks the printed warnings, to collect repeats.
type warnings struct {
	order []string
	// more holds, for each warning, the resources after the first that it applies to.
	more map[string]*sameWarning
	// Ended lists the warnings that EndWarnings has summarized.
	Ended []string
}

type sameWarning struct {
	count int
	named []string
}

// Warn prints warnings about a resource, or about a document in a file.
func (p *Env) Warn(about string, texts ...string) {
	for _, text := range texts {
		p.warnUnlessRepeated(about, Message(text))
	}
}

func (p *Env) warnUnlessRepeated(about, text string) {
	same := p.Warned.more[text]
	if same == nil {
		if p.Warned.more == nil {
			p.Warned.more = map[string]*sameWarning{}
		}
		p.Warned.order = append(p.Warned.order, text)
		p.Warned.more[text] = &sameWarning{}
		p.warnOne(about, text)
		return
	}
	if same.count++; len(same.named) < NamedWarnings {
		same.named = append(same.named, about)
	}
}

func (p *Env) warnOne(about, text string) {
	p.Errorf("warning: %s: %s\n", Message(about), text)
}

// EndWarnings prints the summary of repeated warnings.
func (p *Env) EndWarnings() {
	for _, text := range p.Warned.order {
		switch same := p.Warned.more[text]; {
		case same.count <= fewWarnings:
			for _, about := range same.named {
				p.warnOne(about, text)
			}
		default:
			p.Errorf("warning: %d more (%s, …): %s\n", same.count, Message(strings.Join(same.named, ", ")), text)
		}
	}
	p.Warned = warnings{Ended: append(p.Warned.Ended, p.Warned.order...)}
}

// warnOnce returns a function that prints only the first warning that it gets. Any goroutine may call it.
func warnOnce(w io.Writer) func(text string) {
	var once sync.Once
	return func(text string) {
		once.Do(func() { _, _ = fmt.Fprintf(w, "warning: %s\n", Message(text)) })
	}
}

// PrintWritten prints the result of a write, after its warnings.
func (p *Env) PrintWritten(kind, name string, result client.WriteResult) {
	p.Warn(kind+"/"+name, result.Warnings...)
	p.Printf("%s/%s %s\n", kind, name, result.Status)
}
