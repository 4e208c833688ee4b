package classes

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// refuseProtectedObjects refuses a developer's request to the gateway if its path names a collection of a protected
// deployment. Deployments in other environments may have the same collection, so a request that names a cluster
// without units of that deployment is allowed.
func refuseProtectedObjects(rq web.Request) error {
	if web.ReleaseLimit(rq) == model.AllProjects {
		return nil
	}
	var segments []string
	for segment := range strings.SplitSeq(strings.TrimPrefix(string(rq.Ctx.URI().PathOriginal()), GatewayPath), "/") {
		plain, _ := web.UnescapeSegment(segment) // gatewayTarget has refused a bad one
		segments = append(segments, strings.ToLower(plain))
	}
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		return storage.ScanPrefix(r, []byte(storage.ByPin), func(entry, _ []byte) (bool, error) {
			_, key, _ := strings.Cut(string(entry), "\x00")
			document, err := r.Get(storage.DeploymentKey(key))
			if err != nil || !storage.DeploymentGuards(document).Protected {
				return true, err
			}
			d, err := web.ExistingDeployment(r, key)
			isNamed := func(collection string) bool { return slices.Contains(segments, strings.ToLower(collection)) }
			if err != nil || !slices.ContainsFunc(d.Collections(), isNamed) || isElsewhere(rq, r, key) {
				return true, err
			}
			return true, web.RequireReleaser(rq, key, d.Project)
		})
	})
	return err
}

// isElsewhere reports whether a request to the gateway goes to the own gateway of a cluster in which a deployment has no
// unit.
func isElsewhere(rq web.Request, r storage.Reader, key string) bool {
	rest, isNamed := strings.CutPrefix(string(rq.Ctx.URI().PathOriginal()), GatewayPath+"env/")
	cluster, _, _ := strings.Cut(rest, "/")
	if _, exists := rq.Node.Clusters.Cluster(cluster); !isNamed || !exists || rq.Node.Config.Gateway.URLs[cluster] == "" {
		return false
	}
	units, err := storage.DecodeUnitsIn(r, key, cluster)
	return err == nil && len(units) == 0
}
