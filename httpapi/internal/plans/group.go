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

// groupCache caches the plans and the rollout of a group's members during one request. A group is a set of deployments
// that share one rollout. Without the cache, planning each member would plan all the others again. It is not safe for
// concurrent use.
type groupCache struct {
	// drafts holds each member's plan, by the member's key.
	drafts map[string]draft
	// explains is true if the request wants to know why each cluster was or was not chosen.
	explains bool
	rolled   *groupRollout
}

// draft is the input and the result of plan.Make for one deployment.
type draft struct {
	in   plan.Input
	made plan.Plan
	err  error
}

// draft plans the deployment. For a member of a group, it reuses the plan if that was already made in this request.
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
		d.err = plan.Errorf(model.ReasonWithdrawn, "%s", s.Deployment.WithdrawalText(s.RecordedUnits))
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
	members []rollout.DeploymentInput
	found   rollout.Group
	whole   rollout.Situation
	// cachedPreview is nil until preview is first called.
	cachedPreview *rolloutPreview
}

// rolloutPreview is the predicted course of a rollout: its waves (the sets of clusters that are updated together, in
// order), and the clusters that are held back. All members of a group have the same preview.
type rolloutPreview struct {
	group *model.GroupPlan
	waves []model.Wave
	held  []string
}

// rollout returns the rollout of the deployment's group, or of the deployment alone if it is in no group. made is the
// deployment's plan for the input in, after MergeWithUnits, or nil if it has no plan.
func (s *Subject) rollout(node *web.Node, in plan.Input, made *plan.Plan) *groupRollout {
	if s.shared != nil && s.shared.rolled != nil {
		return s.shared.rolled
	}
	g := &groupRollout{members: []rollout.DeploymentInput{rolloutSubject(node, *s, in, made)}}
	for _, other := range s.OtherMembers {
		g.add(node, other)
	}
	slices.SortFunc(g.members, func(a, b rollout.DeploymentInput) int { return strings.Compare(a.Deployment.Key, b.Deployment.Key) })
	g.found = rollout.ReadGroup(g.members)
	g.whole = g.found.Merge()
	if s.shared != nil {
		s.shared.rolled = g
	}
	return g
}

// add plans another member of the group, and adds it to g.members.
func (g *groupRollout) add(node *web.Node, s Subject) {
	d := s.draft(node, false)
	var kept *plan.Plan
	if d.err == nil {
		s.RecordedUnits = plan.AdoptLegacyUnits(d.made, s.RecordedUnits)
		kept = new(MergeWithUnits(d.made, s, d.in.Clusters))
	}
	g.members = append(g.members, rolloutSubject(node, s, d.in, kept))
}

// of returns the rollout state of one member, with the policy, the status and the clusters of the whole group.
func (g *groupRollout) of(key string) rollout.Situation {
	own := g.found[slices.IndexFunc(g.found, func(s rollout.Situation) bool { return s.Key == key })]
	own.Policy, own.Previous, own.Clusters = g.whole.Policy, g.whole.Previous, g.whole.Clusters
	return own
}

// preview returns the predicted course of the rollout. The result is cached, so its slices are shared between callers.
func (g *groupRollout) preview() rolloutPreview {
	if g.cachedPreview != nil {
		return *g.cachedPreview
	}
	g.cachedPreview = &rolloutPreview{}
	if g.members[0].Deployment.Group() != "" {
		g.cachedPreview.group = g.describe()
	}
	if !slices.ContainsFunc(g.members, lacksPlan) {
		g.cachedPreview.waves, g.cachedPreview.held = previewWaves(g.whole)
	}
	return *g.cachedPreview
}

func lacksPlan(s rollout.DeploymentInput) bool { return s.Plan == nil && !s.Deployment.IsWithdrawn() }

// describe returns a summary of the group's rollout: the group's members, which of them change, and why the rollout
// would be blocked, if it would.
func (g *groupRollout) describe() *model.GroupPlan {
	first := g.members[0].Deployment
	described := &model.GroupPlan{Name: first.Group(), Package: first.PackageName}
	var documents []*model.Deployment
	for _, m := range g.members {
		documents, described.Members = append(documents, m.Deployment), append(described.Members, m.Deployment.Key)
		if m.Plan != nil && slices.ContainsFunc(plan.Compare(*m.Plan, m.Units), ChangesUnit) {
			described.Changing = append(described.Changing, m.Deployment.Key)
		}
	}
	described.Warning = groupConflictWarning(documents)
	if at := slices.IndexFunc(g.members, lacksPlan); at >= 0 {
		described.Warning = fmt.Sprintf("group %s holds its releases until deployment %s can be placed", described.Name, described.Members[at])
	}
	return described
}
