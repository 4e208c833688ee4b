package plans

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// ReadRollout returns a deployment's rollout as the leader's dispatcher sees it, but without what only the leader
// knows: the results of rollout checks, and how long the rollout has waited. made is the plan for the input in, after
// MergeWithUnits. For a member of a group (deployments that share one rollout), the policy, the status and the clusters
// are those of the whole group.
func ReadRollout(node *web.Node, s Subject, in plan.Input, made *plan.Plan) rollout.Situation {
	return s.rollout(node, in, made).of(s.Deployment.Key)
}

// rolloutSubject returns the input that package rollout needs for one deployment. made is nil if the deployment has no
// plan.
func rolloutSubject(node *web.Node, s Subject, in plan.Input, made *plan.Plan) rollout.DeploymentInput {
	windows := map[string]*model.Window{}
	return rollout.DeploymentInput{
		Deployment: &s.Deployment, Package: &s.pkg, History: s.history, Plan: made, Places: cmp.Or(made, &plan.Plan{}).Placed, Units: s.RecordedUnits, StoredUnits: s.RecordedUnits,
		Now: time.Now(), Providers: s.describeProviders(node),
		Cluster: func(name string) model.Cluster {
			info, _ := node.Clusters.Cluster(name)
			return model.Cluster{Name: name, Protected: &info.Protected}
		},
		Defaults: rollout.Defaults{Deadline: time.Hour}, // no time passes in a preview
		PlanGood: func(good model.Revision) (plan.Plan, error) {
			again, err := plan.MakeForRevision(in, good, made, func(names []string) []plan.Cluster { return named(in.Clusters, names) })
			return MergeWithUnits(again, s, in.Clusters), err
		},
		Site: func(cluster string) rollout.Site {
			info, exists := node.Clusters.Cluster(cluster)
			if windows[info.Window] == nil {
				windows[info.Window] = model.WindowOf(info.Window)
			}
			site := rollout.Site{Environments: info.Environments, Window: windows[info.Window]}
			if !exists || !plan.Reachable(info.Health) {
				site.Link, site.InOutage = rollout.Offline, true
			}
			return site
		},
	}
}

// undone finds out whether a plan would roll out the content of a bad revision again. A revision is bad if it was
// rejected, or if the current rollback has undone it. undone returns that revision's number, or 0. In a group, the
// content of all members is compared together.
func (s *Subject) undone(made *plan.Plan, rolled *groupRollout) uint64 {
	if s.Deployment.Group() == "" {
		return undoneIn(s.history, s.NewestRevision, func(r model.Revision) bool { return r.IsPlannedAs(made.Template, made.ClassSpec) })
	}
	found := rolled.of(s.Deployment.Key)
	if found.Update.Revision == 0 || len(found.History) == 0 {
		return 0
	}
	// If some member's content is new, no earlier revision can match the whole group, so look only for a repeated
	// change. This test must come first: a revision from before the group existed covers only one member, and could
	// match although another member is new.
	if slices.ContainsFunc(rolled.found, hasNewContent) {
		return repeatedChange(rolled.found, found.History)
	}
	whole := undoneIn(found.History, &found.History[len(found.History)-1], func(r model.Revision) bool { return r.HasContentOf(&found.Update) })
	return cmp.Or(whole, repeatedChange(rolled.found, found.History))
}

// repeatedChange looks for a rejected revision of a group whose changes the pending update would all make again,
// possibly along with other changes. It returns that revision's number, or 0.
func repeatedChange(members rollout.Group, h rollout.History) uint64 {
	for i, r := range slices.Backward(h) {
		before := h[:i].Good()
		if before == nil || !before.SharesGroupWith(&r) || !h.Rejects(r.Revision) {
			continue
		}
		repeats, isNew := true, false
		for _, m := range members {
			if changed := contentAt(m.History, r.Revision); changed != contentAt(m.History, before.Revision) {
				repeats = repeats && changed == m.Update.ContentText()
				isNew = isNew || changed != contentAt(m.History, h[len(h)-1].Revision)
			}
		}
		if repeats && isNew {
			return r.Revision
		}
	}
	return 0
}

// contentAt returns a text that identifies what a member runs in the given revision of its group.
func contentAt(h rollout.History, number uint64) string {
	return cmp.Or(h.Find(number), &model.Revision{}).ContentText()
}

// hasNewContent reports whether the group's newest revision gives a member content that none of the member's stored
// revisions has.
func hasNewContent(member rollout.Situation) bool {
	own := member.Update
	own.Group = model.GroupRevision{}
	return !own.Withdrawn && !slices.ContainsFunc(member.History, func(r model.Revision) bool { return r.HasContentOf(&own) })
}

// undoneIn finds the newest revision for which hasContent is true. It returns that revision's number if the revision is
// rejected or the current rollback has undone it, and otherwise 0. newest is the deployment's newest revision, and may
// be nil.
func undoneIn(h rollout.History, newest *model.Revision, hasContent func(model.Revision) bool) uint64 {
	for _, r := range slices.Backward(h) {
		if newest == nil || !hasContent(r) {
			continue
		}
		isTakenBack := newest.IsReturn() && r.Revision > newest.ReturnTarget()
		if r.Revision != newest.Revision && (isTakenBack || h.Rejects(r.Revision)) {
			return r.Revision
		}
		break
	}
	return 0
}

// named returns the clusters that have one of the names. Both lists are sorted.
func named(clusters []plan.Cluster, names []string) []plan.Cluster {
	return slices.DeleteFunc(slices.Clone(clusters), func(c plan.Cluster) bool {
		_, found := slices.BinarySearch(names, c.Name)
		return !found
	})
}

// previewWaves returns the predicted waves of a rollout, which are the sets of clusters that are updated together, in
// order. held describes the clusters that are held back, and so are in no wave.
func previewWaves(s rollout.Situation) (waves []model.Wave, held []string) {
	if s.Previous != nil && s.Previous.Reason == model.RolloutClustersDiffer {
		// The rollout is paused because the clusters run something other than the stored documents. Only the leader can
		// find out whether the new documents match what the clusters run.
		return nil, []string{"paused since a restore or an import, unless these files match what its clusters run; then no unit changes"}
	}
	forecast := rollout.Preview(s.Policy, s.Previous, s.Clusters, rollout.Clock{Now: time.Now()})
	if all := forecast.Waves; len(all) > 1 || len(all) == 1 && time.Until(all[0].At) > 0 {
		waves = all
	}
	for _, h := range forecast.Held {
		// Skip the causes that are reported elsewhere. The plan's field Waits reports a loss of objects or missing
		// access to Kubernetes, and the group's warning reports problems with the group's members.
		isTold := h.Cause == model.CauseObjects || h.Cause == model.CauseAccess || h.Cause == model.CauseGroup
		if !isTold {
			held = append(held, h.String())
		}
	}
	return waves, held
}
