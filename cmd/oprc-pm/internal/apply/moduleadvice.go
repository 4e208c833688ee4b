package apply

import (
	"context"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/client"
)

// adviseOnModules warns of overrides that a module ignores. It skips what it can't read, because advice must not stop a change.
func (p commands) adviseOnModules(ctx context.Context, c *client.Client, set Manifests) {
	packages := set.PackagesByName()
	for i := range set.Deployments {
		d := &set.Deployments[i]
		if len(d.EnvOverrides) == 0 {
			continue
		}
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
			p.Warn("deployment/"+d.Key+": env_overrides."+place, override.IgnoredByModules(functions)...)
		}
	}
	p.EndWarnings()
}
