package fleet

import (
	"context"
	"encoding/json"
	"net"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// OpenTunnel takes over the connection of an agent, or that of another node over etcd. The route is public to
// the middleware, because a site's token is no access token. It is checked here, in every auth.mode.
func OpenTunnel(rq web.Request) error {
	header, hub := &rq.Ctx.Request.Header, rq.Node.Sites
	key, protocol := string(header.Peek(fasthttp.HeaderSecWebSocketKey)), string(header.Peek(fasthttp.HeaderSecWebSocketProtocol))
	switch {
	case hub == nil || key == "" || len(header.Peek(fasthttp.HeaderUpgrade)) == 0:
		return model.Errorf(model.CodeInvalid, "this route is a WebSocket for oprc-pm agent; a proxy in front of the nodes must pass WebSockets on")
	case protocol == tunnel.RelayProtocol:
		return takeOver(rq, func(conn net.Conn) { hub.AcceptRelay(conn, key) })
	case protocol != tunnel.AgentProtocol && protocol != tunnel.ReportProtocol:
		return model.Errorf(model.CodeInvalid, "this node speaks only the protocol %s: upgrade the control plane before the agents", tunnel.AgentProtocol)
	case rq.Node.Draining.Load():
		return model.Errorf(model.CodeUnavailable, "this node is shutting down")
	}
	var hello tunnel.Hello
	token, _ := rq.ShownToken()
	if _, err := identity.IDOf(string(token)); err != nil || json.Unmarshal(header.Peek(tunnel.HelloHeader), &hello) != nil {
		return model.Errorf(model.CodeUnauthenticated, "this needs the token of an agent, which oprc-pm clusters join issues")
	}
	rq.IsAbout(web.Printable([]byte(hello.Cluster)))
	if err := rq.Node.Started(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, rq.Node.Live.Load().RequestTimeout)
	defer cancel()
	if protocol == tunnel.ReportProtocol {
		if err := hub.Hear(ctx, hello, identity.HashOf(token).String()); err != nil {
			return err
		}
		return takeOver(rq, func(conn net.Conn) { _, _ = tunnel.Accept(conn, protocol, key) }) // the caller tries again
	}
	admitted, err := hub.Admit(ctx, hello, identity.HashOf(token).String())
	if err != nil {
		return err
	}
	return takeOver(rq, func(conn net.Conn) { hub.Hold(admitted, conn, key) })
}

// takeOver lets serve answer the request. The connection then no longer counts toward the server's limits.
func takeOver(rq web.Request, serve func(net.Conn)) error {
	conn := rq.Ctx.Conn() // fasthttp's wrapper has buffered nothing: the client awaits the answer
	if c := conns.Of(conn); c != nil {
		c.Crowding = conns.Uncrowded
	}
	rq.Ctx.SetStatusCode(fasthttp.StatusSwitchingProtocols)
	rq.Ctx.HijackSetNoResponse(true)
	rq.Ctx.Hijack(func(net.Conn) {
		// fasthttp holds the request and its buffers until this function returns. The hub ends the connection when it stops.
		go func() {
			defer conn.Close()
			serve(conn)
		}()
	})
	return nil
}
