package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// maxKeyBytes limits the length of an Idempotency-Key.
const maxKeyBytes = 128

// idempotencyKey reads the Idempotency-Key header.
func (rq request) idempotencyKey() (string, error) {
	raw := rq.ctx.Request.Header.Peek(headerIdempotency)
	if raw == nil {
		return "", nil
	}
	if !validToken(raw, maxKeyBytes) {
		return "", invalidField(headerIdempotency, "header %s must be 1 to %d bytes of visible ASCII", headerIdempotency, maxKeyBytes)
	}
	return string(raw), nil
}

// requestID derives a command's id from the client's key, so the same key always gives the same id.
// part distinguishes the commands of one request. Without a key the id is empty, and the store
// generates one.
func requestID(key, part string) string {
	switch {
	case key == "":
		return ""
	case part == "" && len(key)+len("k:") <= storage.MaxRequestID:
		return "k:" + key
	}
	sum := sha256.Sum256([]byte(part + "\x00" + key))
	return "h:" + hex.EncodeToString(sum[:])
}

// putOptions reads the headers that every put understands.
func (rq request) putOptions() (key string, pre precondition, err error) {
	if key, err = rq.idempotencyKey(); err != nil {
		return "", pre, err
	}
	pre, err = rq.precondition()
	return key, pre, err
}

// writeOptions reads the headers that every other write understands.
func (rq request) writeOptions() (key string, pre precondition, err error) {
	if key, pre, err = rq.putOptions(); err == nil && pre.absent {
		err = invalidField("If-None-Match", "header If-None-Match is not supported here: this request changes an existing resource")
	}
	return key, pre, err
}

// apply commits a command, and sets the headers that report its index.
func (rq request) apply(cmd storage.Command, id string) (storage.Result, error) {
	if err := rq.checkSpelling(); err != nil {
		return storage.Result{}, err
	}
	if err := rq.s.started(); err != nil {
		return storage.Result{}, err
	}
	if err := rq.s.checkNewFields(cmd); err != nil {
		return storage.Result{}, err
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	rq.isAbout(nameOf(cmd))
	// gofail: var writeBefore struct{}
	from := rq.commandOrigin(cmd)
	var err error
	if from.Projects, err = rq.projects(cmd); err != nil {
		return storage.Result{}, err
	}
	if from.Projects != "" && id != "" {
		id = requestID(id, "of "+from.By.By) // keys are scoped to the caller
	}
	res, err := rq.s.deps.Store.Apply(ctx, storage.Request{Command: cmd, ID: id, From: from})
	for err != nil && from.AccessIndex > 0 && res.Code == model.CodeUnavailable {
		if from.AccessIndex, err = rq.allowedAnew(ctx, from.AccessIndex); err == nil {
			from.Projects, err = rq.projects(cmd)
		}
		if err == nil {
			res, err = rq.s.deps.Store.Apply(ctx, storage.Request{Command: cmd, ID: id, From: from})
		}
	}
	if res.Index > 0 {
		rq.setIndex(res.Index)
	}
	if res.Code == model.CodeForbidden && len(res.Problems) == 0 { // with a problem, the cause is a project limit instead
		return res, rq.foreign(cmd)
	}
	if err != nil {
		// A store's error states whether the write may have happened. A bare context error does
		// not, so assume the worst.
		var known *model.Error
		if !errors.As(err, &known) && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
			err = &model.Error{Code: model.CodeUnknownOutcome, Message: "the write was not confirmed in time; it may still happen", Err: err}
		}
		return res, err
	}
	rq.countWrite(res)
	return res, nil
}

// outcomeWord returns the status field of the response to a put.
func outcomeWord(o storage.Outcome) string {
	switch o {
	case storage.Created:
		return "created"
	case storage.Unchanged:
		return "unchanged"
	default:
		return "updated"
	}
}

// createdOr200 returns the HTTP status for an upsert.
func createdOr200(o storage.Outcome) int {
	if o == storage.Created {
		return fasthttp.StatusCreated
	}
	return fasthttp.StatusOK
}
