package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// hintAtSecrets prints one hint if the files seem to hold credentials in config. It names no value.
func (p commands) hintAtSecrets(set Manifests) {
	keys := set.CredentialKeys()
	if len(keys) == 0 {
		return
	}
	if len(keys) > cli.NamedWarnings {
		keys = append(keys[:cli.NamedWarnings], "…")
	}
	p.Errorf("hint: config seems to hold credentials (%s), which every viewer and backup can read. "+
		"Put them into a Kubernetes Secret, and name it under secrets: (see docs/secrets.md)\n", cli.Cell(strings.Join(keys, ", ")))
}

// printSecrets says which Secrets the units of a plan need, and in which clusters.
func (p commands) printSecrets(d plans.Plan) {
	clusters := map[string][]string{}
	for _, u := range d.Units {
		for _, f := range u.Functions {
			for _, name := range slices.Concat(f.Secrets, f.PullSecrets) {
				clusters[name] = append(clusters[name], u.TargetCluster)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		p.Printf("  needs the Secret %s in %s\n", cli.Cell(name), cli.Cell(model.NameList(slices.Compact(clusters[name]))))
	}
}
