package show

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// secretsTable lists the Secrets that documents name, with their names in Kubernetes.
type secretsTable struct {
	project string
	rows    [][]string
}

// add adds the Secrets of a function. more holds the cells of further columns.
func (t *secretsTable) add(function string, secrets, pullSecrets []string, more ...string) {
	row := func(name, use string) {
		t.rows = append(t.rows, append([]string{cli.Cell(name), cli.Cell(model.SecretName(t.project, name)), use, cli.Cell(function)}, more...))
	}
	for _, name := range secrets {
		row(name, "variables")
	}
	for _, name := range pullSecrets {
		row(name, "image pull")
	}
}

// print prints the section, unless it is empty. more holds the titles of further columns.
func (t *secretsTable) print(d *description, more ...string) {
	d.sectionIfAny("Secrets", cli.Table{Header: append([]string{"NAME", "IN KUBERNETES", "FOR", "FUNCTION"}, more...), Rows: t.rows})
}

func (d *description) packageSecrets(pkg model.Package) {
	t := secretsTable{project: pkg.Project}
	for _, f := range pkg.Functions {
		t.add(f.Key, f.Secrets, f.PullSecrets)
	}
	t.print(d)
}

// deploymentSecrets lists the Secrets of a deployment's functions, and then those that its overrides
// add. The revision, if there is one, has the functions that come from the package.
func (d *description) deploymentSecrets(dep model.Deployment, revision model.Revision) {
	t := secretsTable{project: dep.Project}
	functions := dep.Functions
	if len(functions) == 0 {
		functions = revision.Deployment.Functions
	}
	for _, f := range functions {
		t.add(f.FunctionKey, f.Secrets, f.PullSecrets, "(all)")
	}
	for _, place := range slices.Sorted(maps.Keys(dep.EnvOverrides)) {
		override := dep.EnvOverrides[place]
		t.add("(all)", override.Secrets, override.PullSecrets, cli.Cell(place))
		for _, f := range override.Functions {
			t.add(f.FunctionKey, f.Secrets, f.PullSecrets, cli.Cell(place))
		}
	}
	t.print(d, "ENVIRONMENT")
}
