package fleet

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// member is a deployment with its revisions.
type member struct {
	*model.Deployment
	history rollout.History
}

// group holds the members of a rollout group (deployments that roll out together and share revision numbers), or one
// deployment that is in no group. The deployment in the request path comes first.
type group []member

// readGroup reads the members' revisions. A member that was not part of one of the group's revisions gets a placeholder
// for it, marked as withdrawn.
func readGroup(r storage.Reader, members documents.Members) (group, error) {
	histories, subjects := make([]rollout.History, len(members)), make([]rollout.DeploymentInput, len(members))
	for i, d := range members {
		revisions, err := storage.DecodeRevisions(r, d.Key)
		if err != nil {
			return nil, err
		}
		histories[i], subjects[i] = revisions, rollout.DeploymentInput{Deployment: d, History: revisions}
	}
	name := members[0].Group()
	if name == "" { // it may have been withdrawn from a group that it has left since
		return group{{members[0], slices.DeleteFunc(histories[0], func(r model.Revision) bool { return r.Withdrawn })}}, nil
	}
	if rollout.Baselines(subjects) != nil {
		return nil, model.Errorf(model.CodeUnavailable, "deployments have just joined group %s, and the leader has not stored their first common revision yet; try again", name)
	}
	g := make(group, len(members))
	for i, h := range rollout.PadHistories(histories) {
		g[i] = member{members[i], h}
	}
	return g, nil
}

// String names the group, or the deployment that is in none.
func (g group) String() string {
	if name := g[0].Group(); name != "" {
		return "group " + strconv.Quote(name)
	}
	return "deployment " + strconv.Quote(g[0].Key)
}

func (g group) any(is func(member) bool) bool { return slices.ContainsFunc(g, is) }

func (g group) all(is func(member) bool) bool {
	return !g.any(func(m member) bool { return !is(m) })
}

// common returns the revisions that all members share, as the first member has stored them. The first member's records
// suffice, because a revision passes its rollout, or is rejected, for all members at once.
func (g group) common() rollout.History {
	name, h := g[0].Group(), g[0].history
	if name == "" {
		return h
	}
	return slices.DeleteFunc(slices.Clone(h), func(r model.Revision) bool {
		return r.Group.Name != name || !r.SharesGroupWith(&h[len(h)-1]) || g.any(func(m member) bool { return m.part(r.Revision).Group != r.Group })
	})
}

// newest returns the number of the newest revision, or 0.
func (g group) newest() (number uint64) {
	for _, m := range g {
		number = max(number, m.Revision)
	}
	return number
}

// pin returns the common revision that a rollback has pinned all members to, or nil.
func (g group) pin() *model.Revision {
	if g.any(func(m member) bool { return m.PinnedTo() != g[0].PinnedTo() }) {
		return nil
	}
	return g.common().Find(g[0].PinnedTo())
}

// isHalfPinned reports whether some members, but not all, are pinned to a revision by a rollback. The group can't roll
// out new revisions in that state.
func (g group) isHalfPinned() bool {
	return g.any(func(m member) bool { return (m.PinnedTo() == 0) != (g[0].PinnedTo() == 0) })
}

// part returns this member's own record of the group's revision with the given number, or the zero value.
func (m member) part(number uint64) model.Revision {
	return *cmp.Or(m.history.Find(number), &model.Revision{})
}

// differsIn reports whether the member's content differs between two revisions.
func (m member) differsIn(one, other uint64) bool {
	a, b := m.part(one), m.part(other)
	return a.Template != b.Template || classesDiffer(a, b)
}
