package manifest

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Targets are the valid names in target_envs: clusters and their environments.
type Targets struct {
	names []string
	// isCluster has an entry for each name: true for a cluster, and false for an environment.
	isCluster map[string]bool
}

// Add adds the name of a cluster, and the names of its environments.
func (t *Targets) Add(cluster string, environments []string) {
	if t.isCluster == nil {
		t.isCluster = map[string]bool{}
	}
	for _, name := range append([]string{cluster}, environments...) {
		if !t.Has(name) {
			t.names = append(t.names, name)
			t.isCluster[name] = false
		}
	}
	t.isCluster[cluster] = true
}

// Names returns the names of all clusters and environments.
func (t *Targets) Names() []string { return t.names }

// Has reports whether a cluster or an environment has this name.
func (t *Targets) Has(name string) bool {
	_, has := t.isCluster[name]
	return has
}

// MayFillShortfall is for a deployment whose plan found too few clusters. It reports whether the clusters in t, which
// the plan did not know, may supply the missing ones. unknown lists the environments that the plan did not find.
func (t *Targets) MayFillShortfall(unknown []string) bool {
	return len(t.names) > 0 && (len(unknown) == 0 || slices.ContainsFunc(unknown, t.Has))
}

// Warning returns a warning if a deployment names unknown targets, and otherwise "". The deployment
// can still be stored, because the cluster may be added later.
func (t *Targets) Warning(wanted []string) string {
	var unknown []string
	for _, name := range wanted {
		if !t.Has(name) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return ""
	}
	text := "target_envs: no cluster or environment is called " + model.NameList(unknown)
	if len(t.names) > 0 {
		text += "; known: " + model.KnownNames(unknown[0], t.names)
	}
	return text
}

// IsCluster reports whether a cluster has this name.
func (t *Targets) IsCluster(name string) bool { return t.isCluster[name] }

// UnusedNameWarnings returns a warning for each setting of a deployment that has no effect, because it names an unknown
// cluster or an environment that the deployment does not target. The deployment can still be stored, because the
// cluster may be added later.
func UnusedNameWarnings(d *model.Deployment, isCluster func(name string) bool) []string {
	var warnings []string
	check := func(field string, names []string, why string) {
		if names = slices.DeleteFunc(names, isCluster); len(names) > 0 {
			slices.Sort(names)
			warnings = append(warnings, field+": no effect for "+model.NameList(names)+": "+why)
		}
	}
	const cluster, place = "a name here must be a cluster", "a name here must be a cluster, or an environment in target_envs"
	targeted := func(name string) bool { return slices.Contains(d.TargetEnvs, name) }
	check("env_overrides", slices.DeleteFunc(slices.Collect(maps.Keys(d.EnvOverrides)), targeted), place)
	check("env_templates", slices.DeleteFunc(slices.Collect(maps.Keys(d.EnvTemplates)), targeted), place)
	if d.Placement != nil {
		check("placement.weights", slices.Collect(maps.Keys(d.Placement.Weights)), cluster)
	}
	if d.Failover != nil {
		check("failover.backups", slices.Clone(d.Failover.Backups), cluster)
	}
	return warnings
}
