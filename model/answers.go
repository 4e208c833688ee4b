package model

import "time"

// This file has answers of the API that both the server and the Go client use.

// TokenInfo describes a token.
type TokenInfo struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	Principal string `json:"principal"`
	// Roles holds the roles for all projects, and Projects the roles in single projects.
	Roles    []Role          `json:"roles"`
	Projects map[string]Role `json:"projects,omitempty"`
	// Project is the project whose admins may change the token.
	Project   string         `json:"project,omitempty"`
	ExpiresAt time.Time      `json:"expires_at"`
	Rotating  bool           `json:"rotating"`
	ManagedBy ClusterManager `json:"managed_by,omitempty"`
	CreatedAt time.Time      `json:"created_at"`
	CreatedBy string         `json:"created_by"`
	// Secret is the token itself. It is returned only once, to the caller that requested it.
	Secret string `json:"token,omitempty"`
	// Warning tells a user who signed in why their groups are unknown.
	Warning string `json:"warning,omitempty"`
}

// BackupSummary reports the age of the newest backup.
type BackupSummary struct {
	// Scheduled is true if backups are created automatically.
	Scheduled bool `json:"scheduled"`
	// Destinations lists where backups are stored. If it is empty, no backup can be created.
	Destinations []string `json:"destinations"`
	// ClusterID distinguishes this control plane's backups from others at the same destination.
	ClusterID string `json:"cluster_id,omitempty"`
	// NewestAt is when this control plane's newest backup was created, and NextAt is when the next
	// is due. NextAt is unset if a backup is due now.
	NewestAt    *time.Time `json:"newest_at,omitempty"`
	NewestBytes int64      `json:"newest_bytes,omitempty"`
	NextAt      *time.Time `json:"next_at,omitempty"`
	// Running is the backup that the responding node is creating.
	Running *RunningBackup `json:"running,omitempty"`
	// LastError explains why backups have failed since FailingSince, or why their state is unknown.
	LastError    string     `json:"last_error,omitempty"`
	FailingSince *time.Time `json:"failing_since,omitempty"`
}

// FailoverSummary reports whether deployments are moved away from lost clusters.
type FailoverSummary struct {
	// Braked is true if most clusters appear lost, so nothing is evicted.
	Braked bool `json:"braked"`
	// Since and Message come from the event that reported it.
	Since   *time.Time `json:"since,omitempty"`
	Message string     `json:"message,omitempty"`
}

// SignInIssuer is an identity provider where users sign in.
type SignInIssuer struct {
	// Name is the issuer's name.
	Name string `json:"name"`
	URL  string `json:"url"`
	// ClientID is the client id that `oprc-pm login` uses at the issuer.
	ClientID string `json:"client_id"`
	// ClientSecret is for issuers that require one even from programs that can't keep it secret
	// (RFC 8252 8.5).
	ClientSecret string   `json:"client_secret,omitempty"`
	Scopes       []string `json:"scopes"`
	// GroupsClaim is the claim that lists the groups. If the ID token lacks it, the node needs the
	// access token.
	GroupsClaim string `json:"groups_claim,omitempty"`
	// Refusal explains why the node would refuse a sign-in now.
	Refusal string `json:"refusal,omitempty"`
}

// ProjectMove describes what was moved into a project, or would be.
type ProjectMove struct {
	Project string `json:"project"`
	// Status is updated, or unchanged if all packages were already in the project. A dry run sets
	// Would instead.
	Status   string   `json:"status,omitempty"`
	Would    string   `json:"would,omitempty"`
	Packages []string `json:"packages"`
	// Deployments move with their packages.
	Deployments []string `json:"deployments"`
	// Secrets has the new full names for each deployment that uses Secrets and changes its project.
	Secrets map[string][]string `json:"secrets,omitempty"`
}

// ModuleStatus describes a module, which may not be uploaded yet.
type ModuleStatus struct {
	ID     string `json:"id"`
	URL    string `json:"url"`
	Stored bool   `json:"stored"`
}

// PrunedModules tells which modules a node has removed, or would remove.
type PrunedModules struct {
	Node string `json:"node"`
	// Modules are their ids, and Bytes is their total size.
	Modules []string `json:"modules"`
	Bytes   int64    `json:"bytes"`
	// Spared counts the modules that nothing names, and that are younger than PruneAge.
	Spared int `json:"spared"`
}

// Shortage is a deployment that runs in fewer clusters than desired.
type Shortage struct {
	Deployment string `json:"deployment"`
	Running    int    `json:"running"`
	Wanted     int    `json:"wanted"`
	Reason     string `json:"reason,omitempty"`
	// Before means that the shortage already existed before the rehearsal.
	Before bool `json:"before,omitempty"`
}

// UnfinishedRollout is a deployment that will not reach its desired state without help.
type UnfinishedRollout struct {
	Deployment string `json:"deployment"`
	// Reason is the reason of its Progressing condition (ObjectsAtStake, Failed, RolledBack,
	// Paused) or its Planned condition (Stranded). It is Group if the members of a group disagree.
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
	Before  bool   `json:"before,omitempty"`
	// Group is set if the rollout of the deployment's group is stuck. Each member then has an entry.
	Group *GroupPlan `json:"group,omitempty"`
}
