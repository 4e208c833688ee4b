package apply

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// tellRolledBack names the deployments that will not follow a changed package: they were rolled
// back, or keep another image than --image says, and the files don't describe them.
func (p commands) tellRolledBack(ctx context.Context, c *client.Client, pkg string, given *images, described func(key string) bool) error {
	present, err := c.ListDeployments(ctx, url.Values{"package_name": {pkg}})
	if err != nil {
		return fmt.Errorf("list deployments of package/%s: %w", pkg, err)
	}
	for _, d := range present {
		if text := manifest.StaysAt(d); text != "" && !described(d.Key) {
			p.Warn("deployment/"+d.Key, text)
		} else if given != nil && !given.described[d.Key] && d.DeletionRequestedAt == nil {
			p.warnOfLostImages(given, d)
		}
	}
	return nil
}

// tellUndone warns if the files end a rollback and still have the version that it took back. With strict it refuses
// them, because a pipeline applies all files whenever one of them changes. It follows KeepSwitches.
func (p commands) tellUndone(ctx context.Context, c *client.Client, set Manifests, strict bool) error {
	defer p.EndWarnings()
	var problems []model.Problem
	judged := map[string]bool{}
	for _, d := range set.unpinned {
		together := set.WithGroup(d)
		if judged[together[0].Key] {
			continue
		}
		judged[together[0].Key] = true
		switch revision, err := plans.Undone(ctx, c, together, set.Packages); {
		case err != nil && strict:
			return fmt.Errorf("plan deployment/%s: %w", d.Key, err)
		case err != nil:
			p.Warn("deployment/"+d.Key, "was rolled back, and these files may release the bad version again: "+err.Error())
		case revision != 0:
			text := fmt.Sprintf("revision %d was rolled back, and these files release its version again", revision)
			if d.Group() != "" {
				text = fmt.Sprintf("revision %d of group %s was rolled back, and these files release all of its changes again", revision, d.Group())
			}
			if strict {
				text += "; revert or fix that version, or apply without --strict"
			}
			problems = append(problems, model.Problem{Path: "deployment/" + d.Key, Message: text, Mistake: true})
		}
	}
	return p.tellMistakes(problems, strict)
}

// hasDeployment reports whether the files contain a deployment.
func (s *Manifests) hasDeployment(key string) bool {
	return slices.ContainsFunc(s.Deployments, func(d model.Deployment) bool { return d.Key == key })
}
