package diagnosis

import "time"

// The topics that a node can be asked about.
const (
	// AboutReport is everything at once, as a tar.
	AboutReport = "report"
	// AboutProfile is one profile, in the format of pprof.
	AboutProfile = "profile"
	// AboutLogLevel changes the node's log level temporarily.
	AboutLogLevel = "log-level"
	// AboutWebhooks is the status of the webhooks, and AboutWebhookTest sends an event to one. Both
	// go to the leader, which sends the events.
	AboutWebhooks    = "webhooks"
	AboutWebhookTest = "webhook-test"
	// AboutPruning has the node remove the modules that nothing names.
	AboutPruning = "prune-modules"
	// AboutTrends is the node's figures of the last hour.
	AboutTrends = "trends"
	// AboutVitals is the figures of all sites, which only the leader has.
	AboutVitals = "vitals"
)

// Question is a request for information about a node. Nodes forward it to each other.
type Question struct {
	About string `json:"about"`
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
	// For is how long the level applies, or how long a profile or a report is recorded.
	For time.Duration `json:"for,omitempty"`
}

// LogLevel is the response to a question about the log level.
type LogLevel struct {
	Node  string `json:"node"`
	Level string `json:"level"`
	// Until is when the configured level returns, or nil if it is in effect now.
	Until *time.Time `json:"until,omitempty"`
}
