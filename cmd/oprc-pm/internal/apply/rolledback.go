package apply

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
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

// hasDeployment reports whether the files contain a deployment.
func (s *Manifests) hasDeployment(key string) bool {
	return slices.ContainsFunc(s.Deployments, func(d model.Deployment) bool { return d.Key == key })
}
