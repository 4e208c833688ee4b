package tree

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// functionsOf returns the functions that a unit runs, with the overrides for its cluster. If that cluster replaces one
// of the deployment's targets, standsFor names that target. environments are the other names under which deployments
// can target the cluster.
func (d Deployment) functionsOf(unit model.UnitStatus, standsFor string, environments []string) []model.FunctionDeploymentSpec {
	revision, stored := d.Revisions[unit.Revision]
	if !stored || unit.Content() == plan.UnknownContent {
		// The unit's revision is no longer stored, or what the unit runs is unknown. List the functions of the newest
		// revision by key only, without their images.
		var named []model.FunctionDeploymentSpec
		for _, f := range d.Revisions[d.Document.Revision].Deployment.Functions {
			named = append(named, model.FunctionDeploymentSpec{FunctionKey: f.FunctionKey})
		}
		return named
	}
	wanted := revision.Deployment
	// Look for an override in the same order as the planner does: by the cluster's name, by the target that the cluster
	// replaces, and then by the cluster's environments.
	names := []string{unit.Cluster, standsFor}
	for _, target := range wanted.TargetEnvs {
		if slices.Contains(environments, target) {
			names = append(names, target)
		}
	}
	for _, name := range names {
		if override, given := wanted.EnvOverrides[name]; given {
			return override.Apply(wanted.Functions)
		}
	}
	return wanted.Functions
}

// partsOf returns the child nodes of a unit: its functions, data grid, volume and objects. If the unit is running, its
// parts are shown as running. Otherwise only the part that causes the unit's state gets a state, because the cluster
// reports nothing about the other parts.
func (d Deployment) partsOf(unit model.UnitStatus, node model.ResourceNode, functions []model.FunctionDeploymentSpec) []model.ResourceNode {
	var parts []model.ResourceNode
	for _, f := range functions {
		detail := functionText(f.ProvisionConfig, unit.Runs != "") + d.secretsText("secret", f.Secrets) + d.secretsText("pull secret", f.PullSecrets)
		parts = append(parts, model.ResourceNode{Kind: model.ResourceFunction, Name: f.FunctionKey, Detail: strings.TrimPrefix(detail, "; "), InDataGrid: isModule(f.ProvisionConfig)})
	}
	parts = append(parts, model.ResourceNode{Kind: model.ResourceDataGrid})
	if unit.Volume != nil {
		parts = append(parts, model.ResourceNode{Kind: model.ResourceVolume, Name: unit.LiveClaim(), Detail: "outlives the unit and the deployment"})
	}
	switch {
	case node.State == running, node.State == degraded && (unit.FailsCheck || node.Warns) && unit.Phase == model.UnitRunning:
		for i := range parts {
			parts[i].State = running
		}
	case node.State == down, node.State == degraded, node.State == moving:
		if i, why := culprit(unit, node.Why, functions); i >= 0 {
			parts[i].State, parts[i].Why = node.State, why
			parts[i] = marked(parts[i])
		}
	}
	if where := d.objectsText(unit); where != "" {
		parts = append(parts, model.ResourceNode{Kind: model.ResourceObjects, Detail: where})
	}
	return parts
}

// culprit finds the part of a unit that the message why is about. It returns the part's index in the result of partsOf
// (the functions, then the data grid, then the volume), or -1, and the message without the part's name. If unit.Part
// does not identify the part, culprit searches the message for a function's image, or for the name of the unit's
// PersistentVolumeClaim.
func culprit(unit model.UnitStatus, why string, functions []model.FunctionDeploymentSpec) (int, string) {
	grid, words := len(functions), strings.Fields(why)
	quotes := func(name string) bool {
		return name != "" && slices.ContainsFunc(words, func(word string) bool { return strings.Trim(word, `"',.:;`) == name })
	}
	named := why == unit.Message && unit.Part != ""
	if named && unit.Part == model.ResourceDataGrid {
		return grid, strings.TrimPrefix(why, string(unit.Part)+": ")
	}
	for i, f := range functions {
		if named && f.FunctionKey == unit.Function || !named && quotes(imageOf(f.ProvisionConfig)) {
			return i, strings.TrimPrefix(why, f.FunctionKey+": ")
		}
	}
	if unit.Volume != nil && (unit.Fullness() != "" || quotes(unit.Volume.Claim)) {
		return grid + 1, why
	}
	return -1, ""
}

func isModule(config *model.ProvisionConfig) bool {
	return config != nil && config.WasmModuleURL != nil && *config.WasmModuleURL != ""
}

func imageOf(config *model.ProvisionConfig) string {
	switch {
	case isModule(config):
		return *config.WasmModuleURL
	case config != nil && config.ContainerImage != nil:
		return *config.ContainerImage
	}
	return ""
}

// functionText describes what a function runs, and where. pending means that the cluster has not
// accepted this configuration yet.
func functionText(config *model.ProvisionConfig, pending bool) string {
	switch image := imageOf(config); {
	case image == "":
		return ""
	case pending:
		return "is to run " + image
	case isModule(config):
		return "runs in the data grid: " + image
	default:
		return "pods of " + image
	}
}

// secretsText returns the text to append to a function's detail for its Secrets of one kind ("secret" or "pull
// secret"). It uses the names that the Secrets have in Kubernetes.
func (d Deployment) secretsText(kind string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	if len(names) > 1 {
		kind += "s"
	}
	full := make([]string, len(names))
	for i, name := range names {
		full[i] = model.SecretName(d.Document.Project, name)
	}
	return "; " + kind + " " + strings.Join(full, ", ")
}

// objectsText says where the objects of a unit are. It is empty if none are known to exist.
func (d Deployment) objectsText(unit model.UnitStatus) string {
	places := 0
	if d.Document.Status != nil {
		places = int(d.Document.Status.ObjectPlaces)
	}
	switch {
	case unit.Volume != nil:
		return "on the volume"
	case !unit.Stateful && places > 0:
		return "in the data grid" // only the platform's CRM is known to keep them in memory
	case !unit.Stateful:
		return ""
	case unit.Copies && places > 1 && d.Document.Replicated().Status != model.ConditionTrue:
		return fmt.Sprintf("in memory, in %d data grids (not verified)", places)
	case unit.Copies && places > 1:
		return fmt.Sprintf("in memory, in %d data grids", places)
	}
	return "in memory; lost when the data grid's pod stops"
}
