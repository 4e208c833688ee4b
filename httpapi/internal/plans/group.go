package plans

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// groupWork keeps what the members of a group have in common in one request. Without it, the plan of each member would
// plan all others again. It is not safe for concurrent use.
type groupWork struct {
	// drafts are by key.
	drafts map[string]draft
	// explains means that the request wants the reasons for each cluster.
	explains bool
	rolled   *groupRollout
}

// draft is the result of plan.Make for a subject.
type draft struct {
	in   plan.Input
	made plan.Plan
	err  error
}

// draft plans a subject, unless that was done for another member of its group.
func (s *Subject) draft(node *web.Node, explain bool) draft {
	if s.shared != nil {
		if d, known := s.shared.drafts[s.Deployment.Key]; known && (d.in.Explain || !explain) {
			return d
		}
		s.shared.explains = s.shared.explains || explain
		explain = s.shared.explains
	}
	d := draft{in: Input(node, *s)}
	if d.in.Explain = explain; s.Deployment.IsWithdrawn() {
		d.err = plan.Errorf(model.ReasonWithdrawn, "%s", s.Deployment.WithdrawalText(s.Have))
	} else {
		d.made, d.err = plan.Make(d.in)
	}
	if s.shared != nil {
		s.shared.drafts[s.Deployment.Key] = d
	}
	return d
}

// groupRollout is the rollout of a group, or of one deployment that is in no group.
type groupRollout struct {
	members []rollout.Subject
	found   rollout.Group
	whole   rollout.Situation
	// outlook is nil until an answer needs it.
	outlook *outlook
}

// outlook is what the answers of all members say about their rollout.
type outlook struct {
	group *model.GroupPlan
	waves []model.Wave
	held  []string
}

// rollout reads the rollout of a subject's group. made is the subject's plan of in after Keep, or nil if it has none.
func (s *Subject) rollout(node *web.Node, in plan.Input, made *plan.Plan) *groupRollout {
	if s.shared != nil && s.shared.rolled != nil {
		return s.shared.rolled
	}
	g := &groupRollout{members: []rollout.Subject{rolloutSubject(node, *s, in, made)}}
	for _, other := range s.Others {
		g.add(node, other)
	}
	slices.SortFunc(g.members, func(a, b rollout.Subject) int { return strings.Compare(a.Deployment.Key, b.Deployment.Key) })
	g.found = rollout.ReadGroup(g.members)
	g.whole = g.found.Merge()
	if s.shared != nil {
		s.shared.rolled = g
	}
	return g
}

// add plans another member.
func (g *groupRollout) add(node *web.Node, s Subject) {
	d := s.draft(node, false)
	var kept *plan.Plan
	if d.err == nil {
		s.Have = plan.Adopt(d.made, s.Have)
		kept = new(Keep(d.made, s, d.in.Clusters))
	}
	g.members = append(g.members, rolloutSubject(node, s, d.in, kept))
}

// of returns the situation of a member, with the policy, the status and the clusters of the whole group.
func (g *groupRollout) of(key string) rollout.Situation {
	own := g.found[slices.IndexFunc(g.found, func(s rollout.Situation) bool { return s.Key == key })]
	own.Policy, own.Previous, own.Clusters = g.whole.Policy, g.whole.Previous, g.whole.Clusters
	return own
}

// look returns the outlook. Its slices are shared.
func (g *groupRollout) look() outlook {
	if g.outlook != nil {
		return *g.outlook
	}
	g.outlook = &outlook{}
	if g.members[0].Deployment.Group() != "" {
		g.outlook.group = g.describe()
	}
	if !slices.ContainsFunc(g.members, lacksPlan) {
		g.outlook.waves, g.outlook.held = foresee(g.whole)
	}
	return *g.outlook
}

func lacksPlan(s rollout.Subject) bool { return s.Plan == nil && !s.Deployment.IsWithdrawn() }

// describe returns the group as one release.
func (g *groupRollout) describe() *model.GroupPlan {
	first := g.members[0].Deployment
	described := &model.GroupPlan{Name: first.Group(), Package: first.PackageName}
	var documents []*model.Deployment
	for _, m := range g.members {
		documents, described.Members = append(documents, m.Deployment), append(described.Members, m.Deployment.Key)
		if m.Plan != nil && slices.ContainsFunc(plan.Compare(*m.Plan, m.Units), Changes) {
			described.Changing = append(described.Changing, m.Deployment.Key)
		}
	}
	described.Warning = discord(documents)
	if at := slices.IndexFunc(g.members, lacksPlan); at >= 0 {
		described.Warning = fmt.Sprintf("group %s holds its releases until deployment %s can be placed", described.Name, described.Members[at])
	}
	return described
}
