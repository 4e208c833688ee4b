package config

import (
	"fmt"
	"iter"
	"net/netip"
	"strings"
)

// Keywords that server.cors_allow_origin accepts in addition to origins.
const (
	// AnyOrigin lets web pages of any origin read and write.
	AnyOrigin = "*"
	// AnyOriginReadOnly lets web pages of any origin read.
	AnyOriginReadOnly = "reads"
)

// opaqueOrigin is sent by pages that have no origin: files, sandboxed frames.
const opaqueOrigin = "null"

// Origin is where a web page came from.
type Origin struct {
	// Text is the origin as a browser sends it in the Origin header.
	Text string
	// Host and Port are empty for pages that have no origin. If Text has no port, Port is the
	// scheme's default.
	Host, Port string
}

// DefaultPorts are the ports that a URL can omit.
var DefaultPorts = map[string]string{"http": "80", "https": "443"}

// ParseOrigin reads SCHEME://HOST[:PORT], or null.
func ParseOrigin(text string) (Origin, bool) {
	text = strings.ToLower(text)
	if text == opaqueOrigin {
		return Origin{Text: text}, true
	}
	scheme, rest, found := strings.Cut(text, "://")
	if !found || scheme == "" || strings.ContainsAny(rest, `/?#@*\"<>`) || checkASCII(text) != nil {
		return Origin{}, false
	}
	host, port := SplitHost(rest)
	if usual := DefaultPorts[scheme]; port == "" || port == usual {
		port, text = usual, scheme+"://"+host // browsers omit the default port
	}
	return Origin{Text: text, Host: host, Port: port}, host != ""
}

// SplitHost cuts the port off HOST[:PORT]; an IPv6 address keeps its brackets.
func SplitHost(text string) (host, port string) {
	if i := strings.LastIndexByte(text, ':'); i > strings.LastIndexByte(text, ']') {
		return text[:i], text[i+1:]
	}
	return text, ""
}

// IsLocal reports whether the page is served from the browser's own machine, such as a user interface
// under development or one behind a forwarded port.
func (o Origin) IsLocal() bool {
	if name := strings.TrimSuffix(o.Host, "."); name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	addr, err := netip.ParseAddr(strings.Trim(o.Host, "[]"))
	return err == nil && (addr.Unmap().IsLoopback() || addr.IsUnspecified())
}

// IsIPAddress reports whether the origin's host is an IP address rather than a name.
func (o Origin) IsIPAddress() bool {
	_, err := netip.ParseAddr(strings.Trim(o.Host, "[]"))
	return err == nil
}

// SplitOrigins yields the items of server.cors_allow_origin.
func SplitOrigins(setting string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for word := range strings.FieldsFuncSeq(setting, func(r rune) bool { return r == ',' || r == ' ' }) {
			if !yield(strings.TrimSuffix(word, "/")) {
				return
			}
		}
	}
}

// checkOrigins accepts a list of origins and the keywords AnyOrigin and AnyOriginReadOnly, or the empty string.
func checkOrigins(setting string) error {
	for word := range SplitOrigins(setting) {
		if _, ok := ParseOrigin(word); !ok && word != AnyOrigin && word != AnyOriginReadOnly {
			return fmt.Errorf("%q must be %s, %s or an origin such as https://ui.example.com", word, AnyOrigin, AnyOriginReadOnly)
		}
	}
	return nil
}
