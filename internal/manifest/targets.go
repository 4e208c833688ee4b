package manifest

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Targets are the valid names in target_envs: clusters and their environments.
type Targets []string

// Add adds a cluster's names.
func (t *Targets) Add(cluster string, environments []string) {
	for _, name := range append([]string{cluster}, environments...) {
		if !slices.Contains(*t, name) {
			*t = append(*t, name)
		}
	}
}

// Warning returns a warning if a deployment names unknown targets, and otherwise "". The deployment
// can still be stored, because the cluster may be added later.
func (t *Targets) Warning(wanted []string) string {
	var unknown []string
	for _, name := range wanted {
		if !slices.Contains(*t, name) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return ""
	}
	text := "target_envs: no cluster or environment is called " + model.NameList(unknown)
	if len(*t) > 0 {
		text += "; known: " + model.KnownNames(unknown[0], *t)
	}
	return text
}
