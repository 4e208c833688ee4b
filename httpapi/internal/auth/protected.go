package auth

import (
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// AuthorizeProtected refuses a developer's request to a route below a protected deployment, such as a call or a
// restore. The caller's rights have just been read, so this node's copy of the state is recent.
func AuthorizeProtected(rq web.Request, r *web.ServedRoute) error {
	if !strings.HasPrefix(r.Path, "/api/v1/deployments/{key}/") || access.LowestRoleWith(r.Resource, r.Verb) != model.RoleDeveloper {
		return nil
	}
	key, err := rq.PathParam("key")
	if err != nil || web.ReleaseLimit(rq) == model.AllProjects {
		return nil //nolint:nilerr // the route refuses a bad key
	}
	rq.Route = r
	_, err = rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		document, err := r.Get(storage.DeploymentKey(key))
		if err != nil || !storage.DeploymentGuards(document).Protected {
			return err
		}
		return web.RequireReleaser(rq, key, storage.ProjectOf(document))
	})
	return err
}
