package plan

import "slices"

// target is a cluster that the deployment names.
type target struct {
	name    string
	cluster int
}

// group is a set of clusters to choose from: the members of a targeted environment, or all
// candidates if there are no targets.
type group struct {
	// environment is empty when nothing is targeted.
	environment string
	// members are the indices of the group's registered clusters. The list is empty if no cluster belongs to the
	// environment any more; the environment is then known only from the deployment's PlacedOn.
	members  []int // sorted
	criteria string
	scope    scope
	// number is how many clusters the group needs. decided means that the number is final, and should be recorded in
	// the deployment's PlacedOn for later plans.
	number  int
	decided bool
	// up is the combined availability of the selected members.
	up reliability
	// fit lists the members in which the deployment could be newly placed, ignoring the rest of the selection. The most
	// available come first.
	fit []int
	// leaving lists the clusters that the deployment should leave. standing lists the stand-ins, clusters outside the
	// environment that are used in place of members, which a member may now replace. Both hold indices into the
	// deployment's PlacedOn, the most urgent first.
	leaving, standing []int
}

func (g *group) has(i int) bool {
	_, found := slices.BinarySearch(g.members, i)
	return found
}

// readTargets determines the clusters to choose from. unknown lists the targets that match no
// cluster or environment. available_envs is an offer, not a requirement, so unknown names in it are
// ignored.
func (w *work) readTargets() (unknown []string) {
	available := w.available()
	if len(w.d.TargetEnvs) == 0 {
		if len(available) > 0 {
			w.addGroup("", available)
		}
		return nil
	}
	seen := make(map[string]bool, len(w.d.TargetEnvs))
	for _, name := range w.d.TargetEnvs {
		if seen[name] {
			continue
		}
		seen[name] = true
		if i := w.registered(name); i >= 0 {
			w.addNamed(name, i)
		} else if members := w.membersOf(name); len(members) > 0 {
			w.addGroup(name, members)
		} else {
			unknown = append(unknown, name)
			w.addLost(name)
		}
	}
	w.standIns = available
	w.standInScope = w.newScope(w.standIns)
	return unknown
}

// addLost handles a target that is no longer a cluster or an environment. It infers from PlacedOn which of the two the
// target was, and treats it as such, so that the target's entries in PlacedOn are kept.
func (w *work) addLost(name string) {
	if cluster, environment := w.lostTarget(name); cluster {
		w.addNamed(name, w.find(name))
	} else if environment {
		w.addGroup(name, nil)
	}
}

func (w *work) addNamed(name string, cluster int) {
	w.states[cluster].named = true
	w.named = append(w.named, target{name: name, cluster: cluster})
}

func (w *work) addGroup(environment string, members []int) {
	w.groups = append(w.groups, group{
		environment: environment, members: members, scope: w.newScope(members),
		criteria: w.groupCriteria(environment), up: newReliability(w.want.quorum), fit: w.memory.newInts(len(members)),
	})
}

func (w *work) groupCriteria(environment string) string {
	return w.want.digest(environment, w.terms.requirements())
}

// available returns the clusters that available_envs offers, all if it is empty,
// sorted.
func (w *work) available() []int {
	if len(w.d.AvailableEnvs) == 0 {
		return w.all()
	}
	offered := make([]bool, len(w.clusters))
	for _, name := range w.d.AvailableEnvs {
		if i := w.registered(name); i >= 0 {
			offered[i] = true
			continue
		}
		for i := range w.clusters {
			offered[i] = offered[i] || slices.Contains(w.clusters[i].Environments, name)
		}
	}
	members := w.memory.newInts(len(w.clusters))
	for i, yes := range offered {
		if yes {
			members = append(members, i)
		}
	}
	return members
}

// membersOf returns the clusters of an environment, sorted.
func (w *work) membersOf(environment string) []int {
	members := w.memory.newInts(len(w.clusters))
	for i := range w.clusters {
		if slices.Contains(w.clusters[i].Environments, environment) {
			members = append(members, i)
		}
	}
	return members
}

// all returns the clusters that exist.
func (w *work) all() []int {
	list := w.memory.newInts(len(w.clusters))
	for i := range w.clusters {
		if !w.states[i].absent {
			list = append(list, i)
		}
	}
	return list
}
