package fsm

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Machine applies proposals to a transaction. It implements storage.Machine. It
// holds no state of its own besides a lookup table that it can rebuild from the
// transaction (Load). It is for one goroutine.
type Machine struct {
	requests *requestTable
	// fresh are the requests of the current entry, and freshAt finds them by id.
	fresh   []remembered
	freshAt map[requestID]int
	// maxEvents is storage.MaxEvents, less in tests.
	maxEvents uint64
}

// NewMachine returns a machine for an empty store; Load it for any other.
func NewMachine() *Machine {
	return &Machine{requests: newRequestTable(), freshAt: map[requestID]int{}, maxEvents: storage.MaxEvents}
}

// Load prepares the machine for the state behind r.
func (m *Machine) Load(r storage.Reader) error {
	if err := m.requests.load(r); err != nil {
		return fmt.Errorf("load request table: %w", err)
	}
	return nil
}

// Undo forgets what the last Apply recorded, because its transaction was abandoned.
func (m *Machine) Undo() { m.requests.undo() }

// Absorb updates the machine from the changes that another replica applied.
func (m *Machine) Absorb(changes []storage.Change) error {
	for _, c := range changes {
		if err := m.requests.absorb(c); err != nil {
			return fmt.Errorf("absorb a change of %q: %w", c.Key, err)
		}
	}
	return nil
}

// Apply runs the proposals of one log entry, in order. See storage.Machine.
func (m *Machine) Apply(tx storage.Tx, index, term uint64, proposals []storage.Proposal) ([]storage.Result, []storage.Event, error) {
	m.requests.keep()
	// Most commands change one document.
	a := applier{tx: tx, index: index, term: term, maxEvents: m.maxEvents, events: make([]storage.Event, 0, len(proposals))}
	results := make([]storage.Result, 0, len(proposals))
	m.fresh = m.fresh[:0]
	clear(m.freshAt)
	for _, p := range proposals {
		result, err := m.applyOnce(&a, p)
		if err != nil {
			return nil, nil, fmt.Errorf("apply %T at index %d: %w", p.Command, index, err)
		}
		results = append(results, result)
	}
	if err := m.requests.record(tx, index, m.fresh); err != nil {
		return nil, nil, fmt.Errorf("record requests at index %d: %w", index, err)
	}
	return results, a.events, nil
}

// applyOnce runs a proposal and adds it to fresh, unless its request was already applied in this
// entry or an earlier one. A proposal without a request id is not remembered.
func (m *Machine) applyOnce(a *applier, p storage.Proposal) (storage.Result, error) {
	if c, ok := p.Command.(storage.CommitRestore); ok {
		return m.restore(a, c)
	}
	var err error
	if p.Command, err = storage.Encode(p.Command); err != nil {
		return storage.Result{}, err
	}
	if p.ID == "" {
		return a.apply(p)
	}
	if p.Fingerprint == 0 {
		k, key, payload, err := appendCommand(nil, p.Command)
		if err != nil {
			return storage.Result{}, err
		}
		p.Fingerprint = fingerprint(k, key, payload)
	}
	id := hashRequestID(p.ID)
	before, known, err := m.recall(a.tx, id)
	if err != nil {
		return storage.Result{}, err
	}
	if known {
		return duplicate(before, p, a.index), nil
	}
	result, err := a.apply(p)
	if err != nil || result.Code == model.CodeUnavailable || result.Code == model.CodeForbidden {
		return result, err // this rejects the sender, not the command
	}
	m.freshAt[id] = len(m.fresh)
	m.fresh = append(m.fresh, remembered{id: id, fingerprint: p.Fingerprint, result: result})
	return result, nil
}

// restore replaces the state, including the request table. So its own result is not kept in that
// table; the state records the restore instead.
func (m *Machine) restore(a *applier, c storage.CommitRestore) (storage.Result, error) {
	result, err := a.commitRestore(c)
	if err != nil || result.Code != "" || result.Duplicate {
		return result, err
	}
	return result, m.requests.replace(a.tx)
}

func (m *Machine) recall(r storage.Reader, id requestID) (remembered, bool, error) {
	if i, known := m.freshAt[id]; known {
		return m.fresh[i], true, nil
	}
	return m.requests.find(r, id)
}

// duplicate returns the result for a request that was already applied.
func duplicate(before remembered, p storage.Proposal, index uint64) storage.Result {
	if before.fingerprint != p.Fingerprint {
		return storage.Result{
			Index:   index,
			Code:    model.CodeConflict,
			Message: "the idempotency key was used before, with another request",
		}
	}
	result := before.result
	result.Duplicate = true
	return result
}

// applier is the context in which the commands of one log entry run.
type applier struct {
	tx          storage.Tx
	index, term uint64
	// maxEvents is how many events of the model are kept.
	maxEvents uint64
	// events are the changes so far, for watchers.
	events []storage.Event
	// from belongs to the current command.
	from storage.From
	// project is the project of the document that was loaded last.
	project string
	// together: the command is one of several that are checked by their combined result.
	together bool
	// imports: an earlier one of those commands has stored a version from an export.
	imports bool
	// heldBefore is the usage before those commands, for each project that they may grow.
	heldBefore map[string]model.ProjectUsage
	// leads: the current command comes from the leader itself.
	leads bool
}

// apply runs one command. All its rules are checked before its first write, so
// that a rejection leaves no trace.
func (a *applier) apply(p storage.Proposal) (storage.Result, error) {
	if p.LeaderTerm != 0 && p.LeaderTerm < a.term {
		return a.reject(model.CodeConflict, "the leader of term %d was deposed: this is term %d", p.LeaderTerm, a.term)
	}
	if rejected, err := a.outdated(p.From); rejected != nil || err != nil {
		return deref(rejected), err
	}
	a.from, a.leads = p.From, p.LeaderTerm != 0
	switch c := p.Command.(type) {
	case storage.Barrier:
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	case storage.MintClusterID:
		return a.mintClusterID(c)
	case storage.PutPackage:
		return a.putPackage(p, c)
	case storage.PutVersion:
		return a.putVersion(p, c)
	case storage.DeletePackage:
		return a.deletePackage(p, c)
	case storage.PutDeployment:
		return a.putDeployment(p, c)
	case storage.DeleteDeployment:
		return a.deleteDeployment(p, c)
	case storage.UpdateRuntimeState:
		return a.updateRuntimeState(p, c)
	case storage.PutScript:
		return a.putScript(p, c)
	case storage.PutCluster:
		return a.putCluster(p, c)
	case storage.PutSite:
		return a.putSite(c)
	case storage.PutObjectRestore:
		return a.putObjectRestore(c)
	case storage.PutPublications:
		return a.putPublications(c)
	case storage.DeleteCluster:
		return a.deleteCluster(p, c)
	case storage.RaiseFormat:
		return a.raiseFormat(storage.ContentFormat)
	case storage.KeepOlderEvents:
		return a.raiseFormat(storage.OlderEventsFormat)
	case storage.Together:
		return a.applyTogether(p, c)
	case storage.MovePackages:
		return a.movePackages(c)
	case storage.PutAccess:
		return a.putAccess(c)
	case storage.DeleteAccess:
		return a.deleteAccess(c)
	case storage.StageRestore:
		return a.stageRestore(c)
	case storage.AbortRestore:
		return a.abortRestore(c)
	default:
		return a.applyRecording(p)
	}
}

// applyRecording runs a command with which the control plane records its own work.
func (a *applier) applyRecording(p storage.Proposal) (storage.Result, error) {
	switch c := p.Command.(type) {
	case storage.RecordAuditHash:
		return a.recordAuditHash(p, c)
	case storage.RecordSent:
		return a.recordSent(c)
	case storage.RecordRuntimeStates:
		return a.recordRuntimeStates(p, c)
	case storage.EncodedRecord:
		return a.recordUnitStatus(c)
	case storage.EncodedGroup:
		return a.recordGroup(c)
	case storage.EncodedTakeOver:
		return a.takeOver(p, c)
	case storage.EncodedClusterHealth:
		return a.recordClusterHealth(c)
	case storage.EncodedEvents:
		return a.recordEvents(c)
	default:
		return storage.Result{}, fmt.Errorf("no rule for command %T", p.Command)
	}
}

// reject is the result of a command that breaks a rule.
func (a *applier) reject(code model.Code, format string, args ...any) (storage.Result, error) {
	return storage.Result{Index: a.index, Code: code, Message: fmt.Sprintf(format, args...)}, nil
}

// rejectField is reject for a rule about one field.
func (a *applier) rejectField(code model.Code, path, format string, args ...any) (storage.Result, error) {
	p := model.Problem{Path: path, Message: fmt.Sprintf(format, args...)}
	return storage.Result{Index: a.index, Code: code, Message: p.String(), Problems: []model.Problem{p}}, nil
}

func (a *applier) mintClusterID(c storage.MintClusterID) (storage.Result, error) {
	if c.ClusterID == "" {
		return a.reject(model.CodeInvalid, "the cluster id must not be empty")
	}
	present, err := a.tx.Get(storage.ClusterIDKey)
	if err != nil {
		return storage.Result{}, err
	}
	if present != nil {
		return a.reject(model.CodeConflict, "the cluster has the id %s already", present)
	}
	if err := a.tx.Put(storage.ClusterIDKey, []byte(c.ClusterID)); err != nil {
		return storage.Result{}, err
	}
	return storage.Result{Index: a.index, Outcome: storage.Created}, nil
}

func (a *applier) raiseFormat(format int) (storage.Result, error) {
	raised, err := a.raiseFormatTo(format)
	outcome := storage.Unchanged
	if raised {
		outcome = storage.Updated
	}
	return storage.Result{Index: a.index, Outcome: outcome}, err
}

// raiseFormatTo raises the state's format to at least format, and reports whether that changed it.
func (a *applier) raiseFormatTo(format int) (raised bool, err error) {
	present, err := storage.FormatOfContent(a.tx)
	if err != nil || present >= format {
		return false, err
	}
	return true, a.tx.Put(storage.FormatKey, strconv.AppendInt(nil, int64(format), 10))
}

// put writes a document and announces it.
func (a *applier) put(kind storage.Kind, name string, key, document []byte) error {
	a.events = append(a.events, storage.Event{Index: a.index, Type: storage.EventPut, Kind: kind, Key: name, Document: document, Project: a.projectOf(kind, document)})
	return a.tx.Put(key, document)
}

// remove deletes a document and announces it.
func (a *applier) remove(kind storage.Kind, name string, key []byte) error {
	a.events = append(a.events, storage.Event{Index: a.index, Type: storage.EventDelete, Kind: kind, Key: name, Project: a.project})
	return a.tx.Delete(key)
}

// deleteWhere deletes the pairs under prefix that match, without announcing it.
func (a *applier) deleteWhere(prefix []byte, match func(key, value []byte) (bool, error)) error {
	var keys [][]byte
	err := storage.ScanPrefix(a.tx, prefix, func(key, value []byte) (bool, error) {
		matches, err := match(key, value)
		if matches {
			keys = append(keys, bytes.Clone(key))
		}
		return true, err
	})
	if err != nil {
		return err
	}
	for _, key := range keys {
		if err := a.tx.Delete(key); err != nil {
			return err
		}
	}
	return nil
}

// deleteAll deletes all pairs under prefix, without announcing it.
func (a *applier) deleteAll(prefix []byte) error {
	return a.deleteWhere(prefix, func(_, _ []byte) (bool, error) { return true, nil })
}
