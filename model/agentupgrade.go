package model

// AgentUpgradeRequest asks for the next step of an agent's upgrade.
type AgentUpgradeRequest struct {
	// Image is empty for the nodes' setting agents.image.
	Image string `json:"image,omitempty"`
}

// AgentUpgradeState says how far the upgrade of an agent is.
type AgentUpgradeState string

// The states of an upgrade.
const (
	// AgentUpgradeDue is the answer to a dry run if a step is left.
	AgentUpgradeDue AgentUpgradeState = "due"
	// AgentUpgradeProving: the old agent serves, and the new image shows that it could connect.
	AgentUpgradeProving AgentUpgradeState = "proving"
	// AgentUpgradeSwitched: the agent has the new image, and goes back unless a later step confirms it.
	AgentUpgradeSwitched AgentUpgradeState = "switched"
	// AgentUpgradeDone: the agent has the image for good.
	AgentUpgradeDone AgentUpgradeState = "done"
	// AgentUpgradeFailed: the site has its former agent. The next step begins again.
	AgentUpgradeFailed AgentUpgradeState = "failed"
)

// AgentUpgrade is the result of one step.
type AgentUpgrade struct {
	State AgentUpgradeState `json:"state"`
	// Image is the image that was asked for.
	Image string `json:"image"`
	// Former is the agent's last confirmed image before this step.
	Former string `json:"former,omitempty"`
	// Message says what the upgrade waits for, or why it has failed. Log is the end of the failed container's log.
	Message string   `json:"message,omitempty"`
	Log     []string `json:"log,omitempty"`
	// LacksPriority means that the kubelet evicts the agent when the disk fills.
	LacksPriority bool `json:"lacks_priority,omitempty"`
}
