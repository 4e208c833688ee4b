package plan

import (
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// appendLabels appends a description of the label that excludes a cluster. It picks the first label in key order, so
// that the text is stable.
func (w *work) appendLabels(dst []byte, c *Cluster) []byte {
	key, found := "", false
	for asked, value := range w.d.Placement.Selector {
		if own, labelled := c.Labels[asked]; (!labelled || own != value) && (!found || asked < key) {
			key, found = asked, true
		}
	}
	if found {
		dst = append(append(append(dst, "the selector asks for "...), key...), '=')
		return appendLabel(append(append(dst, w.d.Placement.Selector[key]...), ", it has "...), c, key)
	}
	for _, r := range w.d.Placement.Requirements {
		if satisfies(c.Labels, r) {
			continue
		}
		dst = append(append(append(dst, r.Key...), ' '), r.Operator...)
		if r.Operator == model.LabelIn || r.Operator == model.LabelNotIn {
			dst = append(append(append(dst, " ("...), model.NameList(r.Values)...), ')')
		}
		return appendLabel(append(dst, " is required, it has "...), c, r.Key)
	}
	return append(dst, "its labels"...)
}

func appendLabel(dst []byte, c *Cluster, key string) []byte {
	if value, labelled := c.Labels[key]; labelled {
		return append(append(append(dst, key...), '='), value...)
	}
	return append(append(dst, "no "...), key...)
}

// appendTerm appends a description of the required affinity term that excludes a cluster.
func (w *work) appendTerm(dst []byte, c *Cluster) []byte {
	for k := range w.terms {
		t := &w.terms[k]
		switch {
		case !t.required || t.holds(c.Name):
		case t.foreign:
			return append(append(dst, t.about...), " runs there, and its anti-affinity forbids this deployment"...)
		case t.circular:
			return append(append(dst, t.about...), requiresThisToo...)
		case t.away:
			return append(append(dst, t.about...), " runs there, which the anti-affinity forbids"...)
		default:
			return append(append(dst, t.about...), " does not run there, but the affinity requires it"...)
		}
	}
	return append(dst, "its neighbours"...)
}

// appendSpread appends a description of the required spread constraint that excludes a cluster.
func (w *work) appendSpread(dst []byte, i int) []byte {
	for k := range w.spread {
		s := &w.spread[k]
		switch {
		case !s.required:
		case s.domain[i] < 0:
			return append(append(append(dst, "it has no "...), s.label...), " label, which the required spread needs"...)
		default:
			dst = append(append(append(dst, s.label...), ' '), s.values[s.domain[i]]...)
			dst = strconv.AppendInt(append(dst, " has "...), int64(s.counts[s.domain[i]]), 10)
			dst = strconv.AppendInt(append(dst, " already, and the required spread allows "...), int64(s.maxSkew), 10)
			return append(dst, " more than elsewhere"...)
		}
	}
	return append(dst, "the required spread"...)
}

// comparison describes the parts of a cluster's score. s holds the counts for the spread constraints with which the
// cluster was scored; if s is nil, the text omits the spread.
func (w *work) comparison(i int, s *scope) string {
	return string(w.appendComparison(nil, i, s))
}

// appendComparison appends the text of comparison to dst. It runs for every cluster that was not chosen, so it avoids
// the cost of fmt.
func (w *work) appendComparison(dst []byte, i int, s *scope) []byte {
	c := &w.clusters[i]
	dst = strconv.AppendInt(append(dst, "load "...), int64(c.Units), 10)
	if c.Capacity > 0 {
		dst = strconv.AppendInt(append(dst, '/'), int64(c.Capacity), 10)
	} else {
		dst = strconv.AppendUint(append(dst, " units on "...), uint64(nodesOf(c)), 10)
		dst = append(dst, " nodes"...)
	}
	if most := max(c.CPU, c.Memory); most >= 0 {
		dst = strconv.AppendInt(append(dst, ", "...), int64(most), 10)
		dst = append(dst, "% of its CPU or memory in use"...)
	}
	if weight := w.weight(i); weight != usualWeight {
		dst = strconv.AppendUint(append(dst, ", weight "...), uint64(weight), 10)
	}
	if s != nil {
		for k := range w.spread {
			dst = w.appendDomain(append(dst, ", "...), k, i)
		}
	}
	for k := range w.terms {
		t := &w.terms[k]
		if t.required || t.holds(c.Name) == t.away {
			continue
		}
		dst = append(append(dst, ", beside "...), t.about...)
		if t.away {
			dst = append(dst, " (which it prefers to avoid)"...)
		}
	}
	if c.Status == model.ClusterDegraded {
		dst = appendHealth(append(dst, ", only second choice: "...), c)
	}
	return dst
}

func (w *work) appendDomain(dst []byte, k, i int) []byte {
	s := &w.spread[k]
	if s.domain[i] < 0 {
		return append(append(dst, "no "...), s.label...)
	}
	dst = append(append(append(dst, s.label...), ' '), s.values[s.domain[i]]...)
	if count := s.counts[s.domain[i]]; count > 0 {
		return append(strconv.AppendInt(append(dst, " has "...), int64(count), 10), " already"...)
	}
	return append(dst, " has none yet"...)
}
