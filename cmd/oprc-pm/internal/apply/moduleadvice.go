package apply

import (
	"context"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// adviseOnModules warns of overrides that a module ignores, and names the new deployments whose calls can lose updates.
// It skips what it can't read, because advice must not stop a change.
func (p commands) adviseOnModules(ctx context.Context, c *client.Client, set Manifests) {
	packages := map[string]*model.Package{}
	for i := range set.Packages {
		packages[set.Packages[i].Name] = &set.Packages[i]
	}
	var unlimited []string
	for i := range set.Deployments {
		d := &set.Deployments[i]
		functions := d.Functions
		if len(functions) == 0 {
			if packages[d.PackageName] == nil {
				stored, _ := c.GetPackage(ctx, d.PackageName)
				packages[d.PackageName] = &stored
			}
			functions = packages[d.PackageName].FunctionsOf(d.ClassKey)
		}
		if len(plan.ModuleURLs(functions)) == 0 {
			continue
		}
		for _, place := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
			override := d.EnvOverrides[place]
			for _, text := range override.IgnoredByModules(functions) {
				p.Warn("deployment/"+d.Key+": env_overrides."+place, text)
			}
		}
		if d.ODGM == nil || d.ODGM.CPULimit == nil {
			if _, err := c.GetDeployment(ctx, d.Key); client.NotFound(err) {
				unlimited = append(unlimited, "deployment/"+d.Key)
			}
		}
	}
	p.EndWarnings()
	if len(unlimited) > 0 {
		p.Errorf("hint: calls of a module overlap, so two calls to one object can lose an update. Give %s odgm: {cpu_limit: \"1\"} (see docs/classes.md)\n",
			cli.Cell(model.NameList(unlimited)))
	}
}
