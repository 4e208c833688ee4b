package web

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/go-json-experiment/json"
	"github.com/valyala/fasthttp"
)

// lentBody is a response body whose memory is reused after it is written. fasthttp closes it then,
// and also when the connection breaks or the response is replaced.
type lentBody struct{ bytes.Buffer }

// maxLentBytes limits the size of a buffer that is kept for the next response.
const maxLentBytes = 1 << 20

var lentBodies = sync.Pool{New: func() any { return new(lentBody) }}

// Close returns the memory to the pool.
func (b *lentBody) Close() error {
	if b.Cap() <= maxLentBytes {
		b.Reset()
		lentBodies.Put(b)
	}
	return nil
}

// AnswerLarge is like AnswerValue, for large and frequent responses. A plan over a thousand
// clusters is 150 KB, and the cost of such a response is dominated by the garbage that it creates.
func (rq Request) AnswerLarge(v any) error {
	body := lentBodies.Get().(*lentBody)
	if err := json.MarshalWrite(&body.Buffer, v); err != nil {
		_ = body.Close()
		return fmt.Errorf("encode answer: %w", err)
	}
	body.WriteByte('\n')
	rq.Ctx.SetStatusCode(fasthttp.StatusOK)
	rq.Ctx.SetContentType(ContentJSON)
	rq.Ctx.Response.SetBodyStream(body, body.Len())
	return nil
}
