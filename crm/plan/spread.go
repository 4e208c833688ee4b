package plan

// spread is a constraint to spread a deployment's clusters over the values of a label, together with the current number
// of selected clusters for each value.
type spread struct {
	label    string
	required bool
	maxSkew  int
	// weight is the penalty for one step of skew, if the spread is not required.
	weight float64
	// A domain is a set of clusters with the same value of the label. domain holds the domain of each cluster, or -1 if
	// the cluster lacks the label. values and counts hold each domain's label value and number of selected clusters.
	domain []int
	values []string
	counts []int
}

// stepWeight is the factor by which a spread constraint outweighs the next one in the list. It is larger than any usual
// skew. Only the first maxSteps constraints are ranked this way.
const (
	stepWeight = 64
	maxSteps   = 4
)

func (w *work) newSpread() []spread {
	if w.d.Placement == nil || len(w.d.Placement.Spread) == 0 {
		return nil
	}
	all := make([]spread, len(w.d.Placement.Spread))
	for k, asked := range w.d.Placement.Spread {
		s := spread{label: asked.Label, required: asked.Required, maxSkew: 1, weight: 1, domain: w.memory.newInts(len(w.clusters))[:len(w.clusters)]}
		if asked.MaxSkew != nil {
			s.maxSkew = max(1, int(*asked.MaxSkew))
		}
		for step := k + 1; step < min(len(all), maxSteps); step++ {
			s.weight *= stepWeight
		}
		domains := map[string]int{}
		for i := range w.clusters {
			value, labelled := w.clusters[i].Labels[asked.Label]
			if !labelled {
				s.domain[i] = -1
				continue
			}
			domain, known := domains[value]
			if !known {
				domain = len(s.values)
				domains[value] = domain
				s.values = append(s.values, value)
			}
			s.domain[i] = domain
		}
		s.counts = make([]int, len(s.values))
		all[k] = s
	}
	return all
}

// scope is the set of domains (values of a label) over which the spread constraints are measured. For each constraint,
// it holds the domains of the clusters whose labels are eligible, and the lowest and highest number of selected
// clusters in any of those domains.
type scope struct {
	domains       [][]int
	lowest, upper []int
}

func (w *work) newScope(members []int) scope {
	s := scope{
		domains: make([][]int, len(w.spread)),
		lowest:  make([]int, len(w.spread)), upper: make([]int, len(w.spread)),
	}
	for k := range w.spread {
		seen := make([]bool, len(w.spread[k].values))
		for _, i := range members {
			domain := w.spread[k].domain[i]
			if domain >= 0 && !seen[domain] && w.states[i].label == fits {
				seen[domain] = true
				s.domains[k] = append(s.domains[k], domain)
			}
		}
	}
	return s
}

// measure updates the lowest and highest counts in a scope from the clusters selected so far, and returns the scope.
func (w *work) measure(s scope) scope {
	for k := range w.spread {
		for n, domain := range s.domains[k] {
			count := w.spread[k].counts[domain]
			if n == 0 || count < s.lowest[k] {
				s.lowest[k] = count
			}
			if n == 0 || count > s.upper[k] {
				s.upper[k] = count
			}
		}
	}
	return s
}

// excess returns how many more selected clusters the domain of cluster i has than the emptiest domain of constraint k.
// A cluster without the label gets the worst value.
func (w *work) excess(k, i int, s scope) int {
	domain := w.spread[k].domain[i]
	if domain < 0 {
		return s.upper[k] - s.lowest[k] + 1
	}
	return w.spread[k].counts[domain] - s.lowest[k]
}

// spreads reports whether the required spread constraints allow cluster i to be selected too.
func (w *work) spreads(i int, s scope) bool {
	for k := range w.spread {
		c := &w.spread[k]
		if c.required && (c.domain[i] < 0 || w.excess(k, i, s)+1 > c.maxSkew) {
			return false
		}
	}
	return true
}

// countSpread adds more to the number of selected clusters in each domain that cluster i belongs to.
func (w *work) countSpread(i, more int) {
	for k := range w.spread {
		if domain := w.spread[k].domain[i]; domain >= 0 {
			w.spread[k].counts[domain] += more
		}
	}
}
