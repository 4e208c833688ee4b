package web

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"
)

// This file has what the middleware must know of the route to a site's Kubernetes.

// CutKubernetesPath returns the part of a path that goes to a site, and whether the path belongs to that route.
func CutKubernetesPath(path []byte) (rest []byte, found bool) {
	if rest, found = bytes.CutPrefix(path, []byte("/api/v1/clusters/")); !found {
		return nil, false
	}
	_, rest, _ = bytes.Cut(rest, []byte("/"))
	return bytes.CutPrefix(rest, []byte("kubernetes/"))
}

// KubernetesPath returns the path at the site, as it was sent.
func (rq Request) KubernetesPath() string {
	rest, _ := CutKubernetesPath(rq.Ctx.URI().PathOriginal())
	return "/" + string(rest)
}

// writeKubernetesStatus writes an error as kubectl and Helm expect it.
func writeKubernetesStatus(ctx *fasthttp.RequestCtx, code int, message string) {
	if code != fasthttp.StatusTooManyRequests { // they would try ten times before they tell of an offline site
		ctx.Response.Header.Del(fasthttp.HeaderRetryAfter)
	}
	// They ignore the body while they discover the API, but they always print warnings.
	ctx.Response.Header.Set(HeaderWarning, "299 - "+strconv.QuoteToASCII(message))
	body, _ := json.Marshal(map[string]any{ // these values always encode
		"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code, "message": message,
		"reason": strings.ReplaceAll(http.StatusText(code), " ", ""),
	})
	ctx.SetBody(body)
}
