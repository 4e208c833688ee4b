package storage

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Command is one change, as data. Package fsm holds the rules that apply to it; a command that
// breaks a rule is rejected with the same result on every replica. The concrete types below are the
// only commands. They are sent as values (not pointers) and must not be modified once proposed.
type Command interface{ command() }

// PutMode says what a put expects to find.
type PutMode uint8

const (
	// Upsert creates or replaces.
	Upsert PutMode = iota
	// Create is rejected with conflict when the name is taken.
	Create
	// Update is rejected with not_found when there is nothing to replace.
	Update
)

// PutPackage stores a package. Putting what is already there changes nothing.
type PutPackage struct {
	Name string
	Mode PutMode
	// IfMatch, when not 0, is the resource version that the stored document must have.
	IfMatch uint64
	// Document is the user line of the stored document (model.EncodePackage).
	Document []byte
	// The terms of the indexes and rules, as in Document: sorted, unique.
	Tags         []string
	Dependencies []string
	Classes      []string
	// Force stores the package even if that closes a cycle through a pinned version, or removes deployed classes. Their deployments keep
	// running unchanged, and report the missing class.
	Force bool
}

// DeletePackage removes a package. It is rejected when other packages depend
// on it, or when it has deployments and Cascade is false; with Cascade its
// deployments are marked deleted in the same transaction.
type DeletePackage struct {
	Name    string
	IfMatch uint64
	Cascade bool
}

// PutDeployment stores the desired state of a deployment. The package and the class must exist. A
// changed document starts a new generation; it also cancels a delete that has not finished.
type PutDeployment struct {
	Key     string
	Mode    PutMode
	IfMatch uint64
	// Document is the user line (model.EncodeDeployment).
	Document []byte
	Package  string
	Class    string
	// Environments are the explicit targets: sorted, unique.
	Environments []string
	// KeepOwner rejects the put when the deployment belongs to another package that
	// exists. Without it the deployment is taken over.
	KeepOwner bool
}

// Together makes several changes atomically. Each command sees the changes of the earlier ones, so
// packages come first, and then their deployments. The rules apply to the combined result: a class
// may be removed from a package if its deployments are changed accordingly. Only PutPackage,
// PutVersion and PutDeployment are allowed, and no document may be changed twice.
type Together struct{ Commands []Command }

// MovePackages moves packages to another project, with their deployments and everything that
// belongs to those. It changes nothing else. It is rejected with conflict if a dependency would
// then cross projects, in either direction, unless it points to the shared project.
type MovePackages struct {
	// Names are sorted and unique.
	Names []string
	// Project must exist.
	Project string
}

// DeleteDeployment marks a deployment deleted. The dispatcher removes its units
// everywhere and then forgets it (RecordUnitStatus with Forget).
type DeleteDeployment struct {
	Key     string
	IfMatch uint64
}

// RecordUnitStatus records what the leader's dispatcher intends and observes for one deployment:
// the intent before a call to a CRM, and the outcome after it. It is rejected with conflict if
// Generation is not the deployment's newest, or if a new unit would be recorded in a cluster that
// does not exist (the dispatcher must then reconcile again), or if the deployment is gone.
type RecordUnitStatus struct {
	Deployment string
	// Generation that the dispatcher acted on.
	Generation uint64
	// Created is the creation time of the deployment that the dispatcher acted on. It is needed
	// because a deleted and recreated deployment reuses generation numbers. Zero matches any
	// deployment.
	Created time.Time
	// Put and Remove are the unit records to write and to drop.
	Put    []model.UnitStatus
	Remove []UnitRef
	// Observed replaces the observed state, when not nil. Its
	// DeletionRequestedAt is ignored: the store keeps its own.
	Observed *model.DeploymentObserved
	// ChangedBy is stored with Observed; it is the deployment's existing value.
	ChangedBy model.ChangedBy
	// Forget removes the deployment itself. It is rejected while the deployment
	// is not marked deleted or still has unit records.
	Forget bool
	// Revision is written under its number, when not nil; revisions older than
	// KeepRevisionsFrom are dropped.
	Revision          *model.Revision
	KeepRevisionsFrom uint64
	// DropRevisions names further revisions to drop.
	DropRevisions []uint64
	// Events are stored with the change; the store assigns their sequence.
	Events []model.Event
}

// RecordGroup is RecordUnitStatus for the members of a group, all or none. A member without a change still guards
// the command with its generation.
type RecordGroup struct{ Members []RecordUnitStatus }

// TakeOver stores a deployment that the legacy package manager left, together with its running
// units. They must appear atomically, or the dispatcher would create new units next to the old
// ones. The rules are those of PutDeployment, except that units may be in unregistered clusters,
// where they run regardless.
//
// Mode Update means that only more units were found. A deployment that is being deleted then stays
// marked, and the units are deleted with it.
type TakeOver struct {
	Deployment PutDeployment
	// Units holds the records to write and to drop, and events. Of its other fields only Observed
	// is used, and only for a new deployment.
	Units RecordUnitStatus
}

// UnitRef names a unit record of a deployment.
type UnitRef struct{ Cluster, Unit string }

// UpdateRuntimeState stores a runtime state.
type UpdateRuntimeState struct {
	Key     string
	IfMatch uint64
	// Document is the user line (model.EncodeRuntimeState).
	Document []byte
}

// PutCluster stores a cluster. A cluster managed by the API never replaces one managed by the
// configuration.
type PutCluster struct {
	Name    string
	Mode    PutMode
	IfMatch uint64
	// Document is the user line (model.EncodeCluster).
	Document []byte
	// ManagedBy is as in Document.
	ManagedBy model.ClusterManager
}

// DeleteCluster removes a cluster with its health. It is rejected while units are recorded there,
// unless Force is set. Force also removes the units' records, regardless of what the cluster still
// runs.
type DeleteCluster struct {
	Name    string
	IfMatch uint64
	Force   bool
}

// RecordClusterHealth records the changes that the leader's probes found. Clusters that no longer
// exist are skipped.
type RecordClusterHealth struct {
	Clusters []NamedHealth
	// Events are stored with the change.
	Events []model.Event
}

// NamedHealth is the health of a cluster under the name that deployments use.
type NamedHealth struct {
	Name   string
	Health model.ClusterHealth
}

// RecordEvents stores events that belong to no other change.
type RecordEvents struct{ Events []model.Event }

// MintClusterID gives a new cluster its id. It is the first entry of a log; a
// later one is rejected with conflict.
type MintClusterID struct{ ClusterID string }

// StageRestore stores a slice of a backup until CommitRestore. The first part of another restore
// drops the staged parts of this one.
type StageRestore struct {
	// ID of the restore, chosen at random by the caller.
	ID   string
	Part uint32
	// Data is at most RestorePartBytes of the backup's file.
	Data []byte
}

// AbortRestore drops the staged parts of a restore.
type AbortRestore struct{ ID string }

// CommitRestore atomically replaces the state with a staged backup: every key except the cluster's
// own (OwnKeys). It is rejected if the parts are not the intended file, if the file is damaged, if
// the cluster holds documents and Force is false, or if versions would decrease: its index must be
// larger than the backup's. Its result is not in the request table, because that is replaced too; a
// retry is recognized by ID.
type CommitRestore struct {
	ID string
	// Parts is the number of parts, numbered from 0; Sha256 is the file's checksum.
	Parts  uint32
	Sha256 [32]byte
	// Force restores even if the cluster holds documents.
	Force bool
	// MinIndex is the smallest index that the entry may have: the backup's index plus one. A driver
	// that numbers its own entries skips numbers to reach it.
	MinIndex uint64
	// Format is the backup's format if that is newer than ContentFormat, and 0 otherwise. Releases
	// that cannot read the format do not know such a command either.
	Format int
	// Access restores the backup's access records, if the cluster has none of its own. The
	// cluster's own records are always kept, because a revoked token would otherwise become valid
	// again.
	Access bool
}

// RestorePartBytes bounds StageRestore.Data.
const RestorePartBytes = 512 << 10

// RaiseFormat raises the state to ContentFormat. If the state
// already has that format, nothing changes.
type RaiseFormat struct{}

// AccessRecord is a record for access control, such as a grant or a token.
type AccessRecord struct {
	// Key is the record's key without AccessPrefix, such as grants/ID.
	Key string
	// Document is JSON.
	Document []byte
}

// PutAccess stores access records, all or none. It is rejected with conflict if rights have changed
// since it was authorized, that is, if the access index is not Seen.
type PutAccess struct {
	Records []AccessRecord
	Seen    uint64
}

// DeleteAccess removes such records, by their keys, under the same condition.
type DeleteAccess struct {
	Keys []string
	Seen uint64
}

// RecordAuditHash stores the hash that a node reports for the newest line of its audit record, so
// that the record cannot be rewritten unnoticed. It is rejected with failed_precondition until
// access control is set up, because releases that can read such a state do not know these hashes.
type RecordAuditHash struct {
	Node     string
	Sequence uint64
	Hash     string
}

// RecordSent records how far events were sent to webhooks. It names all webhooks that the leader
// sends to.
type RecordSent struct{ Webhooks []Sent }

// Barrier changes nothing. A new leader commits one before it serves reads or
// acts, so that its log holds an entry of its own term that the applier sees.
type Barrier struct{}

func (Barrier) command()             {}
func (PutPackage) command()          {}
func (DeletePackage) command()       {}
func (PutDeployment) command()       {}
func (DeleteDeployment) command()    {}
func (RecordUnitStatus) command()    {}
func (RecordGroup) command()         {}
func (TakeOver) command()            {}
func (UpdateRuntimeState) command()  {}
func (PutCluster) command()          {}
func (DeleteCluster) command()       {}
func (RecordClusterHealth) command() {}
func (RecordEvents) command()        {}
func (MintClusterID) command()       {}
func (StageRestore) command()        {}
func (AbortRestore) command()        {}
func (CommitRestore) command()       {}
func (RaiseFormat) command()         {}
func (PutAccess) command()           {}
func (DeleteAccess) command()        {}
func (RecordAuditHash) command()     {}
func (RecordSent) command()          {}
func (Together) command()            {}
func (MovePackages) command()        {}

// MaxRequestID bounds Request.ID, in bytes.
const MaxRequestID = 128

// Request is a command on its way to a Store.
type Request struct {
	Command Command
	// ID makes the command apply at most once. A second request with the same id gets the first
	// one's result; if its command differs, it is rejected with conflict. If ID is empty, the store
	// picks a random one. At most MaxRequestID bytes.
	ID string
	// From describes the client request that led to the command.
	From From
	// LeaderTerm, when not 0, is the term in which the proposer's leader run started. The command
	// is rejected with conflict in any later term.
	LeaderTerm uint64
}

// MaxFrom bounds the texts of From, and MaxSender those of its By, in bytes.
const (
	MaxFrom   = 128
	MaxSender = 512
)

// From describes the client's request that led to a command. The zero value means that a node
// issued the command itself. RequestID and TraceParent are visible ASCII.
type From struct {
	// RequestID is the request's X-Request-Id, and TraceParent its W3C trace context, if it has a
	// recorded one. They are stored with the changed document.
	RequestID, TraceParent string
	// AccessIndex, when not 0, is the last change of rights that was seen when the command was
	// authorized. If there was a later change, the command is rejected with unavailable. That
	// rejection is not remembered, so the proposer can authorize the command again.
	AccessIndex uint64
	// By is the sender of the request. It is stored with the changed document.
	By model.ChangedBy
	// Projects, when not empty, is the comma-separated list of projects in which the sender may
	// make changes. New documents go into the first; if that is "", the sender may create nothing.
	Projects string
	// Releases is the comma-separated list of projects in which the sender may change protected deployments, or
	// model.AllProjects, or NoReleases. If it is empty, only a command without By may change them.
	Releases string
	// Promotion is stored as the model.RequestNote.Promotion of each changed deployment.
	Promotion string
}

// NoReleases is the From.Releases of a sender who has no name, and must not change protected deployments.
const NoReleases = "-"

// MayRelease reports whether the sender may change the protected deployments of a project; "" is the default project.
func (f From) MayRelease(project string) bool {
	if f.Releases == "" {
		return f.By.By == ""
	}
	return f.Releases == model.AllProjects || InProjects(f.Releases, project)
}

// Proposal is a request as it is replicated: stamped by its proposer.
type Proposal struct {
	Request
	// At is the proposer's clock, UTC.
	At time.Time
	// Fingerprint shows whether two proposals with the same request id carry the same command. If
	// 0, it is computed when the proposal is encoded.
	Fingerprint uint64
}

// Outcome says what an accepted command did.
type Outcome uint8

const (
	Rejected Outcome = iota
	Created
	Updated
	Unchanged
	Deleted
)

// Result is the result of applying a command. It is the same on every replica.
type Result struct {
	// Index of the log entry that carried the command. A read with MinIndex =
	// Index sees the change.
	Index   uint64
	Outcome Outcome
	// ResourceVersion and Generation of the document afterwards; 0 when it is
	// gone.
	ResourceVersion uint64
	Generation      uint64
	// Code and Message explain a rejection.
	Code    model.Code
	Message string
	// Problems names the fields a rejection is about.
	Problems []model.Problem
	// Duplicate is set when the request had been applied before and this is
	// the remembered result.
	Duplicate bool
}

// Err returns the rejection as a *model.Error, or nil.
func (r Result) Err() error {
	if r.Code == "" {
		return nil
	}
	return model.ResultError(r.Code, r.Message, r.Problems)
}
