package web

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// maxKeyBytes limits the length of an Idempotency-Key.
const maxKeyBytes = 128

// IdempotencyKey reads the Idempotency-Key header.
func (rq Request) IdempotencyKey() (string, error) {
	raw := rq.Ctx.Request.Header.Peek(headerIdempotency)
	if raw == nil {
		return "", nil
	}
	if !IsVisibleASCII(raw, maxKeyBytes) {
		return "", InvalidField(headerIdempotency, "header %s must be 1 to %d bytes of visible ASCII", headerIdempotency, maxKeyBytes)
	}
	return string(raw), nil
}

// CommandID derives a command's id from the client's Idempotency-Key, so the same key always gives the same id. part
// distinguishes the commands of one request. Without a key the id is empty, and the store generates one.
func CommandID(key, part string) string {
	switch {
	case key == "":
		return ""
	case part == "" && len(key)+len("k:") <= storage.MaxRequestID:
		return "k:" + key
	}
	sum := sha256.Sum256([]byte(part + "\x00" + key))
	return "h:" + hex.EncodeToString(sum[:])
}

// PutOptions reads the headers that every put supports: Idempotency-Key, If-Match and If-None-Match.
func (rq Request) PutOptions() (key string, pre Precondition, err error) {
	if key, err = rq.IdempotencyKey(); err != nil {
		return "", pre, err
	}
	pre, err = rq.precondition()
	return key, pre, err
}

// WriteOptions is like PutOptions, for writes that change an existing resource. It refuses If-None-Match.
func (rq Request) WriteOptions() (key string, pre Precondition, err error) {
	if key, pre, err = rq.PutOptions(); err == nil && pre.mustNotExist {
		err = InvalidField("If-None-Match", "header If-None-Match is not supported here: this request changes an existing resource")
	}
	return key, pre, err
}

// Apply commits a command to the store, and reports the command's log index in a response header.
func (rq Request) Apply(cmd storage.Command, id string) (storage.Result, error) {
	req, err := storeRequest(rq, cmd, id)
	if err != nil {
		return storage.Result{}, err
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	res, err := rq.Node.Store.Apply(ctx, req)
	return finishWrite(ctx, rq, req, res, err)
}

// Write is one of the commands of ApplyEach, which fills in Result and Err.
type Write struct {
	Command storage.Command
	ID      string
	Result  storage.Result
	Err     error
}

// ApplyEach is Apply for commands that don't depend on each other. They are committed concurrently and in any order, so
// that they share log entries. A command that fails does not stop the others.
func (rq Request) ApplyEach(writes []Write) {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	requests := make([]storage.Request, len(writes))
	var committing sync.WaitGroup
	for i := range writes {
		w := &writes[i]
		if requests[i], w.Err = storeRequest(rq, w.Command, w.ID); w.Err == nil {
			committing.Go(func() { w.Result, w.Err = rq.Node.Store.Apply(ctx, requests[i]) })
		}
	}
	committing.Wait()
	var last uint64
	for i, req := range requests {
		if w := &writes[i]; req.Command != nil {
			w.Result, w.Err = finishWrite(ctx, rq, req, w.Result, w.Err)
			last = max(last, w.Result.Index)
		}
	}
	if last > 0 {
		rq.SetIndex(last)
	}
}

// storeRequest adds to a command who sends it, and with which rights.
func storeRequest(rq Request, cmd storage.Command, id string) (_ storage.Request, err error) {
	if err := rq.CheckSpelling(); err != nil {
		return storage.Request{}, err
	}
	if err := rq.Node.CheckStarted(); err != nil {
		return storage.Request{}, err
	}
	rq.SetAuditName(DocumentNameOf(cmd))
	// gofail: var writeBefore struct{}
	from := rq.commandOrigin(cmd)
	if from.Projects, err = rq.ProjectLimit(cmd); err != nil {
		return storage.Request{}, err
	}
	if from.Projects != "" && id != "" {
		id = CommandID(id, "of "+from.By.By) // keys are scoped to the caller
	}
	from.Releases = initialReleases(rq, from)
	return storage.Request{Command: cmd, ID: id, From: from}, nil
}

// finishWrite handles res and err, the outcome of the first attempt to commit req. It repeats a command that was
// refused because the caller's rights were out of date, and notes the outcome in the response and the audit record.
func finishWrite(ctx context.Context, rq Request, req storage.Request, res storage.Result, err error) (storage.Result, error) {
	cmd, from := req.Command, &req.From
	res, err = repeatAsReleaser(ctx, rq, req, res, err)
	for err != nil && from.AccessIndex > 0 && res.Code == model.CodeUnavailable {
		if from.AccessIndex, err = rq.reauthorize(ctx, from.AccessIndex); err == nil {
			from.Projects, err = rq.ProjectLimit(cmd)
		}
		if err == nil {
			from.Releases = initialReleases(rq, *from)
			res, err = rq.Node.Store.Apply(ctx, req)
			res, err = repeatAsReleaser(ctx, rq, req, res, err)
		}
	}
	if res.Index > 0 {
		rq.SetIndex(res.Index)
	}
	if res.Code == model.CodeForbidden && len(res.Problems) == 0 { // with a problem, the cause is a project limit instead
		return res, rq.WrongProjectError(cmd)
	}
	if err != nil {
		// A *model.Error from the store states whether the write may have happened. A bare context error does not, so
		// report the outcome as unknown.
		if _, ok := errors.AsType[*model.Error](err); !ok && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
			err = &model.Error{Code: model.CodeUnknownOutcome, Message: "the write was not confirmed in time; it may still happen", Err: err}
		}
		if model.CodeOf(err) == model.CodeUnknownOutcome {
			rq.noteStored(cmd)
		}
		return res, err
	}
	rq.noteStored(cmd)
	rq.countWrite(res)
	return res, nil
}

// RecordEvent stores an event about a change that the request has made, and adds the time, the request id and the
// caller to it. It reports whether the event was stored. A failure does not undo the change.
func (rq Request) RecordEvent(event model.Event) bool {
	event.At, event.RequestID = time.Now().UTC(), rq.ID()
	if caller := CallerOf(rq.Ctx); caller != nil {
		event.ChangedBy = model.ChangedBy{By: caller.Principal, ByName: caller.Name}
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, rq.Node.LiveConfig.Load().RequestTimeout)
	defer cancel()
	_, err := rq.Node.Store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{event}}})
	if err != nil {
		rq.Node.Logger.Warn("event was not recorded", "reason", event.Reason, "err", err)
	}
	return err == nil
}

// OutcomeText returns the status field of the response to a put.
func OutcomeText(o storage.Outcome) string {
	switch o {
	case storage.Created:
		return "created"
	case storage.Unchanged:
		return "unchanged"
	default:
		return "updated"
	}
}

// CreatedOr200 returns the HTTP status for an upsert.
func CreatedOr200(o storage.Outcome) int {
	if o == storage.Created {
		return fasthttp.StatusCreated
	}
	return fasthttp.StatusOK
}

// ClusterViewTimeout limits the wait for this node's in-memory view of the clusters to catch up with a log index. A
// read of the clusters waits for the node's applied index, so that the response can report that index. The wait
// normally takes microseconds.
const ClusterViewTimeout = 100 * time.Millisecond

// WaitForWriteInClusterView waits briefly until this node's in-memory view of the clusters reflects the write at index.
// A timeout is only logged, because the write has succeeded either way.
func (n *Node) WaitForWriteInClusterView(index uint64) {
	ctx, cancel := context.WithTimeout(n.Base, ClusterViewTimeout)
	defer cancel()
	if err := n.Clusters.WaitFor(ctx, index); err != nil {
		n.Logger.Debug("the view of the clusters is behind a write", "index", index, "err", err)
	}
}

// MaxUpdateAttempts limits the attempts to read, change and store a document that others change concurrently. When the
// leader replaces a unit, it writes the unit's deployment about ten times in a row, and each of those writes can make
// one attempt fail.
const MaxUpdateAttempts = 32

// UpdateCommandID returns the id of a command that changes one version of a document. key is the request's
// Idempotency-Key, and what names the change. A repeated attempt on a later version gets a new id, because the store
// has already applied or refused the command with the earlier id.
func UpdateCommandID(key, what string, version uint64) string {
	return CommandID(key, what+"@"+strconv.FormatUint(version, 10))
}

// IsEditable reports whether a resource is a kind of document that users write.
func IsEditable(resource access.Resource) bool {
	return resource == access.Packages || resource == access.Deployments || resource == access.Clusters
}

// countWrite counts an accepted command in the statistics of the last hour, unless it changed nothing.
func (rq Request) countWrite(res storage.Result) {
	if res.Duplicate || res.Outcome == storage.Unchanged {
		return
	}
	rq.Node.Trends.CountWrite()
	if rq.Route != nil && IsEditable(rq.Route.Resource) {
		rq.Node.Trends.CountEdit()
	}
}

// CheckLevel returns an error if the store would refuse a command because some nodes still run the previous release,
// which would mishandle it.
func (n *Node) CheckLevel(cmd storage.Command) error {
	if n.AllUpgraded == nil {
		return nil
	}
	return storage.CheckLevel(storage.Request{Command: cmd}, n.AllUpgraded)
}
