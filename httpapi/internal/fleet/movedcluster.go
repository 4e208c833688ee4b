package fleet

import (
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// addressChangeWarning returns a warning about the units that stay at a cluster's old address when c replaces the
// cluster, or "" if there are none. If the new address belongs to a different CRM, nothing will delete those units.
func addressChangeWarning(rq web.Request, c model.Cluster) (string, error) {
	present, found, err := storedCluster(rq, c.Name)
	if err != nil || !found {
		return "", err
	}
	return web.Query(rq, func(r storage.Reader) (string, error) { return documents.AddressChangeWarning(r, present, c) })
}
