package status

import (
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// gatewayReaches returns the condition GatewayReaches with the status False if calls through some gateway fail.
// Otherwise the deployment does not have this condition.
func (o observer) gatewayReaches() []model.Condition {
	var failing []model.UnitStatus
	for _, unit := range o.Records {
		if unit.IsCutOff() {
			failing = append(failing, unit)
		}
	}
	if len(failing) == 0 {
		return nil
	}
	clusters, first := plan.ClustersOf(failing), ""
	if len(clusters) > 1 {
		first = "in " + failing[0].Cluster + ", "
	}
	return []model.Condition{verdict(model.ConditionGatewayReaches, model.ConditionFalse, model.ReasonGatewayFailing,
		"calls through the gateway fail in %s: %s%s", model.NameList(clusters), first, failing[0].GatewayFailure)}
}
