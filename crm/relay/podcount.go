package relay

import (
	"cmp"
	"context"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// CountPods counts the pods of a unit's functions, by function key.
func (r *Relay) CountPods(ctx context.Context, unit model.UnitStatus) (map[string]model.PodCount, error) {
	o := ask(ctx, r, unit.Cluster, func(ctx context.Context, _ string, client crm.Client) (map[string]model.PodCount, error) {
		counter, is := client.(crm.PodCounter)
		if !is {
			return nil, errNoKubernetes
		}
		return counter.CountPods(ctx, cmp.Or(unit.CRMID, unit.ID))
	})
	return o.value, o.err
}
