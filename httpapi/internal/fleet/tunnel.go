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

// OpenTunnel upgrades the connection of an agent to a WebSocket tunnel. With etcd storage, other nodes also connect
// here to relay their calls. The middleware treats the route as public, because a site's token is not an access token.
// OpenTunnel checks that token itself, in every auth.mode.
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
	token, _ := rq.PresentedToken()
	if _, err := identity.IDOf(string(token)); err != nil || json.Unmarshal(header.Peek(tunnel.HelloHeader), &hello) != nil {
		return model.Errorf(model.CodeUnauthenticated, "this needs the token of an agent, which oprc-pm clusters join issues")
	}
	rq.SetAuditName(web.Printable([]byte(hello.Cluster)))
	if err := rq.Node.CheckStarted(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, rq.Node.LiveConfig.Load().RequestTimeout)
	defer cancel()
	if protocol == tunnel.ReportProtocol {
		if err := hub.HandleReport(ctx, hello, identity.HashOf(token).String()); err != nil {
			return err
		}
		return takeOver(rq, func(conn net.Conn) { _, _ = tunnel.Accept(conn, protocol, key) }) // the caller tries again
	}
	admitted, err := hub.Admit(ctx, hello, identity.HashOf(token).String())
	if err != nil {
		return err
	}
	return takeOver(rq, func(conn net.Conn) { hub.ServeTunnel(admitted, conn, key) })
}

// takeOver hijacks the connection and passes it to serve, which must write the response. The connection then no longer
// counts toward the server's limits.
func takeOver(rq web.Request, serve func(net.Conn)) error {
	conn := rq.Ctx.Conn() // fasthttp's wrapper has buffered nothing: the client awaits the answer
	if c := conns.Of(conn); c != nil {
		c.ExceededLimit = conns.WithinLimits
	}
	rq.Ctx.SetStatusCode(fasthttp.StatusSwitchingProtocols)
	rq.Ctx.HijackSetNoResponse(true)
	rq.Ctx.Hijack(func(net.Conn) {
		// Serve in a new goroutine, because fasthttp holds the request and its buffers until this function returns. The
		// goroutine ends at shutdown, when rq.Node.Sites, which manages the tunnels, closes the connection.
		go func() {
			defer conn.Close()
			serve(conn)
		}()
	})
	return nil
}
