package testproc

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// A requirement is something that the specification asks for, and how the running program is
// asked whether it does that.
type requirement struct {
	// name is what the specification calls it.
	name string
	// command is typed in a shell that knows vocabulary and the variables of places.
	command string
	// want is all that it must print.
	want string
	// inTime: the program, or a cluster, may need a moment until it does.
	inTime bool
	// differs says in a few words why the answer is not to the letter of the specification.
	differs string
	// came is what it printed.
	came string
}

// ask is a requirement that must be met at once.
func ask(name, command, want string) requirement {
	return requirement{name: name, command: command, want: want}
}

// await is one that takes the program a moment.
func await(name, command, want string) requirement {
	return requirement{name: name, command: command, want: want, inTime: true}
}

// but records a deliberate deviation from the specification. docs/comparison.md lists them for users.
func (r requirement) but(differs string) requirement {
	r.differs = differs
	return r
}

// A chapter of the specification. Its rows are asked in order: they may rest on earlier ones.
type chapter struct {
	title string
	rows  []requirement
}

// chapters are those of the specification, as far as they want something of a running program.
var chapters = []chapter{
	dataModels, storageLayer, services, api, crmIntegration, configuration, implementation, strategies, security, observability,
}

// TestSpecification asks the running program for everything that its specification wants of it. Where
// OPRC_SPECIFICATION_TABLE names a file, it gets the answers as a table: that is make specification.
func TestSpecification(t *testing.T) {
	t.Parallel()
	p := newPlaces(t)
	table := &strings.Builder{}
	p.describe(table)
	asked, missed := 0, 0
	for _, c := range chapters {
		fmt.Fprintf(table, "\n## %s\n\n| requirement | command | what came |\n|---|---|---|\n", c.title)
		t.Run(c.title, func(t *testing.T) {
			for _, r := range c.rows {
				asked++
				if !t.Run(r.name, func(t *testing.T) { r.check(t, p.shell) }) {
					missed++
					r.differs = "**not as it must be**"
				}
				r.print(table)
			}
		})
	}
	fmt.Fprintf(table, `
Left out: what the specification says of its own source code (Rust modules, traits, crates, its Dockerfile), and how to run etcd.

%d requirements were asked. %d were not as they must be.
`, asked, missed)
	if path := os.Getenv("OPRC_SPECIFICATION_TABLE"); path != "" {
		mustWrite(t, path, table.String())
	}
}

// check runs the command, and fails the test where something else comes.
func (r *requirement) check(t *testing.T, typed *shell) {
	t.Helper()
	look := func() (err error) {
		if r.came, err = typed.run(t.Context(), r.command); err == nil && r.came != r.want {
			err = fmt.Errorf("%s\n got %s\nwant %s", r.command, r.came, r.want)
		}
		return err
	}
	if r.inTime {
		waitFor(t, minWaitTimeout, r.name, look)
	} else if err := look(); err != nil {
		t.Error(err)
	}
}

// describe tells how to read the table, and what its variables are.
func (p *places) describe(table *strings.Builder) {
	fmt.Fprintf(table, `# The specification, asked of the running program

Each row is a requirement, a command, and what it printed. *In time*: the program, or a cluster, may need a moment. Files are those in
internal/dev/testproc/testdata/specification, and yq is the one that hands YAML to jq. The commands use

`+"```\n%s```\n\n| | |\n|---|---|\n", vocabulary)
	for _, place := range p.all {
		fmt.Fprintf(table, "| `$%s` | %s |\n", place.variable, place.about)
	}
}

// longest is how much of an answer is printed.
const longest = 160

func (r *requirement) print(table *strings.Builder) {
	came := r.came
	if text := []rune(came); len(text) > longest {
		came = string(text[:longest]) + " …"
	}
	// In a table | ends a cell, also within code.
	cell := strings.NewReplacer("|", `\|`, "\n", "`<br>`").Replace
	said := "`" + cell(came) + "`"
	if came == "" {
		said = "nothing"
	}
	if r.inTime {
		said = "*in time* " + said
	}
	if r.differs != "" {
		said += "<br>" + r.differs
	}
	fmt.Fprintf(table, "| %s | `%s` | %s |\n", r.name, cell(r.command), said)
}
