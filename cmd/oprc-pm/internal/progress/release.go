package progress

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// release holds the deployments that share a rollout: the members of a group, or one deployment that is in none. The
// first is the one that the user has named.
type release []model.Deployment

// readMembers reads the members of a deployment's group, as of an index or later. It reads them in one request, because
// a member's status is outdated as soon as another member has changed.
func readMembers(ctx context.Context, c *client.Client, d model.Deployment, index uint64) ([]model.Deployment, error) {
	all, err := c.ListDeployments(ctx, url.Values{"package_name": {d.PackageName}, "min_index": {cli.UintText(index)}})
	if err != nil {
		return nil, fmt.Errorf("list the members of group %s: %w", d.Group(), err)
	}
	return slices.DeleteFunc(all, func(other model.Deployment) bool { return other.Group() != d.Group() }), nil
}

// readRelease reads a deployment and the other members of its group. It returns the index that it has read.
func readRelease(ctx context.Context, c *client.Client, key string, query url.Values) (release, uint64, error) {
	raw, meta, err := c.GetRaw(ctx, client.APIPath(client.Deployments, key), query)
	if err != nil {
		return nil, 0, err
	}
	d, err := model.ParseDeployment(raw)
	if err != nil || d.Group() == "" {
		return release{d}, meta.Index, err
	}
	members, err := readMembers(ctx, c, d, meta.Index)
	return releaseFor(d, members), meta.Index, err
}

// releaseFor returns the members with d in front, or d alone if it is not among them.
func releaseFor(d model.Deployment, members []model.Deployment) release {
	at := slices.IndexFunc(members, func(member model.Deployment) bool { return member.Key == d.Key })
	if at < 0 {
		return release{d}
	}
	return slices.Concat(members[at:at+1], members[:at], members[at+1:])
}

func (rel release) isGroup() bool { return rel[0].Group() != "" }

func (rel release) any(is func(model.Deployment) bool) bool { return slices.ContainsFunc(rel, is) }

func (rel release) has(key string) bool {
	return rel.any(func(d model.Deployment) bool { return d.Key == key })
}

// name returns the subject of messages, as in "deployment/till" or "group web (stock, till)".
func (rel release) name() string {
	if !rel.isGroup() {
		return "deployment/" + rel[0].Key
	}
	keys := make([]string, len(rel))
	for i := range rel {
		keys[i] = rel[i].Key
	}
	slices.Sort(keys)
	return "group " + rel[0].Group() + " (" + strings.Join(keys, ", ") + ")"
}

// lead returns the member whose status and next steps speak for all.
func (rel release) lead() model.Deployment {
	for _, is := range []func(model.Deployment) bool{isUnobserved, lacksRollout, revisiontext.WaitsForObjects, takesPart} {
		if at := slices.IndexFunc(rel, is); at >= 0 {
			return rel[at]
		}
	}
	return rel[0]
}

// isUnobserved reports whether the leader has yet to act on a deployment's generation.
func isUnobserved(d model.Deployment) bool { return d.ObservedGeneration < d.Generation }

// lacksRollout reports whether no rollout is recorded for a deployment's generation.
func lacksRollout(d model.Deployment) bool {
	return d.RolloutStatus == nil || d.RolloutStatus.Generation != d.Generation
}

// takesPart reports whether the rollout gives a deployment units. The plan of a withdrawn member means nothing.
func takesPart(d model.Deployment) bool { return !d.IsWithdrawn() }

// awaitsApproval reports whether the canaries have passed with the newest generations.
func (rel release) awaitsApproval() bool {
	d := rel.lead()
	return !isUnobserved(d) && !lacksRollout(d) && d.RolloutStatus.Reason == model.RolloutAwaitingApproval
}

// text returns the state of the rollout, to follow the name. revision is the lead's part of the one that it rolls out.
func (rel release) text(revision model.Revision) string {
	d := rel.lead()
	switch {
	case !rel.isGroup():
		return revisiontext.RolloutText(d, revision.Cause)
	case isUnobserved(d):
		return "has a change of " + d.Key + " that has not been acted on yet"
	case lacksRollout(d):
		return "has a change of " + d.Key + " that cannot be planned"
	case revision.IsReturn():
		return revisiontext.RolloutText(d, revision.Cause)
	}
	return revisiontext.RolloutText(d, "") // any other cause is about one member
}

// whyOpen says why the rollout of a group is not over. It adds the members' own faults, which the shared status lacks.
func (rel release) whyOpen() string {
	text := rel.text(model.Revision{})
	for _, f := range rel.findings(faultText) {
		text += "; " + f.about() + ": " + f.text
	}
	return text
}

func faultText(d model.Deployment) []string {
	isFailing := d.Sites() != nil && d.Sites().Failing > 0
	if isUnobserved(d) || !takesPart(d) || !isFailing && unplanned(d) == "" {
		return nil
	}
	return []string{cli.Cell(d.Summary().Why)}
}

// afterword returns the lines that follow the news of a rollout that has stopped: what serves, and the next steps.
func (rel release) afterword() []string {
	next := revisiontext.RolloutNext(rel.lead())
	if len(next) == 0 {
		return nil
	}
	var lines []string
	for _, f := range rel.findings(servingText) {
		if rel.isGroup() {
			lines = append(lines, "Sites of "+strings.Join(f.keys, ", ")+": "+f.text)
		} else {
			lines = append(lines, "Sites: "+f.text)
		}
	}
	return append(lines, next...)
}

func servingText(d model.Deployment) []string {
	if d.Sites() == nil || d.IsWithdrawn() {
		return nil
	}
	return []string{d.Sites().ServingText()}
}

// finding is a text that holds for some members.
type finding struct {
	keys []string
	text string
}

func (f finding) about() string { return "deployment/" + strings.Join(f.keys, ", deployment/") }

// findings returns the texts about all members, each only once.
func (rel release) findings(textsOf func(model.Deployment) []string) (found []finding) {
	for _, d := range rel {
		for _, text := range textsOf(d) {
			at := slices.IndexFunc(found, func(f finding) bool { return f.text == text })
			if at < 0 {
				at, found = len(found), append(found, finding{text: text})
			}
			found[at].keys = append(found[at].keys, d.Key)
		}
	}
	return found
}
