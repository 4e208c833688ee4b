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
	// foreign marks the required anti-affinity of another deployment against this one. It keeps this deployment out of
	// the other's clusters, but is no criterion of its own selection, and so never moves it.
	foreign bool
	// circular marks a required affinity to a deployment that requires this one in turn, and runs nowhere.
	circular bool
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

// requiresThisToo follows the subject of a circular term in a message.
const requiresThisToo = " requires this deployment too, so neither can go first: remove one of the two rules"

// resolveTerms looks up, for each affinity term, the clusters in which its deployment or class runs. A term about the
// deployment itself is ignored.
func (w *work) resolveTerms() terms {
	var all terms
	foreign := w.foreignRules()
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
			awaitsOther := t.required && !away && len(t.clusters) == 0
			t.circular = awaitsOther && hasAffinityOf(foreign, asked.Deployment)
			all = append(all, t)
		}
	}
	if w.d.Placement != nil {
		add(w.d.Placement.Affinity, false)
		add(w.d.Placement.AntiAffinity, true)
	}
	for _, rule := range foreign {
		if rule.Away {
			about, clusters := w.whereabouts(model.AffinityTerm{Deployment: rule.Deployment})
			all = append(all, term{about: about, clusters: clusters, away: true, required: true, foreign: true})
		}
	}
	return all
}

// hasAffinityOf reports whether one of the rules is an affinity term of a deployment.
func hasAffinityOf(rules []Rule, deployment string) bool {
	return slices.ContainsFunc(rules, func(r Rule) bool { return !r.Away && r.Deployment == deployment })
}

// foreignRules returns the required terms of other deployments that bind this one. Only those count whose authors could
// also change this deployment. Otherwise one team could keep another out of a cluster.
func (w *work) foreignRules() []Rule {
	if w.in.Neighbours == nil {
		return nil
	}
	return slices.DeleteFunc(w.in.Neighbours.RulesAbout(w.d.Key, w.d.PackageName+"."+w.d.ClassKey), func(r Rule) bool {
		return r.Deployment == w.d.Key || r.Project != w.d.Project || w.d.IsProtected() && !r.Protected
	})
}

// Admits reports whether the rules that depend on other deployments let in.Deployment get a new unit in each of
// in.Clusters. Those rules are capacity and required affinity terms. A plan satisfies them, but only for the state from
// which it was made.
func Admits(in Input) bool {
	w := work{in: &in, d: &in.Deployment}
	all := w.resolveTerms()
	return !slices.ContainsFunc(in.Clusters, func(c Cluster) bool {
		return full(&c) || slices.ContainsFunc(all, func(t term) bool { return t.required && !t.holds(c.Name) })
	})
}

// brokenRule explains the first required term of the deployment that a selected cluster does not satisfy, or returns "".
func (w *work) brokenRule() string {
	for _, p := range w.places {
		c := &w.clusters[p.cluster]
		if slices.ContainsFunc(w.terms, func(t term) bool { return t.required && !t.foreign && !t.holds(c.Name) }) {
			return string(w.appendTerm([]byte("it stays in "+c.Name+", although "), c))
		}
	}
	return ""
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
		switch {
		case !term.required, term.foreign:
		case term.away:
			all = append(all, "not "+term.about)
		default:
			all = append(all, term.about)
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "\n")
}
