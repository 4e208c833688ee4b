package web

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"sync"

	"github.com/valyala/fasthttp"
)

// pooledBody is a response body whose memory is reused. fasthttp closes the body after writing it, and also when the
// connection breaks or the response is replaced.
type pooledBody struct{ bytes.Buffer }

// maxPooledBytes limits the size of a buffer that is kept for the next response.
const maxPooledBytes = 1 << 20

var bodyPool = sync.Pool{New: func() any { return new(pooledBody) }}

// Close returns the memory to the pool.
func (b *pooledBody) Close() error {
	if b.Cap() <= maxPooledBytes {
		b.Reset()
		bodyPool.Put(b)
	}
	return nil
}

// AnswerLarge is like AnswerValue, for large and frequent responses. A plan over a thousand
// clusters is 150 KB, and the cost of such a response is dominated by the garbage that it creates.
func (rq Request) AnswerLarge(v any) error {
	body := bodyPool.Get().(*pooledBody)
	if err := json.MarshalWrite(&body.Buffer, v, json.Deterministic(true)); err != nil {
		_ = body.Close()
		return fmt.Errorf("encode answer: %w", err)
	}
	body.WriteByte('\n')
	rq.Ctx.SetStatusCode(fasthttp.StatusOK)
	rq.Ctx.SetContentType(ContentTypeJSON)
	rq.Ctx.Response.SetBodyStream(body, body.Len())
	return nil
}
