package kube

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	streaming "k8s.io/streaming/pkg/httpstream"
)

const (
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
	// Neither an exec plugin nor the opening of a stream ends with the context.
	stream, err := untilDone(ctx, func() (*podConn, error) {
		conn, err := n.upgrade(ctx, url)
		if err != nil {
			return nil, err
		}
		stream, err := openPort(conn, port)
		if err != nil {
			_ = conn.Close()
		}
		return stream, err
	}, func(late *podConn) { _ = late.Close() })
	return stream, n.failed("create", forwards, err)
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
	c := &podConn{streamConn: streamConn{data}, all: conn, told: make(chan struct{})}
	go func() {
		// Any text on this stream means that the port is unreachable.
		text, _ := io.ReadAll(io.LimitReader(failures, 1<<10))
		if len(text) > 0 {
			c.failure.Store(&Error{Kind: ErrTemporary, Message: "the port-forward fails: " + shorten(forwardNoise.ReplaceAllString(oneLine(string(text)), ""))})
			defer conn.Close()
		}
		close(c.told)
	}()
	return c, nil
}

// podConn is a connection to a port of a pod.
type podConn struct {
	streamConn
	all     streaming.Connection
	closing sync.Once
	// failure has the kubelet's words if it can't reach the port. told is closed when no more can come.
	failure atomic.Pointer[Error]
	told    chan struct{}
}

// Read implements net.Conn. The kubelet may end the data before it says why, so the end waits for that.
func (c *podConn) Read(p []byte) (int, error) {
	n, err := c.streamConn.Read(p)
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
