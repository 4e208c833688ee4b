package fleet

import (
	"cmp"
	"context"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// siteTimeout limits an operation at a site. It allows about twenty requests in a row over a satellite link, and is
// shorter than the command line's timeout.
const siteTimeout = 25 * time.Second

// UpgradeAgent takes the next step in upgrading the agent of a site to a new image. The whole state of the upgrade is
// kept at the site, so any node can take the step.
func UpgradeAgent(rq web.Request, name string) error {
	var asked model.AgentUpgradeRequest
	dryRun, _, err := rq.QueryBool("dry_run")
	if err := cmp.Or(err, rq.DecodeOptionalBody(&asked)); err != nil {
		return err
	}
	usual := rq.Node.LiveConfig.Load().Agents.Image
	image := cmp.Or(asked.Image, usual)
	switch c, found, err := storedCluster(rq, name); {
	case err != nil || !found:
		return cmp.Or(err, web.ClusterMissing(name))
	case image == "":
		return web.InvalidField("image", "the agent's image is not known: give an image of oprc-pm with --image, or set agents.image on the nodes")
	case model.ImageProblem(image) != "":
		return web.InvalidField("image", "%s", model.ImageProblem(image))
	case image != usual && isBelowAdmin(rq):
		return model.Errorf(model.CodeForbidden, "only an admin may use another image than the nodes' setting agents.image, because an image gets all rights of the agent")
	case !model.IsSiteURL(c.BaseURL) || rq.Node.Kubernetes == nil:
		return model.Errorf(model.CodeConflict, "cluster %s has no agent", name)
	}
	rq.SetAuditName(image)
	ctx, cancel := context.WithTimeout(rq.Node.Base, siteTimeout)
	defer cancel()
	return rq.AnswerResult(rq.Node.Kubernetes.UpgradeAgent(ctx, name, image, dryRun))
}
