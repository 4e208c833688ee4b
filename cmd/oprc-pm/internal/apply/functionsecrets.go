package apply

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// printSecrets says which Secrets the units of a plan need, and in which clusters.
func (p commands) printSecrets(d model.Plan) {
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
