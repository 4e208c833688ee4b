package httpapi

import (
	"bytes"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
)

// publicAddress is the parsed Config.PublicURL. Its fields are empty if that is not set.
type publicAddress struct {
	origin config.Origin
	// prefix is the path in front of our own paths, without a trailing slash.
	prefix string
}

func newPublicAddress(setting string) publicAddress {
	u, err := url.Parse(setting)
	if err != nil || setting == "" {
		return publicAddress{} // not set; a valid configuration has no other error here
	}
	o, _ := config.ParseOrigin(u.Scheme + "://" + u.Host)
	return publicAddress{origin: o, prefix: strings.TrimRight(u.EscapedPath(), "/")}
}

// cutPrefix strips the configured prefix from a request if the proxy left it in place. It also
// strips extra leading slashes that proxies and clients add: //readyz would be parsed as the root
// of a host named readyz.
func (s *Server) cutPrefix(ctx *fasthttp.RequestCtx) {
	sent := ctx.Request.Header.RequestURI()
	if path := s.ownPath(sent); len(path) != len(sent) {
		ctx.Request.SetRequestURI(string(path))
	}
}

// ownPath returns what cutPrefix makes of a request's target.
func (s *Server) ownPath(sent []byte) []byte {
	path := oneSlash(sent)
	if rest, found := bytes.CutPrefix(path, []byte(s.public.prefix)); found && s.public.prefix != "" {
		switch {
		case len(rest) == 0 || rest[0] == '?':
			path = append([]byte{'/'}, rest...)
		case rest[0] == '/':
			path = oneSlash(rest)
		}
	}
	return path
}

// oneSlash reduces the leading slashes of a path to one.
func oneSlash(path []byte) []byte {
	for len(path) > 1 && path[0] == '/' && path[1] == '/' {
		path = path[1:]
	}
	return path
}

var headerForwardedPrefix = []byte("X-Forwarded-Prefix")

// maxPrefixBytes limits the path prefix that a proxy adds.
const maxPrefixBytes = 256

// prefix returns the path prefix as the client sees it, without a trailing slash.
func (rq request) prefix() string {
	if rq.s.public.prefix != "" {
		return rq.s.public.prefix
	}
	first, _, _ := bytes.Cut(rq.ctx.Request.Header.PeekBytes(headerForwardedPrefix), []byte(","))
	first = bytes.TrimRight(bytes.TrimSpace(first), "/")
	// The prefix goes into links, so it must not point to another host or terminate the link.
	if !validToken(first, maxPrefixBytes) || first[0] != '/' || bytes.HasPrefix(first, []byte("//")) || bytes.ContainsAny(first, "<>\"'\\?#;") {
		return ""
	}
	return string(first)
}
