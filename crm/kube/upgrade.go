package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/gorilla/websocket"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	constants "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/rest"
	streaming "k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

// A port-forward begins as an HTTP request whose connection is then upgraded to SPDY. We do the upgrade ourselves,
// because client-go ignores the dialer of a rest.Config, and reduces a refusal to text.

const forwardProtocol = "portforward.k8s.io"

// upgrade opens a port-forward through a WebSocket, as current API servers prefer. If the server or a proxy in front of
// it does not support WebSockets, it falls back to a plain SPDY upgrade.
func (n *Namespace) upgrade(ctx context.Context, url string) (io.ReadWriteCloser, error) {
	secured, err := rest.TLSConfigFor(n.config)
	if err != nil {
		return nil, fmt.Errorf("use the credentials for Kubernetes: %w", err)
	}
	plain := &http.Transport{DialContext: n.config.Dial, Proxy: proxyOf(n.config), TLSClientConfig: secured}
	defer plain.CloseIdleConnections()
	conn, err := n.openWebSocket(ctx, url, plain)
	if errors.As(err, new(*apierrors.StatusError)) && !apierrors.IsForbidden(err) || streaming.IsHTTPSProxyError(err) {
		return n.openSPDY(ctx, url, plain)
	}
	return conn, err
}

// upgradeAtSite opens a port-forward through a site's agent. The agent runs beside the API server, so a plain SPDY
// upgrade works, and no WebSocket is needed.
func (n *Namespace) upgradeAtSite(ctx context.Context, site tunnel.Site, url string) (io.ReadWriteCloser, error) {
	through := &http.Transport{MaxResponseHeaderBytes: 16 << 10, DisableCompression: true}
	through.DialContext = func(_ context.Context, network, addr string) (net.Conn, error) {
		return site.DialUpgrade(ctx, network, addr) // the transport's own context has no deadline
	}
	defer through.CloseIdleConnections()
	return n.openSPDY(ctx, url, through)
}

func (n *Namespace) openWebSocket(ctx context.Context, url string, like *http.Transport) (io.ReadWriteCloser, error) {
	const protocol = constants.WebsocketsSPDYTunnelingPrefix + forwardProtocol
	dialer := websocket.Dialer{
		NetDialContext: like.DialContext, Proxy: like.Proxy, TLSClientConfig: like.TLSClientConfig,
		Subprotocols: []string{protocol}, WriteBufferSize: spdyHeaderBytes + spdyChunk,
	}
	var conn *websocket.Conn
	_, err := n.askToSwitch(ctx, http.MethodGet, url, http.Header{}, roundTripper(func(r *http.Request) (response *http.Response, err error) {
		conn, response, err = dialer.DialContext(ctx, "ws"+strings.TrimPrefix(url, "http"), r.Header)
		if errors.Is(err, websocket.ErrBadHandshake) && response.StatusCode != http.StatusSwitchingProtocols {
			return response, nil
		}
		return response, err
	}))
	if err != nil {
		return nil, err
	}
	if conn.Subprotocol() != protocol {
		_ = conn.Close()
		return nil, apierrors.NewBadRequest("the WebSocket has another protocol")
	}
	return &tunnel.Socket{Conn: conn}, nil
}

func (n *Namespace) openSPDY(ctx context.Context, url string, through *http.Transport) (io.ReadWriteCloser, error) {
	header := http.Header{"Connection": {"Upgrade"}, "Upgrade": {spdy.HeaderSpdy31}, streaming.HeaderProtocolVersion: {forwardProtocol}}
	body, err := n.askToSwitch(ctx, http.MethodPost, url, header, through)
	if err != nil {
		return nil, err
	}
	stream, switched := body.(io.ReadWriteCloser)
	if !switched {
		return nil, errors.Join(errors.New("the answer names no protocol"), body.Close())
	}
	return stream, nil
}

// askToSwitch sends an upgrade request with the credentials, and returns the body of a 101 Switching Protocols
// response. Any other response becomes an error with the server's message.
func (n *Namespace) askToSwitch(ctx context.Context, method, url string, header http.Header, through http.RoundTripper) (io.ReadCloser, error) {
	transport, err := rest.HTTPWrappersForConfig(n.config, through)
	if err != nil {
		return nil, fmt.Errorf("use the credentials for Kubernetes: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, method, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header = header
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusSwitchingProtocols {
		return response.Body, nil
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // the status says enough without it
	var status metav1.Status
	if json.Unmarshal(body, &status) != nil || status.Kind != "Status" {
		status = metav1.Status{Code: int32(response.StatusCode), Message: string(body)}
	}
	return nil, &apierrors.StatusError{ErrStatus: status}
}
