package web

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"sync"

	"github.com/valyala/fasthttp"
)

// compressFrom is the size from which a list is compressed for clients that accept compression.
// Smaller lists fit in a few packets anyway.
const compressFrom = 16 << 10

// packers pools gzip writers, which are expensive to create.
var packers = sync.Pool{New: func() any {
	packer, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return packer
}}

// takesPacked reports whether the response may be compressed, and if so sets Content-Encoding.
func takesPacked(ctx *fasthttp.RequestCtx) bool {
	if !ctx.IsGet() || !ctx.Request.Header.HasAcceptEncoding("gzip") {
		return false
	}
	ctx.Response.Header.SetContentEncoding("gzip")
	ctx.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	return true
}

// Shrink compresses a large response. Documents with an ETag stay uncompressed, because the ETag
// describes their exact bytes. Streams are compressed as they are written, see packed.
func Shrink(ctx *fasthttp.RequestCtx) {
	r := &ctx.Response
	if r.IsBodyStream() || len(r.Body()) < compressFrom {
		return
	}
	if len(r.Header.PeekBytes(HeaderETag)) > 0 || string(r.Header.ContentType()) != ContentJSON || !takesPacked(ctx) {
		return
	}
	var out bytes.Buffer
	packer := packers.Get().(*gzip.Writer)
	defer packers.Put(packer)
	packer.Reset(&out)
	_, _ = packer.Write(r.Body()) // into memory
	_ = packer.Close()
	r.SetBodyRaw(out.Bytes())
}

// packed compresses a body for clients that accept compression. The library could do that too, but
// it would make a truncated body look complete.
func (rq Request) packed(body io.ReadCloser) io.ReadCloser {
	if !takesPacked(rq.Ctx) {
		return body
	}
	p := &packedStream{ReadCloser: body, piece: make([]byte, 32<<10), packer: packers.Get().(*gzip.Writer)}
	p.packer.Reset(&p.ready)
	return p
}

// packedStream is a stream in compressed form.
type packedStream struct {
	io.ReadCloser
	packer *gzip.Writer
	piece  []byte
	// ready holds the compressed bytes that have not been read yet.
	ready bytes.Buffer
	ended bool
}

// Read implements io.Reader.
func (p *packedStream) Read(into []byte) (int, error) {
	for p.ready.Len() == 0 {
		if p.ended {
			return 0, io.EOF
		}
		n, err := p.ReadCloser.Read(p.piece)
		if _, werr := p.packer.Write(p.piece[:n]); werr != nil {
			return 0, werr
		}
		if errors.Is(err, io.EOF) {
			p.ended, err = true, p.packer.Close()
		}
		if err != nil {
			return 0, err
		}
	}
	return p.ready.Read(into)
}

// Close implements io.Closer.
func (p *packedStream) Close() error {
	if p.packer != nil {
		packers.Put(p.packer)
		p.packer = nil
	}
	return p.ReadCloser.Close()
}
