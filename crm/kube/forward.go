package kube

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"k8s.io/client-go/rest"
)

const (
	// dialTimeout limits the opening of a port-forward, which takes up to six round trips. It is shorter than
	// the default timeout of a call to a cluster, so that the caller learns what failed.
	dialTimeout = 8 * time.Second
	// forwardPings is the time between pings, which keep proxies from closing an idle connection.
	forwardPings = 10 * time.Second
)

// forwards is the port-forward subresource, as RBAC rules name it.
var forwards = resource{Version: "v1", Resource: "pods/portforward"}

// dialPod connects to a port of a pod through the API server. It opens no local listener: the
// connection is the stream itself.
func (n *Namespace) dialPod(ctx context.Context, pod string, port int64) (*podConn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	host, _, err := rest.DefaultServerUrlFor(n.config)
	if err != nil {
		return nil, fmt.Errorf("use the address of Kubernetes: %w", err)
	}
	url := host.JoinPath("api", "v1", "namespaces", n.name, "pods", pod, "portforward").String()
	// The kubeconfig's exec plugin ignores the context, so untilDone enforces the timeout.
	stream, err := untilDone(ctx, func() (*podConn, error) { return n.forward(ctx, url, port) }, func(late *podConn) { _ = late.Close() })
	return stream, n.failed("create", forwards, err)
}

func (n *Namespace) forward(ctx context.Context, url string, port int64) (*podConn, error) {
	upgrade := n.upgrade
	site, isSite := n.config.Transport.(*siteTransport)
	if isSite {
		upgrade = func(ctx context.Context, url string) (io.ReadWriteCloser, error) {
			return n.upgradeAtSite(ctx, site.site, url)
		}
	}
	conn, err := upgrade(ctx, url)
	if err != nil {
		return nil, err
	}
	c := newPodConn(conn)
	keep := context.AfterFunc(ctx, func() { _ = c.Close() })
	if err := c.open(port); !keep() || err != nil {
		_ = c.Close()
		return nil, cmp.Or(ctx.Err(), err)
	}
	if !isSite { // a tunnel has pings of its own
		c.keepAlive(forwardPings, 1)
	}
	return c, nil
}
