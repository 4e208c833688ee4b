package httpapi

import (
	"runtime"
	"sync"
	"weak"

	"github.com/valyala/fasthttp"
)

// chunkedLimits remembers the size limit of each request body that arrives in chunks. When such a body exceeds its
// limit, fasthttp erases the request before it calls the error handler, so the route and its limit are no longer known.
// The limits are keyed by the memory address of the request's header, because headerReceived and the error handler have
// nothing else in common.
type chunkedLimits struct {
	// byHeader maps a weak.Pointer to a request header to that request's limit. fasthttp reuses headers, and does not
	// say when it is done with one, so an entry lasts until its header is garbage collected.
	byHeader sync.Map
}

// headerReceived returns the limits of a request whose body is about to be read.
func (s *Server) headerReceived(header *fasthttp.RequestHeader) fasthttp.RequestConfig {
	if s.isUpload(header) {
		detachUpload(header)
	}
	limits := s.limitsOf(header)
	if header.ContentLength() == -1 {
		key, byHeader := weak.Make(header), &s.chunked.byHeader
		if _, known := byHeader.Swap(key, limits.MaxRequestBodySize); !known {
			runtime.AddCleanup(header, byHeader.Delete, any(key))
		}
	}
	return limits
}

// exceededLimit returns the limit of a body that was refused as too large.
func (s *Server) exceededLimit(header *fasthttp.RequestHeader) int {
	if limit, known := s.chunked.byHeader.Load(weak.Make(header)); known && header.ContentLength() <= 0 {
		return limit.(int)
	}
	return s.limitsOf(header).MaxRequestBodySize
}
