package crm

import "github.com/oprc/oprc-pm/model"

// withMinScale applies least, the setting ClusterConfig.MinScale, to functions that set no min_scale, capped at their
// max_scale. This happens when a unit is sent, not when it is planned: unit ids are derived from the plan, so changing
// the setting would otherwise replace all units. The argument is not modified.
func withMinScale(functions []model.FunctionDeploymentSpec, least uint32) []model.FunctionDeploymentSpec {
	if least == 0 {
		return functions
	}
	filled := make([]model.FunctionDeploymentSpec, len(functions))
	for i, f := range functions {
		provision := model.ProvisionConfig{}
		if f.ProvisionConfig != nil {
			provision = *f.ProvisionConfig
		}
		if provision.MinScale == nil {
			scale := least
			if provision.MaxScale != nil {
				scale = min(scale, *provision.MaxScale)
			}
			provision.MinScale = &scale
			f.ProvisionConfig = &provision
		}
		filled[i] = f
	}
	return filled
}
