package plan

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// term is an affinity term, with the clusters in which the deployment or class that it refers to runs.
type term struct {
	// about names the deployment or class that the term refers to, for messages.
	about string
	// away marks an anti-affinity term.
	away     bool
	required bool
	// weight is how much an optional term counts in a cluster's score, on the same scale as loadWeight, the weight of
	// the cluster's load.
	weight   float64
	clusters []string // sorted
}

type terms []term

// holds reports whether a cluster satisfies the term.
func (t *term) holds(cluster string) bool {
	_, there := slices.BinarySearch(t.clusters, cluster)
	return there != t.away
}

const (
	usualTermWeight = 50
	// weightPerLoad is the divisor for the affinity weights that users set. With it, a user's weight of 75 counts as
	// much as the cluster's load (loadWeight).
	weightPerLoad = 25.0
)

// resolveTerms looks up, for each affinity term, the clusters in which its deployment or class runs. A term about the
// deployment itself is ignored.
func (w *work) resolveTerms() terms {
	if w.d.Placement == nil {
		return nil
	}
	var all terms
	add := func(list []model.AffinityTerm, away bool) {
		for _, asked := range list {
			if asked.Deployment == w.d.Key {
				continue
			}
			t := term{away: away, required: asked.Required, weight: usualTermWeight / weightPerLoad}
			if asked.Weight != nil {
				t.weight = float64(*asked.Weight) / weightPerLoad
			}
			t.about, t.clusters = w.whereabouts(asked)
			all = append(all, t)
		}
	}
	add(w.d.Placement.Affinity, false)
	add(w.d.Placement.AntiAffinity, true)
	return all
}

func (w *work) whereabouts(asked model.AffinityTerm) (about string, clusters []string) {
	if asked.Deployment != "" {
		about = "deployment " + asked.Deployment
		if w.in.Neighbours != nil {
			clusters = w.in.Neighbours.DeploymentClusters(asked.Deployment)
		}
		return about, clusters
	}
	class := asked.Class
	if slices.ContainsFunc(w.in.Package.Classes, func(c model.Class) bool { return c.Key == class }) {
		class = w.in.Package.Name + "." + class
	}
	if w.in.Neighbours != nil {
		clusters = w.in.Neighbours.ClassClusters(class, w.d.Key)
	}
	return "class " + class, clusters
}

// rejectOthers marks the clusters that required terms exclude.
func (t terms) rejectOthers(w *work) {
	for k := range t {
		if !t[k].required {
			continue
		}
		for i := range w.clusters {
			if s := &w.states[i]; s.others == fits && !t[k].holds(w.clusters[i].Name) {
				s.others = rejectedAffinity
				if t[k].away {
					s.others = rejectedAntiAffinity
				}
			}
		}
	}
}

// requirements returns a string that identifies the required terms, or "" if there are none.
func (t terms) requirements() string {
	var all []string
	for _, term := range t {
		if term.required && term.away {
			all = append(all, "not "+term.about)
		} else if term.required {
			all = append(all, term.about)
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "\n")
}
