package web

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"
)

// This file holds the helpers that the middleware needs for the route that proxies requests to a site's Kubernetes API.

// CutKubernetesPath reports whether a path belongs to the route that proxies a site's Kubernetes API, and returns the
// part of the path that is forwarded to the site.
func CutKubernetesPath(path []byte) (rest []byte, found bool) {
	if rest, found = bytes.CutPrefix(path, []byte("/api/v1/clusters/")); !found {
		return nil, false
	}
	_, rest, _ = bytes.Cut(rest, []byte("/"))
	return bytes.CutPrefix(rest, []byte("kubernetes/"))
}

// KubernetesPath returns the path to request from the site's Kubernetes API, exactly as the client sent it.
func (rq Request) KubernetesPath() string {
	rest, _ := CutKubernetesPath(rq.Ctx.URI().PathOriginal())
	return "/" + string(rest)
}

// writeKubernetesStatus writes an error as kubectl and Helm expect it.
func writeKubernetesStatus(ctx *fasthttp.RequestCtx, code int, message string) {
	if code != fasthttp.StatusTooManyRequests { // they would try ten times before they tell of an offline site
		ctx.Response.Header.Del(fasthttp.HeaderRetryAfter)
	}
	// Repeat the message in a Warning header. kubectl and Helm ignore the body of an error during API discovery, but
	// they always print Warning headers.
	ctx.Response.Header.Set(HeaderWarning, "299 - "+strconv.QuoteToASCII(message))
	body, _ := json.Marshal(map[string]any{ // these values always encode
		"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code, "message": message,
		"reason": strings.ReplaceAll(http.StatusText(code), " ", ""),
	})
	ctx.SetBody(body)
}
