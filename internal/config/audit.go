package config

// Audit configures the audit log, which records who did what.
type Audit struct {
	// The directory of the audit log. Its files hold one JSON line for each change, denial and
	// backup, with the caller, the time and the action, but never the request body. Each node needs
	// its own directory, outside data_dir. If empty, nothing is recorded.
	Dir string `yaml:"dir" default:"" protects:"true"`
	// If true, read-only requests are recorded too.
	Reads bool `yaml:"reads" default:"false" protects:"true"`
	// When an audit file reaches this size, a new one is started.
	FileBytes int `yaml:"file_bytes" default:"104857600" must:">=65536" unit:"bytes"`
	// This many audit files are kept; 0 keeps all.
	KeepFiles int `yaml:"keep_files" default:"0" must:">=0"`
	// Sets what happens when the disk is full. With continue, changes are still made, and the
	// number of missing records is recorded later. With refuse, changes fail with 503 until they
	// can be recorded again; reads still work.
	OnFull OnFull `yaml:"on_full" default:"continue" must:"continue|refuse" protects:"true"`
}

// OnFull is what a node does when it cannot record changes.
type OnFull string

const (
	// AuditContinue makes the changes without recording them.
	AuditContinue OnFull = "continue"
	// AuditRefuse refuses the changes.
	AuditRefuse OnFull = "refuse"
)
