package config

import "reflect"

// Config holds all settings of a node. The comments on its fields are copied into deploy/config/reference.yaml, which
// documents the settings.
type Config struct {
	// This section configures the HTTP API.
	Server Server `yaml:"server"`
	// This section controls access to the API (docs/security.md).
	Auth Auth `yaml:"auth"`
	// This section sets how nodes discover and identify each other.
	Cluster Cluster `yaml:"cluster"`
	// This section configures the replicated log.
	Raft Raft `yaml:"raft"`
	// This section applies to the disk that holds data_dir. Where free space is given both as a
	// percentage and as a size, the smaller one applies.
	Disk Disk `yaml:"disk"`
	// This section selects where documents are stored.
	Storage Storage `yaml:"storage"`
	// This section configures the clusters that deployments run in. The clusters listed here are
	// registered when this node is the leader. You can add more through the API at run time.
	CRM CRM `yaml:"crm"`
	// This section configures the agents through which sites connect (docs/sites.md).
	Agents Agents `yaml:"agents"`
	// This section configures the gateway through which web pages reach objects.
	Gateway Gateway `yaml:"gateway"`
	// This section configures classes that are written as scripts (docs/takeover.md).
	Scripts Scripts `yaml:"scripts"`
	// This section sets the defaults for storing and deleting packages.
	Packages Packages `yaml:"packages"`
	// This section configures scheduled backups, and the restore at a control plane's first start
	// (docs/operations.md).
	Backup Backup `yaml:"backup"`
	// This section configures logs, metrics and traces. Metrics are served at /metrics, on
	// server.http_addr and on metrics_port.
	Observability Observability `yaml:"observability"`
	// This section configures the audit log, which records who did what (docs/security.md).
	Audit Audit `yaml:"audit"`
	// Events are posted to these webhooks, each under a name of your choice (docs/webhooks.md).
	// Configure them on all nodes, because the current leader sends the events. The environment
	// variable OPRC_WEBHOOKS (JSON) replaces this map.
	Webhooks map[string]Webhook `yaml:"webhooks" reread:"true"`
	// Set this to field if oprc-pm replaces the platform's legacy package manager. Functions
	// without a min_scale then get a min_scale of 1, so that they keep a pod when idle; running
	// units are not changed. Responses also show what each deployment runs and where, unless the
	// request sets ?view=.
	Compatible CompatibilityMode `yaml:"compatible" default:"" must:"field|"`

	// Warnings holds messages about harmless problems that were found while the settings were loaded, such as unknown
	// environment variables.
	Warnings []string `yaml:"-"`
	// Sources maps the key of each setting that was given to where its value came from.
	Sources map[string]string `yaml:"-"`
}

// CompatibilityMode names the program that oprc-pm replaces. Where that program behaves differently and
// its clients rely on it, oprc-pm imitates it.
type CompatibilityMode string

// CompatibleWithLegacy makes oprc-pm imitate the platform's legacy package manager.
const CompatibleWithLegacy CompatibilityMode = "field"

// Packages holds the defaults for storing and deleting packages.
type Packages struct {
	// If true, deleting a package also deletes its deployments by default. A request can opt out
	// with ?cascade=false.
	DeleteCascade bool `yaml:"delete_cascade" default:"false" env:"PACKAGE_DELETE_CASCADE" reread:"true"`
	// If true, storing a package also creates its embedded deployments by default. A request can
	// opt out with ?apply_deployments=false.
	ApplyDeployments bool `yaml:"apply_deployments" default:"false" reread:"true"`
}

// DefaultConfig returns the default settings of a node.
func DefaultConfig() Config {
	var c Config
	setDefaults(reflect.ValueOf(&c).Elem())
	return c
}
