package bench

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
	"github.com/valyala/fasthttp"
)

// plainServer holds responses in memory.
type plainServer struct {
	// fixed never changes. written holds the PUT documents by path.
	fixed   map[string]*plainAnswer
	written sync.Map
	version atomic.Uint64
}

type plainAnswer struct {
	headers [][2][]byte
	body    []byte
}

// plainHandler serves answers and the PUT documents. Everything else gets a 404.
func plainHandler(answers []answer) fasthttp.RequestHandler {
	s := &plainServer{fixed: make(map[string]*plainAnswer, len(answers))}
	for _, a := range answers {
		r := &plainAnswer{body: a.Body}
		for _, h := range a.Headers {
			r.headers = append(r.headers, [2][]byte{[]byte(h[0]), []byte(h[1])})
		}
		s.fixed[a.URI] = r
	}
	return s.handle
}

func (s *plainServer) handle(ctx *fasthttp.RequestCtx) {
	switch {
	case ctx.IsGet():
		s.get(ctx)
	case ctx.IsPut():
		s.put(ctx)
	case ctx.IsDelete():
		s.written.Delete(string(ctx.Path()))
		ctx.SetStatusCode(fasthttp.StatusNoContent)
	default:
		ctx.SetStatusCode(fasthttp.StatusMethodNotAllowed)
	}
}

func (s *plainServer) get(ctx *fasthttp.RequestCtx) {
	r := s.fixed[string(ctx.RequestURI())]
	if r == nil {
		if v, ok := s.written.Load(string(ctx.Path())); ok {
			r = v.(*plainAnswer)
		}
	}
	switch {
	case r != nil:
		for _, h := range r.headers {
			ctx.Response.Header.SetCanonical(h[0], h[1])
		}
		ctx.Response.SetBodyRaw(r.body)
	case string(ctx.Path()) == "/metrics":
		metrics.WriteProcessMetrics(ctx)
	default:
		ctx.SetStatusCode(fasthttp.StatusNotFound)
	}
}

// put stores a document in the form that the API would return, without validation.
func (s *plainServer) put(ctx *fasthttp.RequestCtx) {
	body, path := ctx.PostBody(), string(ctx.Path())
	if len(body) < 2 || body[0] != '{' || len(path) < len(packagesPath)+2 {
		ctx.SetStatusCode(fasthttp.StatusBadRequest)
		return
	}
	version := s.version.Add(1)
	stored := make([]byte, 0, len(body)+len(`"resource_version":,`)+20)
	stored = strconv.AppendUint(append(stored, `{"resource_version":`...), version, 10)
	stored = append(append(stored, ','), body[1:]...)
	_, existed := s.written.Swap(path, &plainAnswer{body: stored, headers: [][2][]byte{
		{[]byte("Content-Type"), []byte("application/json")},
		{[]byte("Etag"), strconv.AppendQuote(nil, strconv.FormatUint(version, 10))},
	}})
	status := "created"
	if existed {
		status = "updated"
	} else {
		ctx.SetStatusCode(fasthttp.StatusCreated)
	}
	ctx.SetContentType("application/json")
	fmt.Fprintf(ctx, `{"id":"%s","status":"%s","message":"Package %s successfully"}`, path[len(packagesPath)+1:], status, status)
}
