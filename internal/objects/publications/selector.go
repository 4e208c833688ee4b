package publications

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file checks which sites a new version of a publication (a named file of objects) reaches. A version without a
// label selector inherits the selector of the previous version. So after a user has tried a file at one site (a trial),
// the next routine publish would silently leave all other sites with their old objects.

// trial describes the sites that a version's selector leaves out, although earlier versions of the publication went to
// them.
type trial struct {
	left []string
	// selectors holds the earlier selectors that match some of the left-out sites, the newest first.
	selectors []string
}

// trialOf returns the sites that the selector of p leaves out, although former or one of its earlier versions matched
// them. former may be nil, or p itself.
func (s *State) trialOf(p, former *storage.Publication) (t trial) {
	if former == nil || p.Selector == "" {
		return t
	}
	var earlier []string
	for _, v := range slices.Backward(former.Kept()) {
		earlier = append(earlier, v.Selector)
	}
	unmatched := slices.DeleteFunc(slices.Clone(s.sites), func(at *site) bool { return at.matches(p) })
	seen := map[string]bool{p.Selector: true}
	for _, selector := range append(earlier, former.FormerSelectors...) {
		if seen[selector] {
			continue
		}
		seen[selector] = true
		before, then := len(t.left), &storage.Publication{Publication: model.Publication{Selector: selector}}
		for _, at := range unmatched {
			if at.matches(then) {
				t.left = append(t.left, at.Cluster)
			}
		}
		if len(t.left) > before && len(t.selectors) < model.KeptPublicationVersions {
			t.selectors = append(t.selectors, selector)
		}
	}
	slices.Sort(t.left)
	t.left = slices.Compact(t.left)
	return t
}

// wayBack returns the command-line flags that publish to the left-out sites again.
func (t trial) wayBack() string {
	if t.selectors[0] == "" {
		return "--all-clusters"
	}
	return "-l " + shell.Quote(t.selectors[0])
}

// checkSites reports whether the selector of p leaves out earlier sites or matches no site, and sets p.FormerSelectors.
// It returns such a finding as a mistake if the selector is inherited, and at most as a warning if the caller gave the
// selector. former may be nil.
func (s *State) checkSites(rq *Request, p, former *storage.Publication) (mistakes []model.Mistake, warnings []string) {
	t, isGiven := s.trialOf(p, former), rq.Selector != ""
	p.FormerSelectors = t.selectors
	switch {
	case len(t.left) == 0:
	case !isGiven:
		text := fmt.Sprintf("the publication has the selector %s, which leaves out former sites: %s. To end the trial, add %s; to go on with it, add -l %s",
			p.Selector, model.NameList(t.left), t.wayBack(), shell.Quote(p.Selector))
		return []model.Mistake{{Kind: model.MistakeTrial, Subject: p.Name, Message: text}}, nil
	case t.selectors[0] == former.Selector: // the trial begins
		warnings = append(warnings, fmt.Sprintf("the selector %s leaves out %s; to end the trial, publish with %s", p.Selector, model.NameList(t.left), t.wayBack()))
	}
	if p.Selector == "" || slices.ContainsFunc(s.sites, func(at *site) bool { return at.matches(p) }) {
		return nil, warnings
	}
	text := fmt.Sprintf("the selector %s matches no site", p.Selector)
	if isGiven {
		return nil, append(warnings, text)
	}
	return []model.Mistake{{Kind: model.MistakeNoSite, Subject: p.Name, Message: text + "; choose the sites with -l or --all-clusters"}}, nil
}
