package web

import (
	"bytes"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
)

// PublicAddress is the parsed Config.PublicURL. Its fields are empty if that is not set.
type PublicAddress struct {
	Origin config.Origin
	// prefix is the path of the public URL, without a trailing slash. Clients put it in front of every path of this
	// server.
	prefix string
}

func newPublicAddress(setting string) PublicAddress {
	u, err := url.Parse(setting)
	if err != nil || setting == "" {
		return PublicAddress{} // not set; a valid configuration has no other error here
	}
	o, _ := config.ParseOrigin(u.Scheme + "://" + u.Host)
	return PublicAddress{Origin: o, prefix: strings.TrimRight(u.EscapedPath(), "/")}
}

// StripPathPrefix removes the public URL's path prefix from a request, in case the proxy in front of the node has not
// removed it. It also strips extra leading slashes that proxies and clients add: //readyz would be parsed as the root
// of a host named readyz.
func (n *Node) StripPathPrefix(ctx *fasthttp.RequestCtx) {
	sent := ctx.Request.Header.RequestURI()
	if path := n.PathWithoutPrefix(sent); len(path) != len(sent) {
		ctx.Request.SetRequestURI(string(path))
	}
}

// PathWithoutPrefix returns a request target without the configured path prefix and without extra leading slashes, see
// StripPathPrefix.
func (n *Node) PathWithoutPrefix(sent []byte) []byte {
	path := oneSlash(sent)
	if rest, found := bytes.CutPrefix(path, []byte(n.PublicAddress.prefix)); found && n.PublicAddress.prefix != "" {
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

// PathPrefix returns the path prefix under which the client reaches this server, without a trailing slash. It comes
// from the public URL, or else from X-Forwarded-Prefix.
func (rq Request) PathPrefix() string {
	if rq.Node.PublicAddress.prefix != "" {
		return rq.Node.PublicAddress.prefix
	}
	first, _, _ := bytes.Cut(rq.Ctx.Request.Header.PeekBytes(headerForwardedPrefix), []byte(","))
	first = bytes.TrimRight(bytes.TrimSpace(first), "/")
	// The prefix goes into links, so it must not point to another host or terminate the link.
	if !IsVisibleASCII(first, maxPrefixBytes) || first[0] != '/' || bytes.HasPrefix(first, []byte("//")) || bytes.ContainsAny(first, "<>\"'\\?#;") {
		return ""
	}
	return string(first)
}

// WasSentTo reports whether the browser sent the request to the origin o. The name that the browser used is in Host, or
// in X-Forwarded-Host if a proxy changed Host. A web page can forge neither header, because our responses to CORS
// preflight requests allow no forwarding headers.
//
// If a public address is configured, only that address and numeric addresses count. Any other name could have been
// pointed here by an attacker (DNS rebinding).
func (rq Request) WasSentTo(o config.Origin) bool {
	public := rq.Node.PublicAddress.Origin
	switch {
	case o.Host == "":
		return false
	case public.Text != "" && o.Host == public.Host && o.Port == public.Port:
		return true
	case public.Text != "" && !o.IsIPAddress():
		return false
	}
	h := &rq.Ctx.Request.Header
	forwardedPort := string(h.PeekBytes(headerForwardedPort))
	is := func(address string) bool {
		host, port := config.SplitHost(strings.ToLower(strings.TrimSpace(address)))
		return host == o.Host && (port == o.Port || port == "" && (o.Port == config.DefaultPorts["http"] || o.Port == config.DefaultPorts["https"] || o.Port == forwardedPort))
	}
	if is(string(h.Host())) {
		return true
	}
	for address := range strings.SplitSeq(string(h.PeekBytes(headerForwardedHost)), ",") {
		if is(address) {
			return true
		}
	}
	return false
}

// ConsoleBasePath returns the console's path relative to the API, without a trailing slash.
func (n *Node) ConsoleBasePath() string {
	if n.StaticDir == "" {
		return ""
	}
	return strings.TrimSuffix(ConsolePath, "/")
}
