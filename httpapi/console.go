package httpapi

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"strings"
	"sync"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
)

// indexHTML is the whole console: one page, nothing loaded from elsewhere. `make ui` builds
// it from ui/src.
//
//go:embed ui/index.html
var indexHTML []byte

//go:embed openapi.yaml
var openAPI []byte

const contentHTML = "text/html; charset=utf-8"

// webPage is an HTML page, with the Content-Security-Policy that browsers enforce on it.
type webPage struct {
	body, compressed []byte
	// tag is the page's ETag, so that a browser with a current copy need not download it again.
	tag    string
	policy string
}

// console is the web console that every server has, as it is served at /. consoleAtSubpath is the same page as it is
// served at web.ConsolePath.
var (
	console          = sync.OnceValue(func() webPage { return newWebPage(indexHTML) })
	consoleAtSubpath = sync.OnceValue(func() webPage {
		below := `<html data-below="` + strings.TrimSuffix(web.ConsolePath, "/") + `" `
		return newWebPage(bytes.Replace(indexHTML, []byte("<html "), []byte(below), 1))
	})
)

// newWebPage builds a webPage from its HTML. The policy allows only the page's own inline script and style, by their
// hashes, and connections to the page's own origin.
func newWebPage(body []byte) webPage {
	var compressed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	_, _ = w.Write(body) // into memory
	_ = w.Close()
	sum := sha256.Sum256(body)
	return webPage{body: body, compressed: compressed.Bytes(), tag: `W/"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`, policy: strings.Join([]string{
		"default-src 'none'",
		"script-src " + hashSource(body, "script"),
		"style-src " + hashSource(body, "style"),
		"connect-src 'self'",
		"img-src data:",
		"base-uri 'none'",
		"form-action 'none'",
		"frame-ancestors 'none'",
		"require-trusted-types-for 'script'",
	}, "; ")}
}

// hashSource returns the Content-Security-Policy source, a hash, that allows the page's only inline element with the
// given tag name.
func hashSource(body []byte, element string) string {
	_, rest, found := bytes.Cut(body, []byte("<"+element+">"))
	content, _, closed := bytes.Cut(rest, []byte("</"+element+">"))
	if !found || !closed {
		return "'none'"
	}
	sum := sha256.Sum256(content)
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

func (s *Server) handleUI(rq web.Request) error {
	if s.node.StaticDir != "" {
		return answerPage(rq)
	}
	return answerConsole(rq, console())
}

func (s *Server) handleConsole(rq web.Request) error { return answerConsole(rq, consoleAtSubpath()) }

func answerConsole(rq web.Request, page webPage) error {
	h := &rq.Ctx.Response.Header
	h.SetContentType(contentHTML)
	h.Set("Content-Security-Policy", page.policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Frame-Options", "DENY")
	h.Set(fasthttp.HeaderCacheControl, "no-cache")
	h.Add(fasthttp.HeaderVary, fasthttp.HeaderAcceptEncoding)
	h.SetCanonical(web.HeaderETag, []byte(page.tag))
	asked := &rq.Ctx.Request.Header
	switch {
	case bytes.Contains(asked.Peek(fasthttp.HeaderIfNoneMatch), []byte(page.tag)):
		rq.Ctx.SetStatusCode(fasthttp.StatusNotModified)
	case asked.HasAcceptEncoding("gzip"):
		h.SetContentEncoding("gzip")
		rq.Ctx.Response.SetBodyRaw(page.compressed)
	default:
		rq.Ctx.Response.SetBodyRaw(page.body)
	}
	return nil
}

func (s *Server) handleOpenAPI(rq web.Request) error {
	rq.Ctx.SetContentType(web.ContentTypeYAML)
	body := openAPI
	if prefix := rq.PathPrefix(); prefix != "" {
		body = bytes.Replace(openAPI, []byte("\n  - url: /\n"), []byte("\n  - url: '"+prefix+"'\n"), 1)
	}
	rq.Ctx.Response.SetBodyRaw(body)
	return nil
}

// handleSchema returns the JSON Schema with which editors complete and check users' files.
func (s *Server) handleSchema(rq web.Request) error {
	rq.Ctx.SetContentType("application/schema+json")
	rq.Ctx.Response.SetBodyRaw(manifest.Schema)
	return nil
}
