package kube

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

// These limit the size of one response from a site's Kubernetes. A site is not trusted, because it may have been
// stolen. The number of JSON values is limited too, because a value of two bytes can decode into hundreds of bytes.
// Both limits allow a list of about 400 Deployments.
const maxSiteBytes, maxSiteValues = 8 << 20, 100_000

var errTooLarge = errors.New("sends an answer that is too large for a site")

// siteTransport reaches the Kubernetes of a site through its agent.
type siteTransport struct {
	site tunnel.Site
	// ahead is how many nanoseconds the site's clock was ahead of ours in the last answer.
	ahead atomic.Int64
}

// siteAccess returns the REST configuration for a site's Kubernetes. It has no credentials, because the agent adds its
// own.
func siteAccess(site tunnel.Site) *rest.Config {
	return &rest.Config{Host: "http://agent" + tunnel.KubernetesPath, Transport: &siteTransport{site: site}}
}

func (t *siteTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.site.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if at, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		t.ahead.Store(int64(time.Until(at)))
	}
	isText := response.StatusCode == http.StatusOK && strings.HasSuffix(r.URL.Path, "/log") && r.Response == nil
	if !isText { // the readers of logs have their own limits
		response.Body = &boundedBody{ReadCloser: response.Body}
	}
	return response, nil
}

// CloseIdleConnections has nothing to close. Without it, client-go prints a warning for each site.
func (*siteTransport) CloseIdleConnections() {}

// CancelRequest has nothing to do, because the request's context ends it. Without it, client-go prints a warning at
// each timeout.
func (*siteTransport) CancelRequest(*http.Request) {}

type boundedBody struct {
	io.ReadCloser
	bytes, values int
}

func (b *boundedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.bytes, b.values = b.bytes+n, b.values+bytes.Count(p[:n], []byte(",")); b.bytes > maxSiteBytes || b.values > maxSiteValues {
		return 0, errTooLarge
	}
	return n, err
}

// site returns the tunnel to the namespace's agent, or nil if the cluster has no agent.
func (n *Namespace) site() *tunnel.Site {
	if t, is := n.config.Transport.(*siteTransport); is {
		return &t.site
	}
	return nil
}

// clockAhead returns how far the clock of a site was ahead of ours in its last answer.
func (n *Namespace) clockAhead() time.Duration {
	if t, is := n.config.Transport.(*siteTransport); is {
		return time.Duration(t.ahead.Load())
	}
	return 0
}
