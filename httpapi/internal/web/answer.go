package web

import (
	"encoding/json/v2"
	"fmt"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/storage"
)

// AnswerValue responds with 200 and a value as JSON. A nil slice becomes an empty array, and map keys are sorted.
func (rq Request) AnswerValue(v any) error {
	body, err := json.Marshal(v, json.Deterministic(true))
	if err != nil {
		return fmt.Errorf("encode answer: %w", err)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '\n'))
}

// AnswerResult returns err if there is one, and otherwise responds like AnswerValue.
func (rq Request) AnswerResult(v any, err error) error {
	if err != nil {
		return err
	}
	return rq.AnswerValue(v)
}

func (rq Request) setReadHeaders(opts storage.ReadOptions, info storage.ReadInfo) {
	rq.SetIndex(info.Index)
	if opts.Consistency == storage.Stale {
		rq.SetLastContact(info.LastContact)
	}
}

// SetLastContact reports how long ago this node heard from the leader; -1 means never.
func (rq Request) SetLastContact(ago time.Duration) {
	ms := ago.Milliseconds()
	if ago < 0 {
		ms = -1
	}
	var buf [20]byte
	rq.Ctx.Response.Header.SetCanonical(headerLastContact, strconv.AppendInt(buf[:0], ms, 10))
}

// SetIndex tells the client which log index the answer reflects.
func (rq Request) SetIndex(index uint64) {
	var buf [20]byte
	rq.Ctx.Response.Header.SetCanonical(HeaderIndex, strconv.AppendUint(buf[:0], index, 10))
}

// SetETag sends a document's version as its ETag.
func (rq Request) SetETag(version uint64) {
	var buf [24]byte
	rq.Ctx.Response.Header.SetCanonical(HeaderETag, appendTag(buf[:0], version))
}

// appendTag appends the entity tag of a resource version.
func appendTag(dst []byte, version uint64) []byte {
	return append(strconv.AppendUint(append(dst, '"'), version, 10), '"')
}

// AnswerJSON responds with a status and a body that is already JSON. The body is not copied, so the caller must not
// modify it afterwards.
func (rq Request) AnswerJSON(status int, body []byte) error {
	rq.Ctx.SetStatusCode(status)
	rq.Ctx.SetContentType(ContentTypeJSON)
	rq.Ctx.Response.SetBodyRaw(body)
	return nil
}
