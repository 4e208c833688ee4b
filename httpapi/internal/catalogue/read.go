package catalogue

import (
	"sync"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// documentRead is the lookup of one document, which is the most frequent request. It is pooled
// together with the function that it passes to the store, so that a read makes no allocations of
// its own.
type documentRead struct {
	key     []byte
	fn      func(storage.Reader) error
	rq      web.Request
	found   bool
	same    bool
	version uint64
}

var documentReads = sync.Pool{New: func() any {
	d := new(documentRead)
	d.fn = d.read
	return d
}}

// read runs inside the store's read transaction. It copies the document into the response unchanged, so clients get
// exactly what was stored.
func (d *documentRead) read(r storage.Reader) error {
	d.found, d.same = false, false
	doc, err := r.Get(d.key)
	if err != nil || doc == nil {
		return err
	}
	d.found = true
	d.version = storage.ResourceVersion(doc)
	if tags := d.rq.Ctx.Request.Header.Peek(fasthttp.HeaderIfNoneMatch); len(tags) > 0 && web.MatchesETag(tags, d.version) {
		d.same = true
		return nil
	}
	d.rq.Ctx.Response.SetBody(doc)
	return nil
}

// answerDocument responds with the document stored under prefix and name.
func answerDocument(rq web.Request, kind, prefix, name string) error {
	d := documentReads.Get().(*documentRead)
	d.key = append(append(d.key[:0], prefix...), name...)
	d.rq = rq
	err := rq.Read(d.fn)
	found, same, version := d.found, d.same, d.version
	d.rq = web.Request{}
	documentReads.Put(d)
	switch {
	case err != nil:
		return err
	case !found:
		return model.Errorf(model.CodeNotFound, "%s %q does not exist", kind, name)
	}
	rq.SetETag(version)
	if same {
		rq.Ctx.SetStatusCode(fasthttp.StatusNotModified)
		return nil
	}
	rq.Ctx.SetContentType(web.ContentTypeJSON)
	return nil
}

// GetRuntimeState answers GET /api/v1/runtime-states/{key}.
func GetRuntimeState(rq web.Request, key string) error {
	return answerDocument(rq, "runtime state", storage.RuntimeStatePrefix, key)
}
