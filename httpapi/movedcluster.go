package httpapi

import (
	"fmt"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// leftBehind describes the units that stay at the old address when c replaces a cluster, or returns
// "" if there are none. If the new address belongs to a different CRM, nothing will delete them.
func (rq request) leftBehind(c model.Cluster) (string, error) {
	present, found, err := rq.storedCluster(c.Name)
	if err != nil || !found || present.BaseURL == c.BaseURL {
		return "", err
	}
	units := 0
	_, err = rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		units, err = storage.CountUnitsOnCluster(r, c.Name)
		return err
	})
	if err != nil || units == 0 {
		return "", err
	}
	return fmt.Sprintf("%d units were created at the former address, %s: if the new address belongs to a different CRM, they keep running there and must be deleted by hand",
		units, present.BaseURL), nil
}
