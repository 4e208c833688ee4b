package model

// ReasonObjectsInMemory is the reason of the verdict about UnitStatus.LacksVolume.
const ReasonObjectsInMemory = "ObjectsInMemory"

// DeploymentDefaults records the defaults that a deployment was created with. They never follow a later release,
// because that would restart its units or move its objects.
type DeploymentDefaults struct {
	// Safe means that it has the defaults of release 1.0. It is false if a node of 0.14 ran when the deployment was
	// created, or if it continues units that were created without them.
	Safe bool `json:"safe,omitempty"`
	// Volume means that its class belongs on a volume as long as it leaves out state_spec.persistent. The first plan
	// decides this.
	Volume bool `json:"volume,omitempty"`
}
