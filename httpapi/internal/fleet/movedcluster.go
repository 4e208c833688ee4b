package fleet

import (
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// leftBehind describes the units that stay at the old address when c replaces a cluster, or returns
// "" if there are none. If the new address belongs to a different CRM, nothing will delete them.
func leftBehind(rq web.Request, c model.Cluster) (string, error) {
	present, found, err := storedCluster(rq, c.Name)
	if err != nil || !found || present.BaseURL == c.BaseURL {
		return "", err
	}
	units := 0
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		units, err = storage.CountUnitsOnCluster(r, c.Name)
		return err
	})
	if err != nil || units == 0 {
		return "", err
	}
	return fmt.Sprintf("%d units were created at the former address, %s: if the new address belongs to a different CRM, they keep running there and must be deleted by hand",
		units, present.BaseURL), nil
}
