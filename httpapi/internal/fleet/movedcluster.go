package fleet

import (
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// leftBehind describes the units that stay at the old address when c replaces a cluster, or returns
// "" if there are none. If the new address belongs to a different CRM, nothing will delete them.
func leftBehind(rq web.Request, c model.Cluster) (string, error) {
	present, found, err := storedCluster(rq, c.Name)
	if err != nil || !found {
		return "", err
	}
	return web.Query(rq, func(r storage.Reader) (string, error) { return documents.LeftBehind(r, present, c) })
}
