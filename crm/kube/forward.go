package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	constants "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/client-go/transport/websocket"
	streaming "k8s.io/streaming/pkg/httpstream"
	spdystream "k8s.io/streaming/pkg/httpstream/spdy"
)

const (
	forwardProtocol = "portforward.k8s.io"
	// forwardPings is the time between pings, which keep proxies from closing an idle connection.
	forwardPings = 10 * time.Second
	// dialTimeout limits the opening of a port-forward, which takes up to six round trips. It is shorter than
	// the default timeout of a call to a cluster, so that the caller learns what failed.
	dialTimeout = 8 * time.Second
	// goodbyeTimeout is how long closing a port-forward waits for the API server.
	goodbyeTimeout = time.Second
)

// forwards is the resource of port-forwards, as roles name it.
var forwards = resource{Version: "v1", Resource: "pods/portforward"}

// forwardNoise matches the ids and paths that come before the cause in a kubelet's words.
var forwardNoise = regexp.MustCompile(`error forwarding port \d+ to pod \S+ uid \S*: |failed to execute portforward in network namespace \S+ `)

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
	// The library ignores the context while it waits for the upgrade to SPDY, and for each stream.
	stream, err := untilDone(ctx, func() (*podConn, error) {
		conn, err := n.upgradeToWebSocket(ctx, url)
		if (streaming.IsUpgradeFailure(err) || streaming.IsHTTPSProxyError(err)) && !apierrors.IsForbidden(upgradeRefusal(err)) {
			conn, err = n.upgradeToSPDY(ctx, url)
		}
		if err != nil {
			return nil, upgradeRefusal(err)
		}
		stream, err := openPort(conn, port)
		if err != nil {
			_ = conn.Close()
		}
		return stream, err
	}, func(late *podConn) { _ = late.Close() })
	return stream, n.failed("create", forwards, err)
}

// upgradeToWebSocket opens a port-forward the way that current API servers do. The library's own
// dialer does the same but ignores the context, so a hanging server would block it forever.
func (n *Namespace) upgradeToWebSocket(ctx context.Context, url string) (streaming.Connection, error) {
	transport, holder, err := websocket.RoundTripperFor(n.config)
	if err != nil {
		return nil, fmt.Errorf("use the credentials for Kubernetes: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	conn, err := websocket.Negotiate(transport, holder, request, constants.WebsocketsSPDYTunnelingPrefix+forwardProtocol)
	if err != nil {
		return nil, err
	}
	return spdystream.NewClientConnectionWithPings(&tunnel{Conn: conn}, forwardPings)
}

// upgradeToSPDY is the fallback for servers, or proxies in front of them, that do not support
// WebSockets.
func (n *Namespace) upgradeToSPDY(ctx context.Context, url string) (streaming.Connection, error) {
	transport, upgrader, err := spdy.RoundTripperFor(n.config)
	if err != nil {
		return nil, fmt.Errorf("use the credentials for Kubernetes: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	var refusal error
	conn, _, err := spdy.NegotiateStreaming(upgrader, &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		response, err := transport.RoundTrip(r)
		if err == nil && response.StatusCode >= http.StatusBadRequest {
			refusal = refusalOf(response)
			return nil, refusal
		}
		return response, err
	})}, request, forwardProtocol)
	return conn, cmp.Or(refusal, err)
}

// refusalOf returns a response as an error, with the server's words. The library would reduce
// them to text.
func refusalOf(response *http.Response) error {
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // the status says enough without it
	var status metav1.Status
	if json.Unmarshal(body, &status) != nil || status.Kind != "Status" {
		status = metav1.Status{Code: int32(response.StatusCode), Message: string(body)}
	}
	return &apierrors.StatusError{ErrStatus: status}
}

// upgradeRefusal returns the API server's response if it refused to upgrade a connection, and
// otherwise err.
func upgradeRefusal(err error) error {
	var failed *streaming.UpgradeFailureError
	if errors.As(err, &failed) && failed.Cause != nil {
		return failed.Cause
	}
	return err
}

// openPort opens the pair of streams that make up a connection to one port.
func openPort(conn streaming.Connection, port int64) (*podConn, error) {
	headers := http.Header{}
	headers.Set("port", strconv.FormatInt(port, 10))
	headers.Set("requestID", "0")
	headers.Set("streamType", "error")
	failures, err := conn.CreateStream(headers)
	if err != nil {
		return nil, err
	}
	_ = failures.Close() // nothing is written to it
	headers.Set("streamType", "data")
	data, err := conn.CreateStream(headers)
	if err != nil {
		return nil, err
	}
	c := &podConn{Stream: data, all: conn, told: make(chan struct{})}
	go func() {
		// Any text on this stream means that the port is unreachable.
		text, _ := io.ReadAll(io.LimitReader(failures, 1<<10))
		if len(text) > 0 {
			c.failure.Store(&Error{Kind: ErrTemporary, Reason: "the port-forward fails: " + shorten(forwardNoise.ReplaceAllString(oneLine(string(text)), ""))})
			defer conn.Close()
		}
		close(c.told)
	}()
	return c, nil
}

// podConn adapts a stream to net.Conn. It leaves deadlines to the caller; gRPC does not need them.
type podConn struct {
	streaming.Stream
	all     streaming.Connection
	closing sync.Once
	// failure has the kubelet's words if it can't reach the port. told is closed when no more can come.
	failure atomic.Pointer[Error]
	told    chan struct{}
}

// Read implements net.Conn. The kubelet may end the data before it says why, so the end waits for that.
func (c *podConn) Read(p []byte) (int, error) {
	n, err := c.Stream.Read(p)
	if err != nil {
		waiting := time.NewTimer(goodbyeTimeout)
		defer waiting.Stop()
		select {
		case <-c.told:
		case <-waiting.C:
		}
	}
	return n, err
}

// Close also closes the connection to the API server. The library first writes a goodbye, without a
// deadline. If the server has stopped reading, that write goes on alone until TCP gives up.
func (c *podConn) Close() error {
	c.closing.Do(func() {
		closed, done := context.WithTimeout(context.Background(), goodbyeTimeout)
		go func() {
			defer done()
			_ = c.all.Close()
		}()
		<-closed.Done()
	})
	return nil
}

type podAddr struct{}

func (podAddr) Network() string { return "portforward" }
func (podAddr) String() string  { return "pod" }

func (c *podConn) LocalAddr() net.Addr              { return podAddr{} }
func (c *podConn) RemoteAddr() net.Addr             { return podAddr{} }
func (c *podConn) SetDeadline(time.Time) error      { return nil }
func (c *podConn) SetReadDeadline(time.Time) error  { return nil }
func (c *podConn) SetWriteDeadline(time.Time) error { return nil }
