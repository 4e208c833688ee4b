package model

// ConditionGatewayReaches is False while calls through the gateway of some cluster don't reach the deployment's
// unit there. Otherwise the deployment does not have it.
const ConditionGatewayReaches = "GatewayReaches"

// ReasonGatewayFailing is the reason of that condition, and of the event about each unit.
const ReasonGatewayFailing = "GatewayFailing"

// GatewayReaches returns the condition of that name, or an empty one.
func (d *Deployment) GatewayReaches() Condition { return d.condition(ConditionGatewayReaches) }

// IsCutOff reports whether the unit is still wanted, and the gateway does not reach it.
func (u UnitStatus) IsCutOff() bool { return u.GatewayFailure != "" && u.Phase != UnitDeleting }
