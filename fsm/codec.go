package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A proposal is encoded as
//
//	version(1) kind(1) key requestID at leaderTerm fingerprint(8) payload
//
// and a log entry as
//
//	version(1) count, then count times: length proposal
//
// where numbers are uvarints (at is nanoseconds since the epoch) and text is a uvarint length and
// bytes. key names the command's subject. It comes first, so that a proposer can see without
// decoding whether two commands touch the same document. Files in testdata pin every encoding ever
// shipped. Kinds are append-only. An unknown kind is a fault, because skipping it would make this
// replica diverge.
const (
	proposalVersion = storage.ProposalFormat
	entryVersion    = storage.EntryFormat
)

type kind byte

const (
	kindBarrier            kind = 1
	kindMintClusterID      kind = 2
	kindPutPackage         kind = 3
	kindDeletePackage      kind = 4
	kindPutDeployment      kind = 5
	kindDeleteDeployment   kind = 6
	kindRecordUnitStatus   kind = 7
	kindUpdateRuntimeState kind = 8
	// kindPutPackageForced is a PutPackage with Force.
	kindPutPackageForced kind = 9
	// kindRecordDeployment is a RecordUnitStatus with a revision, with events, or
	// that drops revisions.
	kindRecordDeployment    kind = 10
	kindPutCluster          kind = 11
	kindDeleteCluster       kind = 12
	kindRecordClusterHealth kind = 13
	kindRecordEvents        kind = 14
	kindStageRestore        kind = 15
	kindAbortRestore        kind = 16
	kindCommitRestore       kind = 17
	kindRaiseFormat         kind = 18
	kindTakeOver            kind = 19
	// kindPutDeploymentKept is a PutDeployment with KeepOwner.
	kindPutDeploymentKept kind = 20
	kindTogether          kind = 21
	kindPutAccess         kind = 22
	kindDeleteAccess      kind = 23
	// kindCommitNewerRestore is a CommitRestore of a backup with a Format.
	kindCommitNewerRestore kind = 24
	kindRecordAuditHash    kind = 25
	// kindFrom wraps a proposal with the request that it came from, see from.go.
	kindFrom kind = 26
	// kindFromSender is a kindFrom that also names the sender of the request.
	kindFromSender kind = 27
	// kindFromProjects is a kindFromSender of a request that is limited to projects.
	kindFromProjects kind = 28
	// kindCommitProjectsRestore is a CommitRestore of a backup with projects.
	kindCommitProjectsRestore kind = 29
	kindMovePackages          kind = 30
	kindRecordSent            kind = 31
	// kindRecordRuntimeStates has an empty key: it is about several documents.
	kindRecordRuntimeStates kind = 32
	kindPutScript           kind = 33
	// kindRecordCreated is a kindRecordDeployment that includes the deployment's creation time.
	kindRecordCreated kind = 34
	kindPutSite       kind = 35
	// kindCommitSitesRestore is a CommitRestore of a backup with sites.
	kindCommitSitesRestore kind = 36
	// kindCommitPinnedRestore is a CommitRestore of a backup with a pinned class.
	kindCommitPinnedRestore kind = 37
	kindPutObjectRestore    kind = 38
	// kindRecordDrops is a kindRecordCreated that names revisions to drop.
	kindRecordDrops     kind = 39
	kindRecordGroup     kind = 40
	kindKeepOlderEvents kind = 41
	// kindCommitOlderEventsRestore is a CommitRestore of a backup with older events.
	kindCommitOlderEventsRestore kind = 42
	kindPutPublications          kind = 43
	// kindCommitPublicationsRestore is a CommitRestore of a backup with publications.
	kindCommitPublicationsRestore kind = 44
	// kindCommitDefaultsRestore is a CommitRestore of a backup with recorded defaults, or with versions.
	kindCommitDefaultsRestore kind = 45
	kindPutVersion            kind = 46
	// kindFromReleaser is a kindFromSender that also says where the sender is a releaser, and whether it promotes.
	kindFromReleaser kind = 47
)

// MaxKind is the newest kind of command, and PreviousMaxKind the newest that the previous release can decode.
const MaxKind, PreviousMaxKind = byte(kindFromReleaser), byte(kindCommitPublicationsRestore)

// PeekKind returns the kind of an encoded proposal, even one that this program does not know, or 0
// if there is none. For a wrapped proposal it returns the newer of the two kinds, because a release
// that knows the newer kind knows both.
func PeekKind(encoded []byte) byte {
	if len(encoded) < 2 {
		return 0
	}
	if inner := unwrap(encoded); len(inner) > 1 {
		return max(encoded[1], inner[1])
	}
	return encoded[1]
}

// EncodeProposal encodes p for the log. It fails with model.CodeInvalid if p cannot be encoded, or
// if no replica could store it. Once in the log, such a proposal would stop every node.
func EncodeProposal(p storage.Proposal) ([]byte, error) {
	if err := checkStorable(p.Request); err != nil {
		return nil, err
	}
	var err error
	if p.Command, err = storage.Encode(p.Command); err != nil {
		return nil, err
	}
	// The document is copied only once, after space that is reserved for the head.
	from := appendFrom(nil, p.From)
	room := len(from) + maxHead + len(p.ID)
	k, key, b, err := appendCommand(make([]byte, room, room+64+documentSize(p.Command)), p.Command)
	if err != nil {
		return nil, err
	}
	if p.Fingerprint == 0 {
		p.Fingerprint = fingerprint(k, key, b[room:])
	}
	if len(key) > maxHeadKey {
		b = append(make([]byte, len(key)), b...)
		room += len(key)
	}
	head := append(append(b[:0:room], from...), proposalVersion, byte(k))
	head = appendText(head, key)
	head = appendText(head, p.ID)
	head = binary.AppendUvarint(head, uint64(p.At.UnixNano()))
	head = binary.AppendUvarint(head, p.LeaderTerm)
	head = binary.BigEndian.AppendUint64(head, p.Fingerprint)
	start := room - len(head)
	copy(b[start:], head)
	return b[start:], nil
}

const (
	// maxHeadKey is an upper bound for the length of almost all keys. maxHead is the length of
	// everything before the payload in a proposal with such a key, without the request id.
	maxHeadKey = 64
	maxHead    = 2 + 2*binary.MaxVarintLen32 + maxHeadKey + 2*binary.MaxVarintLen64 + 8
)

// documentSize returns the length of a command's encoded document, if it has one.
func documentSize(command storage.Command) int {
	switch c := command.(type) {
	case storage.PutPackage:
		return len(c.Document)
	case storage.PutVersion:
		return len(c.Document)
	case storage.PutDeployment:
		return len(c.Document)
	case storage.UpdateRuntimeState:
		return len(c.Document)
	case storage.PutCluster:
		return len(c.Document)
	case storage.StageRestore:
		return len(c.Data)
	case storage.PutScript:
		return len(c.Document)
	case storage.EncodedRecord:
		return recordSize(c)
	default:
		return 0
	}
}

// fingerprint never returns 0. Fingerprints are stored, so their bytes must never change. That includes
// counting a kindPutDeploymentKept as a kindPutDeployment.
func fingerprint(k kind, key string, payload []byte) uint64 {
	if k == kindPutDeploymentKept {
		k = kindPutDeployment
	}
	h := sha256.New()
	h.Write([]byte{byte(k)})
	h.Write(appendText(nil, key))
	h.Write(payload)
	return max(1, binary.BigEndian.Uint64(h.Sum(nil)))
}

// appendCommand appends the payload of a command, as returned by storage.Encode, to b.
func appendCommand(b []byte, command storage.Command) (k kind, key string, _ []byte, err error) {
	switch c := command.(type) {
	case storage.Barrier:
		return kindBarrier, "", b, nil
	case storage.RaiseFormat:
		return kindRaiseFormat, "", b, nil
	case storage.KeepOlderEvents:
		return kindKeepOlderEvents, "", b, nil
	case storage.MintClusterID:
		return kindMintClusterID, c.ClusterID, b, nil
	case storage.PutPackage:
		k, b = appendPackage(b, c)
		return k, c.Name, b, nil
	case storage.PutVersion:
		b = appendText(appendText(appendText(b, c.Version), c.Digest), c.Document)
		return kindPutVersion, c.Package, appendBool(b, c.Imported), nil
	case storage.DeletePackage:
		b = binary.AppendUvarint(b, c.IfMatch)
		return kindDeletePackage, c.Name, appendBool(b, c.Cascade), nil
	case storage.PutDeployment:
		k = kindPutDeployment
		if c.KeepOwner {
			k = kindPutDeploymentKept
		}
		return k, c.Key, appendDeployment(b, c), nil
	case storage.Together:
		b, err = appendTogether(b, c)
		return kindTogether, "", b, err
	case storage.DeleteDeployment:
		return kindDeleteDeployment, c.Key, binary.AppendUvarint(b, c.IfMatch), nil
	case storage.UpdateRuntimeState:
		b = binary.AppendUvarint(b, c.IfMatch)
		return kindUpdateRuntimeState, c.Key, appendText(b, c.Document), nil
	case storage.PutScript:
		return kindPutScript, c.Package, appendText(appendText(b, c.Class), c.Document), nil
	case storage.PutCluster:
		return kindPutCluster, c.Name, appendCluster(b, c), nil
	case storage.PutSite:
		return kindPutSite, c.Cluster, appendText(appendText(b, c.Before), c.Document), nil
	case storage.PutPublications:
		return kindPutPublications, c.Deployment, appendEvents(appendText(appendText(b, c.Before), c.Document), c.Events), nil
	case storage.PutObjectRestore:
		return kindPutObjectRestore, c.Deployment, appendEvents(appendText(appendText(appendText(b, c.Cluster), c.Before), c.Document), c.Events), nil
	case storage.DeleteCluster:
		b = binary.AppendUvarint(b, c.IfMatch)
		return kindDeleteCluster, c.Name, appendBool(b, c.Force), nil
	case storage.StageRestore:
		return kindStageRestore, c.ID, appendText(binary.AppendUvarint(b, uint64(c.Part)), c.Data), nil
	case storage.AbortRestore:
		return kindAbortRestore, c.ID, b, nil
	case storage.CommitRestore:
		return commitKind(c.Format), c.ID, appendCommit(b, c), nil
	case storage.PutAccess, storage.DeleteAccess, storage.MovePackages:
		k, b = appendAccess(b, c)
		return k, "", b, nil
	default:
		return appendRecording(b, command)
	}
}

// appendRecording is appendCommand for the commands with which the control plane records its own work.
func appendRecording(b []byte, command storage.Command) (k kind, key string, _ []byte, err error) {
	switch c := command.(type) {
	case storage.RecordAuditHash:
		return kindRecordAuditHash, c.Node, appendText(binary.AppendUvarint(b, c.Sequence), c.Hash), nil
	case storage.RecordSent:
		return kindRecordSent, "", appendSent(b, c), nil
	case storage.RecordRuntimeStates:
		return kindRecordRuntimeStates, "", appendReports(b, c), nil
	case storage.EncodedRecord:
		k, b = appendAnyRecord(b, c)
		return k, c.Deployment, b, nil
	case storage.EncodedGroup:
		return kindRecordGroup, "", appendGroup(b, c), nil
	case storage.EncodedTakeOver:
		return kindTakeOver, c.Deployment.Key, appendTakeOver(b, c), nil
	case storage.EncodedClusterHealth:
		return kindRecordClusterHealth, "", appendClusterHealth(b, c), nil
	case storage.EncodedEvents:
		return kindRecordEvents, "", appendEvents(b, c.Events), nil
	default:
		return 0, "", nil, fmt.Errorf("encode proposal: no encoding for command %T", command)
	}
}

func appendPackage(b []byte, c storage.PutPackage) (kind, []byte) {
	b = append(b, byte(c.Mode))
	b = binary.AppendUvarint(b, c.IfMatch)
	b = appendText(b, c.Document)
	b = appendTexts(b, c.Tags)
	b = appendTexts(b, c.Dependencies)
	b = appendTexts(b, c.Classes)
	if c.Force {
		return kindPutPackageForced, b
	}
	return kindPutPackage, b
}

func appendCluster(b []byte, c storage.PutCluster) []byte {
	b = append(b, byte(c.Mode))
	b = binary.AppendUvarint(b, c.IfMatch)
	b = appendText(b, c.Document)
	return appendText(b, c.ManagedBy)
}

func appendDeployment(b []byte, c storage.PutDeployment) []byte {
	b = append(b, byte(c.Mode))
	b = binary.AppendUvarint(b, c.IfMatch)
	b = appendText(b, c.Document)
	b = appendText(b, c.Package)
	b = appendText(b, c.Class)
	return appendTexts(b, c.Environments)
}

// DecodeProposal decodes one proposal. The result aliases b.
func DecodeProposal(b []byte) (storage.Proposal, error) {
	d := decoder{rest: b}
	version, k := d.byte(), kind(d.byte())
	if d.err == nil && version != proposalVersion {
		return storage.Proposal{}, fmt.Errorf("decode proposal: version %d is newer than this program understands (%d)", version, proposalVersion)
	}
	if d.err == nil && isFrom(k) {
		return d.wrapped(k)
	}
	key := string(d.text())
	p := storage.Proposal{Request: storage.Request{ID: string(d.text())}}
	p.At = time.Unix(0, int64(d.uvarint())).UTC()
	p.LeaderTerm = d.uvarint()
	p.Fingerprint = d.uint64()
	if d.err == nil {
		p.Command = d.command(k, key)
	}
	if err := d.finish(); err != nil {
		return storage.Proposal{}, fmt.Errorf("decode proposal of kind %d: %w", k, err)
	}
	return p, nil
}

// minProposal is the length of the shortest encoded proposal.
const minProposal = 2 + 4 + 8

// PeekKey returns the key that two encoded proposals share if they touch the same document, without
// decoding the documents. It returns "" if a proposal touches no document or several (a cascading
// or forced delete), or cannot be decoded; such a proposal may conflict with any other. All cluster
// health records share one key. So do all commands that only record events, and all commands that
// change access records.
func PeekKey(encoded []byte) string {
	encoded = unwrap(encoded)
	d := decoder{rest: encoded}
	_, k := d.byte(), kind(d.byte())
	key := string(d.text())
	if d.err != nil {
		return ""
	}
	switch k {
	case kindRecordClusterHealth:
		return storage.ClusterHealthPrefix
	case kindRecordEvents:
		return string(storage.EventSequenceKey)
	case kindRecordSent:
		return string(storage.EventsSentKey)
	case kindPutAccess, kindDeleteAccess:
		return string(storage.AccessIndexKey)
	}
	if key == "" {
		return ""
	}
	switch k {
	case kindMintClusterID:
		return string(storage.ClusterIDKey)
	case kindDeletePackage:
		if p, err := DecodeProposal(encoded); err != nil || p.Command.(storage.DeletePackage).Cascade {
			return ""
		}
		return storage.PackagePrefix + key
	case kindDeleteCluster:
		if p, err := DecodeProposal(encoded); err != nil || p.Command.(storage.DeleteCluster).Force {
			return ""
		}
		return storage.ClusterPrefix + key
	case kindPutPackage, kindPutPackageForced, kindPutVersion:
		return storage.PackagePrefix + key
	case kindUpdateRuntimeState:
		return storage.RuntimeStatePrefix + key
	case kindPutScript:
		return storage.ScriptPrefix + key
	case kindPutDeployment, kindPutDeploymentKept, kindDeleteDeployment, kindRecordUnitStatus, kindRecordDeployment, kindRecordCreated, kindRecordDrops, kindTakeOver:
		return storage.DeploymentPrefix + key
	case kindPutCluster, kindPutSite:
		return storage.ClusterPrefix + key
	case kindPutObjectRestore:
		return storage.ObjectRestorePrefix + key
	case kindPutPublications:
		return storage.PublicationsPrefix + key
	case kindRecordAuditHash:
		return string(storage.AuditHashesOf(key))
	default:
		return ""
	}
}

func (d *decoder) command(k kind, key string) storage.Command {
	switch k {
	case kindRaiseFormat:
		return storage.RaiseFormat{}
	case kindKeepOlderEvents:
		return storage.KeepOlderEvents{}
	case kindBarrier:
		return storage.Barrier{}
	case kindMintClusterID:
		return storage.MintClusterID{ClusterID: key}
	case kindPutPackage, kindPutPackageForced:
		return storage.PutPackage{
			Name: key, Mode: d.mode(), IfMatch: d.uvarint(), Document: d.text(),
			Tags: d.texts(), Dependencies: d.texts(), Classes: d.texts(), Force: k == kindPutPackageForced,
		}
	case kindPutVersion:
		return storage.PutVersion{Package: key, Version: string(d.text()), Digest: string(d.text()), Document: d.text(), Imported: d.bool()}
	case kindDeletePackage:
		return storage.DeletePackage{Name: key, IfMatch: d.uvarint(), Cascade: d.bool()}
	case kindPutDeployment, kindPutDeploymentKept:
		c := d.deployment(key)
		c.KeepOwner = k == kindPutDeploymentKept
		return c
	case kindTogether:
		return d.together()
	case kindMovePackages:
		return storage.MovePackages{Names: d.texts(), Project: string(d.text())}
	case kindDeleteDeployment:
		return storage.DeleteDeployment{Key: key, IfMatch: d.uvarint()}
	case kindUpdateRuntimeState:
		return storage.UpdateRuntimeState{Key: key, IfMatch: d.uvarint(), Document: d.text()}
	case kindPutScript:
		return storage.PutScript{Package: key, Class: string(d.text()), Document: d.text()}
	case kindPutCluster:
		return storage.PutCluster{Name: key, Mode: d.mode(), IfMatch: d.uvarint(), Document: d.text(), ManagedBy: model.ClusterManager(d.text())}
	case kindPutSite:
		return storage.PutSite{Cluster: key, Before: d.text(), Document: d.text()}
	case kindPutObjectRestore:
		return storage.PutObjectRestore{Deployment: key, Cluster: string(d.text()), Before: d.text(), Document: d.text(), Events: d.events()}
	case kindPutPublications:
		return storage.PutPublications{Deployment: key, Before: d.text(), Document: d.text(), Events: d.events()}
	case kindDeleteCluster:
		return storage.DeleteCluster{Name: key, IfMatch: d.uvarint(), Force: d.bool()}
	case kindStageRestore:
		return storage.StageRestore{ID: key, Part: d.uint32(), Data: d.text()}
	case kindAbortRestore:
		return storage.AbortRestore{ID: key}
	case kindCommitRestore, kindCommitNewerRestore, kindCommitProjectsRestore, kindCommitSitesRestore, kindCommitPinnedRestore, kindCommitOlderEventsRestore,
		kindCommitPublicationsRestore, kindCommitDefaultsRestore:
		return d.commit(k, key)
	case kindPutAccess, kindDeleteAccess:
		return d.access(k)
	default:
		return d.recording(k, key)
	}
}

// recording decodes what appendRecording encoded.
func (d *decoder) recording(k kind, key string) storage.Command {
	switch k {
	case kindRecordUnitStatus:
		return d.record(key)
	case kindRecordDeployment:
		return d.recordExtension(d.record(key))
	case kindRecordCreated:
		return d.recordCreated(d.recordExtension(d.record(key)))
	case kindRecordDrops:
		return d.recordDrops(d.recordExtension(d.record(key)))
	case kindRecordGroup:
		return d.group()
	case kindTakeOver:
		return d.takeOver(key)
	case kindRecordClusterHealth:
		return d.clusterHealth()
	case kindRecordEvents:
		return storage.EncodedEvents{Events: d.events()}
	case kindRecordAuditHash:
		return storage.RecordAuditHash{Node: key, Sequence: d.uvarint(), Hash: string(d.text())}
	case kindRecordSent:
		return d.sent()
	case kindRecordRuntimeStates:
		return d.reports()
	default:
		d.fail(fmt.Errorf("unknown command: it was written by a newer release"))
		return nil
	}
}

func (d *decoder) deployment(key string) storage.PutDeployment {
	c := storage.PutDeployment{Key: key, Mode: d.mode(), IfMatch: d.uvarint(), Document: d.text()}
	c.Package, c.Class = string(d.text()), string(d.text())
	c.Environments = d.texts()
	return c
}
