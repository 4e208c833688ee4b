package revisiontext

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Members holds the revisions of each member of a group, by key. They are sorted from old to new.
type Members map[string][]model.Revision

// History returns the rows for one member's revisions. A revision of the group has a row even if the member came
// later, and its cause names what has changed in each member.
func (m Members) History(key string, status *model.RolloutStatus) ([]Row, error) {
	revisions := m.SeenFrom(key)
	rows, err := History(revisions, status)
	for i := 0; i < len(rows) && err == nil; i++ {
		if r := revisions[i]; len(m) > 1 && r.SharesGroupWith(&revisions[len(revisions)-1]) {
			rows[i].Cause, err = m.cause(revisions[:i], r)
		}
		rows[i].Cause = withOrigin(rows[i].Revision)
	}
	return rows, err
}

// SeenFrom returns a member's revisions, and a withdrawn part for each of the group's that it has none in.
func (m Members) SeenFrom(key string) []model.Revision {
	all := slices.Concat(slices.Collect(maps.Values(m))...)
	byNumber := func(a, b model.Revision) int { return cmp.Compare(a.Revision, b.Revision) }
	slices.SortFunc(all, byNumber)
	own := slices.Clone(m[key])
	for _, r := range all {
		at, has := slices.BinarySearchFunc(own, r, byNumber)
		if !has && r.SharesGroupWith(&all[len(all)-1]) {
			own = slices.Insert(own, at, model.Revision{
				Revision: r.Revision, DeploymentKey: key, CreatedAt: r.CreatedAt, Group: r.Group, Withdrawn: true,
				GoodSince: r.GoodSince, Provisional: r.Provisional, Rejected: r.Rejected, Cause: r.Cause, ChangedBy: r.ChangedBy,
			})
		}
	}
	return own
}

// part returns a member's part of a revision. It is withdrawn if the member has none.
func (m Members) part(key string, number uint64) model.Revision {
	if at := slices.IndexFunc(m[key], func(r model.Revision) bool { return r.Revision == number }); at >= 0 {
		return m[key][at]
	}
	return model.Revision{Withdrawn: true}
}

// cause says why a revision of the group exists, and what it has changed in each member. earlier are those before it.
func (m Members) cause(earlier []model.Revision, r model.Revision) (string, error) {
	follows := len(earlier) > 0 && earlier[len(earlier)-1].Revision+1 == r.Revision && r.Revision != r.Group.Since
	var texts []string
	if why := reasonOf(earlier, r); why != "" {
		texts = append(texts, why)
	}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		part := m.part(key, r.Revision)
		var text string
		var err error
		if follows {
			text, err = changeOfPart(m.part(key, r.Revision-1), part)
		} else if !part.Withdrawn {
			text = Images(part)
		}
		if err != nil {
			return "", err
		}
		if text != "" {
			texts = append(texts, key+": "+text)
		}
	}
	return strings.Join(texts, "; "), nil
}

// reasonOf is the Cause of a revision of a group. That of a part would speak only for its member.
func reasonOf(earlier []model.Revision, r model.Revision) string {
	switch {
	case r.Revision == r.Group.Since:
		return "group " + r.Group.Name + " begins"
	case r.IsReturn(), r.Overrides:
		return r.Cause
	}
	for _, same := range slices.Backward(earlier) {
		if r.SharesGroupWith(&same) && r.HasContentOf(&same) {
			return fmt.Sprintf("same as revision %d", same.Revision)
		}
	}
	return ""
}

// changeOfPart is Cause for a member, which may come or go.
func changeOfPart(before, after model.Revision) (string, error) {
	switch {
	case before.Withdrawn && after.Withdrawn:
		return "", nil
	case after.Withdrawn:
		return "withdrawn", nil
	case before.Withdrawn:
		return strings.TrimSuffix("added with "+Images(after), " with "), nil
	}
	return Cause(before, after)
}

// OfRollback returns a line for each change that a rollback to a revision makes, for all members. restored holds the
// documents of the rollback that may differ from those of the revision.
func (m Members) OfRollback(to uint64, restored map[string]*model.Deployment) (all []string, _ error) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		lines, err := rollbackOfMember(m.SeenFrom(key), to, restored[key])
		if err != nil {
			return all, err
		}
		if len(m) == 1 {
			return lines, nil
		}
		if len(lines) == 0 {
			lines = []string{"no change"}
		}
		for _, line := range lines {
			all = append(all, key+": "+line)
		}
	}
	return all, nil
}

// rollbackOfMember returns the changes from a deployment's newest revision to another one.
func rollbackOfMember(revisions []model.Revision, to uint64, restored *model.Deployment) ([]string, error) {
	at := slices.IndexFunc(revisions, func(r model.Revision) bool { return r.Revision == to })
	if at < 0 {
		return nil, nil
	}
	target, from := revisions[at], len(revisions)-1
	if from > at+1 && revisions[from].HasContentOf(&target) {
		from-- // the file was reverted, but the clusters may still run the revision before that
	}
	switch {
	case target.Withdrawn:
		return []string{fmt.Sprintf("withdrawn, because revision %d lacks it", to)}, nil
	case revisions[from].Withdrawn:
		text, err := changeOfPart(revisions[from], target)
		return []string{text}, err
	}
	now := &revisions[from].Deployment
	target.Deployment.Protected = now.Protected // a rollback changes no protection, and removes no pin
	target.Deployment.PackageVersion = cmp.Or(target.Deployment.PackageVersion, now.PackageVersion)
	if d := &target.Deployment; restored != nil {
		d.Placement, d.TargetEnvs, d.AvailableEnvs, d.EnvOverrides = restored.Placement, restored.TargetEnvs, restored.AvailableEnvs, restored.EnvOverrides
	}
	return OfRollback(revisions[from], target)
}
