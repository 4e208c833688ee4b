package plan

import (
	"fmt"
	"slices"
	"strings"
)

// missing returns how many more clusters the deployment needs than could be selected. Targets that are neither a
// cluster nor an environment are not counted, because they are reported separately.
func (w *work) missing() int {
	missing := len(w.dropped)
	for n := range w.groups {
		if g := &w.groups[n]; len(g.members) > 0 {
			missing += max(0, g.number-w.present(g))
		}
	}
	return missing
}

// shortfall explains why fewer clusters were selected than required, or returns "" if there are
// enough. needsAccess means that one of the clusters that it counts could not give a unit its secrets.
func (w *work) shortfall() (text string, needsAccess bool) {
	var parts []string
	tally := func(clusters []int) string {
		needsAccess = needsAccess || slices.ContainsFunc(clusters, func(i int) bool { return w.whyUnused(i) == rejectedNoAccess })
		return w.tally(clusters)
	}
	if len(w.dropped) > 0 {
		parts = append(parts, "targets that cannot be used: "+tally(w.dropped))
	}
	for n := range w.groups {
		g := &w.groups[n]
		have := w.present(g)
		if have >= g.number || len(g.members) == 0 {
			continue
		}
		var others []int
		for _, i := range g.members {
			if !w.states[i].taken {
				others = append(others, i)
			}
		}
		for _, p := range w.places {
			if w.isVacant(&p) && w.counts(g, p) {
				others = append(others, p.cluster)
			}
		}
		found, why := fmt.Sprintf("found %d of %d clusters", have, g.number), "there are no others"
		if len(others) > 0 {
			why = tally(others)
		}
		switch {
		case g.environment != "":
			parts = append(parts, found+" in environment "+g.environment, why)
		case w.presentPlaces() == 0 && len(others) > 0: // the message begins with "no cluster fits"
			parts = append(parts, why)
		default:
			parts = append(parts, found, why)
		}
	}
	return strings.Join(parts, "; "), needsAccess
}

// whyStays explains why the deployment stays in clusters that it should leave (w.stranded): no other cluster can
// replace them. It returns "" if there are none.
func (w *work) whyStays() string {
	if len(w.stranded) == 0 {
		return ""
	}
	standIns := w.standIns
	if w.d.Failover != nil && len(w.d.Failover.Backups) > 0 {
		standIns = w.backups
	}
	var others []int
	for i := range w.clusters {
		if (slices.Contains(standIns, i) || w.candidate(i)) && !slices.Contains(w.stranded, w.clusters[i].Name) {
			others = append(others, i)
		}
	}
	if len(others) == 0 {
		return "there is no other cluster to choose from"
	}
	text := "no other cluster fits: " + w.tally(others)
	if slices.ContainsFunc(others, func(i int) bool { return w.states[i].taken }) {
		text += fmt.Sprintf("; to go on with fewer clusters, run oprc-pm delete deployment %s --cluster %s", w.d.Key, w.stranded[0])
	}
	return text
}

// whyUnused returns the reason for which cluster i was not selected.
func (w *work) whyUnused(i int) rejection {
	if reason := w.rejectNew(i, w.states[i].named); reason != fits {
		return reason
	}
	return w.states[i].last
}

// tally returns a text that groups clusters by why they are not used, such as "2 are Unhealthy (a, b), 1 is full (c)".
func (w *work) tally(clusters []int) string {
	var names [rejections][]string
	for _, i := range clusters {
		reason := w.whyUnused(i)
		names[reason] = append(names[reason], w.clusters[i].Name)
	}
	const enough = 5
	var parts []string
	for reason, list := range names {
		if len(list) == 0 {
			continue
		}
		more := ""
		if len(list) > enough {
			more = fmt.Sprintf(" and %d more", len(list)-enough)
		}
		parts = append(parts, fmt.Sprintf("%d %s (%s%s)",
			len(list), rejection(reason).brief(len(list) > 1), strings.Join(list[:min(len(list), enough)], ", "), more))
	}
	text := strings.Join(parts, ", ")
	if at := slices.IndexFunc(w.terms, func(t term) bool { return t.circular }); at >= 0 {
		text += "; " + w.terms[at].about + requiresThisToo
	}
	if lacking := names[rejectedNoAccess]; len(lacking) > 0 {
		text += "; " + accessWay(lacking[0], w.clusters[w.find(lacking[0])].Capabilities)
	}
	return text
}

// brief returns a short reason why one or several clusters are not used, as a phrase such as "is full" or "are full".
func (r rejection) brief(several bool) string {
	is, has, lacks := "is ", "has ", "lacks "
	if several {
		is, has, lacks = "are ", "have ", "lack "
	}
	switch r {
	case rejectedSelector, rejectedRequirement:
		return lacks + "the required labels"
	case rejectedProtected:
		return is + "protected"
	case rejectedAffinity:
		return lacks + "the required neighbours"
	case rejectedAntiAffinity:
		return has + "neighbours to keep away from"
	case rejectedAvoided:
		return is + "avoided"
	case rejectedAbsent:
		return is + "not registered"
	case rejectedDraining:
		return is + "drained"
	case rejectedCordoned:
		return is + "cordoned"
	case rejectedFull:
		return is + "full"
	case rejectedWeight:
		return has + "weight 0"
	case rejectedUnhealthy:
		return is + "Unhealthy"
	case rejectedUnknown:
		return has + "unknown health"
	case rejectedNoAccess:
		return is + withoutAccess
	case rejectedSpread:
		return "would break the required spread"
	case rejectedAvailability:
		return is + "not available enough"
	}
	return is + "running it already"
}
