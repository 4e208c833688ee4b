package httpapi

import (
	"bytes"
	"encoding/base64"
	"fmt"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
)

// The platform's command line has no option for a token, but sends the user and the password of its
// URL as Basic authorization. So a token may be that password. No response asks for Basic, because
// a browser would keep the password and send it by itself.

// errBasic is returned if a request has no credentials but a Basic password that does not count.
var errBasic = fmt.Errorf("%w, or a token as the Basic password of a request that no foreign web page sends", identity.ErrMalformed)

// splitAuthorization returns the token in the value of an Authorization header, and whether the
// scheme is Basic. The token is nil for other schemes, and for a password that is not meant as a
// token, such as the one that a proxy in front of the node asks for.
func splitAuthorization(value []byte) (token []byte, basic bool) {
	scheme, rest, _ := bytes.Cut(value, []byte(" "))
	rest = bytes.TrimSpace(rest)
	if bytes.EqualFold(scheme, []byte("Bearer")) {
		return rest, false
	}
	if !bytes.EqualFold(scheme, []byte("Basic")) {
		return nil, false
	}
	pair, err := base64.StdEncoding.AppendDecode(nil, rest)
	user, password, _ := bytes.Cut(pair, []byte(":"))
	if len(password) == 0 {
		password = user // https://TOKEN@host
	}
	if err != nil || !identity.Resembles(string(password)) {
		return nil, true
	}
	return password, true
}

// shownToken returns the token in the Authorization header, and whether that header decides who the
// caller is. If it does not, a cookie or a certificate may. A browser adds a Basic password to the
// requests of any page, so from a browser it counts only where a cookie would.
func (rq request) shownToken() (token []byte, decides bool) {
	h := &rq.ctx.Request.Header
	value := h.Peek(fasthttp.HeaderAuthorization)
	token, basic := splitAuthorization(value)
	if !basic {
		return token, len(value) > 0
	}
	browser := len(h.PeekBytes(headerOrigin)) > 0 || len(h.PeekBytes(headerFetchSite)) > 0
	return token, token != nil && (!browser || rq.isFromOwnPage())
}
