package diagnosis

import "time"

// The topics that a node can be asked about.
const (
	// AboutReport asks for the node's whole diagnostic report, as a tar archive.
	AboutReport = "report"
	// AboutProfile is one profile, in the format of pprof.
	AboutProfile = "profile"
	// AboutLogLevel changes the node's log level temporarily.
	AboutLogLevel = "log-level"
	// AboutWebhooks is the status of the webhooks, and AboutWebhookTest sends an event to one. Both
	// go to the leader, which sends the events.
	AboutWebhooks    = "webhooks"
	AboutWebhookTest = "webhook-test"
	// AboutPruning makes the node remove the WebAssembly modules that nothing refers to.
	AboutPruning = "prune-modules"
	// AboutTrends asks for the node's metrics of the last hour.
	AboutTrends = "trends"
	// AboutVitals asks for the health measurements that the sites report, such as disk usage. Only the leader has them.
	AboutVitals = "vitals"
)

// Question is a request to one node: for information, or for a change such as its log level. Nodes forward it to each other.
type Question struct {
	// Topic says what is asked. It is one of the About constants.
	Topic string `json:"about"`
	// Profile is the name of the profile; see Profiles.
	Profile string `json:"profile,omitempty"`
	// Level is the log level. "" means the configured level.
	Level string `json:"level,omitempty"`
	// Webhook is the webhook to test.
	Webhook string `json:"webhook,omitempty"`
	// Module is the id of a module.
	Module string `json:"module,omitempty"`
	// DryRun asks only what pruning would remove.
	DryRun bool `json:"dry_run,omitempty"`
	// Duration is how long the level applies, or how long a profile or a report is recorded.
	Duration time.Duration `json:"for,omitempty"`
}

// LogLevel is the response to a question about the log level.
type LogLevel struct {
	Node  string `json:"node"`
	Level string `json:"level"`
	// Until is when the configured level returns, or nil if it is in effect now.
	Until *time.Time `json:"until,omitempty"`
}
