package plan

import "slices"

// A place (an entry of the deployment's PlacedOn) is kept even if its cluster is not registered. The deployment's other
// units include the place's data grid node ids in their settings, and the number of places affects them too. So
// dropping the place would change all of those units, and restoring it would change them again. As long as the place is
// wanted, it stays open without a unit, until its cluster is back or another cluster takes it over.

// missed adds to w.clusters the unregistered clusters that places refer to, and returns their names. A place refers to
// its own cluster and, if it is a stand-in (a substitute for an entry of target_envs), to that target.
func (w *work) missed() []string {
	var absent []string
	add := func(name string) {
		if w.find(name) < 0 && !slices.Contains(absent, name) {
			absent = append(absent, name)
		}
	}
	for at := range w.d.PlacedOn {
		add(w.d.PlacedOn[at].Cluster)
		if target := w.d.PlacedOn[at].For; target != "" && slices.Contains(w.d.TargetEnvs, target) {
			add(target)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	w.clusters = slices.Grow(slices.Clone(w.clusters), len(absent))
	for _, name := range absent {
		w.clusters = append(w.clusters, Cluster{Name: name, CPU: -1, Memory: -1})
	}
	slices.SortStableFunc(w.clusters, byName)
	return absent
}

// registered returns the index of a cluster in w.clusters, or -1 if the cluster is not registered.
func (w *work) registered(name string) int {
	if i := w.find(name); i >= 0 && !w.states[i].absent {
		return i
	}
	return -1
}

// isVacant reports whether a place is only kept open: its cluster is not registered, so it has no
// unit.
func (w *work) isVacant(p *selection) bool { return w.states[p.cluster].absent }

// isGone reports whether the cluster of PlacedOn[at] is no longer registered.
func (w *work) isGone(at int) bool { return w.states[w.find(w.d.PlacedOn[at].Cluster)].absent }

// lostTarget is called for an entry of target_envs that is now neither a cluster nor an environment. It infers from
// PlacedOn which of the two it used to be.
func (w *work) lostTarget(name string) (cluster, environment bool) {
	criteria, standing := "", 0
	for at := range w.d.PlacedOn {
		record := &w.d.PlacedOn[at]
		if record.Cluster == name {
			return true, false
		}
		if criteria == "" {
			criteria = w.groupCriteria(name)
		}
		if record.Wish == criteria {
			environment = true
		}
		if record.For == name {
			standing++
		}
	}
	// A target with several stand-ins must have been an environment, because a single cluster never has more than one.
	environment = environment || standing > 1
	return standing > 0 && !environment, environment
}

// keepOpen selects PlacedOn[at] again although its cluster is not registered. The place stays without a unit.
func (w *work) keepOpen(at int, standsFor, criteria string) {
	p := selection{cluster: w.find(w.d.PlacedOn[at].Cluster), why: whyOpen, was: at, from: -1, criteria: criteria}
	if name := w.clusters[p.cluster].Name; name != standsFor {
		p.standsFor = standsFor
	}
	w.take(p)
}
