package inventory

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// storedPlacement holds the members of a stored deployment that the inventory needs.
type storedPlacement struct {
	Package   string `json:"package_name"`
	Class     string `json:"class_key"`
	Project   string `json:"project"`
	Protected bool   `json:"protected"`
	Placement struct {
		Affinity     []model.AffinityTerm `json:"affinity"`
		AntiAffinity []model.AffinityTerm `json:"anti_affinity"`
	} `json:"placement"`
}

// storedRule is a required term of a deployment, with its key in snapshot.rules.
type storedRule struct {
	key string
	plan.Rule
}

// The first part of a key in snapshot.rules says what a term refers to.
const (
	aboutDeployment = "d"
	aboutClass      = "c"
)

// rulesOf returns the required terms of a deployment.
func (p *storedPlacement) rulesOf(deployment string) (rules []storedRule) {
	add := func(terms []model.AffinityTerm, away bool) {
		rule := plan.Rule{Deployment: deployment, Project: p.Project, Protected: p.Protected, Away: away}
		for _, term := range terms {
			switch {
			case !term.Required:
			case term.Deployment != "":
				rules = append(rules, storedRule{join(aboutDeployment, term.Deployment, deployment), rule})
			default: // a class of the deployment's own package may be named without that package
				rules = append(rules, storedRule{join(aboutClass, term.Class, deployment), rule},
					storedRule{join(aboutClass, p.Package+"."+term.Class, deployment), rule})
			}
		}
	}
	add(p.Placement.Affinity, false)
	add(p.Placement.AntiAffinity, true)
	return rules
}

// setRules replaces the required terms of a deployment.
func (s *snapshot) setRules(deployment string, rules []storedRule) {
	before, _ := s.ownRules.Get(deployment)
	if slices.Equal(before, rules) {
		return
	}
	for _, rule := range before {
		s.rules.Delete(rule.key)
	}
	for _, rule := range rules {
		s.rules.Set(rule.key, rule.Rule)
	}
	if len(rules) == 0 {
		s.ownRules.Delete(deployment)
	} else {
		s.ownRules.Set(deployment, rules)
	}
}

// RulesAbout returns the required terms that refer to a deployment or to its class (PACKAGE.CLASS).
func (i *Inventory) RulesAbout(deployment, class string) (found []plan.Rule) {
	rules := i.current.Load().rules
	if rules.Len() == 0 {
		return nil
	}
	collect := func(_ string, rule plan.Rule) bool {
		found = append(found, rule)
		return true
	}
	under(rules, collect, aboutDeployment, deployment)
	under(rules, collect, aboutClass, class)
	return found
}
