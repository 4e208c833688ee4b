package tunnel

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/oprc/oprc-pm/model"
)

// handshakeTimeout limits the WebSocket handshake between an agent and a node. It is long enough for what the node may
// do before it answers: wait for a leader, and ping another agent that is already connected for the same site.
const handshakeTimeout = 20 * time.Second

// Dial opens a WebSocket to the API at the URL server, with the dialer, proxy and TLS settings of the transport like.
// If a node refuses the request, the error is a *model.Error.
func Dial(ctx context.Context, like *http.Transport, server, protocol string, header http.Header) (*Socket, error) {
	// Once connected, the WebSocket library heeds only a context's deadline, and not its cancellation. So close the
	// connection if ctx ends during the handshake.
	keep := func() bool { return false }
	defer func() { keep() }()
	dialer := websocket.Dialer{Proxy: like.Proxy, TLSClientConfig: like.TLSClientConfig, Subprotocols: []string{protocol}, HandshakeTimeout: handshakeTimeout}
	dialer.NetDialContext = func(dialing context.Context, network, addr string) (net.Conn, error) {
		conn, err := like.DialContext(dialing, network, addr)
		if err == nil {
			keep = context.AfterFunc(ctx, func() { _ = conn.Close() })
		}
		return conn, err
	}
	conn, response, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(strings.TrimRight(server, "/"), "http")+Path, header)
	if response == nil {
		return nil, err
	}
	defer response.Body.Close()
	if err == nil {
		return &Socket{Conn: conn}, nil
	}
	var refusal struct {
		Error string     `json:"error"`
		Code  model.Code `json:"code"`
	}
	if json.NewDecoder(io.LimitReader(response.Body, maxAnswerBytes)).Decode(&refusal) != nil || refusal.Code == "" {
		return nil, fmt.Errorf("the answer has status %d, and does not come from a node", response.StatusCode)
	}
	return nil, model.Errorf(refusal.Code, "%s", refusal.Error)
}

// Accept answers a request for a WebSocket that another HTTP server has read from conn. key is the request's
// Sec-WebSocket-Key.
func Accept(conn net.Conn, protocol, key string) (net.Conn, error) {
	request := &http.Request{Method: http.MethodGet, Header: http.Header{
		"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {key},
	}}
	upgrader := websocket.Upgrader{HandshakeTimeout: handshakeTimeout, Error: func(http.ResponseWriter, *http.Request, int, error) {}}
	socket, err := upgrader.Upgrade(hijacked{conn: conn}, request, http.Header{"Sec-Websocket-Protocol": {protocol}})
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	// The library's default ping handler allows only a second to write the pong, which would break a connection whose
	// link to the site is saturated.
	socket.SetPingHandler(func(data string) error {
		return socket.WriteControl(websocket.PongMessage, []byte(data), time.Now().Add(pingAfter+pingTimeout))
	})
	return &Socket{Conn: socket}, nil
}

// hijacked is an http.ResponseWriter that only hands a connection to the WebSocket library. The library calls no method
// but Hijack as long as Upgrader.Error is set.
type hijacked struct {
	http.ResponseWriter
	conn net.Conn
}

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(bufio.NewReader(h.conn), bufio.NewWriter(h.conn)), nil
}
