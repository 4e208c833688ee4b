// Package compress compresses large responses with gzip, for the clients that accept it.
package compress

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"sync"

	"github.com/valyala/fasthttp"
)

// minCompressBytes is the size from which a list is compressed for clients that accept compression.
// Smaller lists fit in a few packets anyway.
const minCompressBytes = 16 << 10

// gzipWriters pools gzip writers, which are expensive to create.
var gzipWriters = sync.Pool{New: func() any {
	packer, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return packer
}}

// negotiateGzip reports whether the response may be compressed, and if so sets Content-Encoding.
func negotiateGzip(ctx *fasthttp.RequestCtx) bool {
	if !ctx.IsGet() || !ctx.Request.Header.HasAcceptEncoding("gzip") {
		return false
	}
	ctx.Response.Header.SetContentEncoding("gzip")
	ctx.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	return true
}

// Response compresses a large JSON response with gzip. Documents with an ETag stay uncompressed, because the
// ETag describes their exact bytes. Streams are compressed as they are written, see Stream.
func Response(ctx *fasthttp.RequestCtx) {
	r := &ctx.Response
	if r.IsBodyStream() || len(r.Body()) < minCompressBytes {
		return
	}
	if len(r.Header.Peek(fasthttp.HeaderETag)) > 0 || string(r.Header.ContentType()) != "application/json" || !negotiateGzip(ctx) {
		return
	}
	var out bytes.Buffer
	packer := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(packer)
	packer.Reset(&out)
	_, _ = packer.Write(r.Body()) // into memory
	_ = packer.Close()
	r.SetBodyRaw(out.Bytes())
}

// Stream wraps a streamed body in gzip, if the client accepts that. fasthttp's own compression is not used,
// because it would make a truncated body look complete.
func Stream(ctx *fasthttp.RequestCtx, body io.ReadCloser) io.ReadCloser {
	if !negotiateGzip(ctx) {
		return body
	}
	p := &gzipStream{ReadCloser: body, piece: make([]byte, 32<<10), compressor: gzipWriters.Get().(*gzip.Writer)}
	p.compressor.Reset(&p.ready)
	return p
}

// gzipStream compresses a stream with gzip while it is read.
type gzipStream struct {
	io.ReadCloser
	compressor *gzip.Writer
	piece      []byte
	// ready holds the compressed bytes that have not been read yet.
	ready bytes.Buffer
	ended bool
}

// Read implements io.Reader.
func (p *gzipStream) Read(into []byte) (int, error) {
	for p.ready.Len() == 0 {
		if p.ended {
			return 0, io.EOF
		}
		n, err := p.ReadCloser.Read(p.piece)
		if _, werr := p.compressor.Write(p.piece[:n]); werr != nil {
			return 0, werr
		}
		if errors.Is(err, io.EOF) {
			p.ended, err = true, p.compressor.Close()
		}
		if err != nil {
			return 0, err
		}
	}
	return p.ready.Read(into)
}

// Close implements io.Closer.
func (p *gzipStream) Close() error {
	if p.compressor != nil {
		gzipWriters.Put(p.compressor)
		p.compressor = nil
	}
	return p.ReadCloser.Close()
}
