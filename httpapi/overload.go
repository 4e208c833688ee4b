package httpapi

import (
	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/model"
)

// Under load some requests are refused, but never health probes: a probe that fails because of load
// gets the node restarted or taken out of service, and the load moves to the next node. So the
// server accepts a few connections beyond its limit, and answers only probes on them.

// refusedConn is the whole response to a connection for which there is no room.
const refusedConn = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: " + retryAfterSeconds + "\r\nContent-Length: 0\r\n\r\n"

var (
	headerForwardedFor = []byte("X-Forwarded-For")
	headerForwarded    = []byte("Forwarded")
)

// admit refuses a request if the node has no capacity for it. inFlight includes this request.
func (s *Server) admit(rq request, r *servedRoute, inFlight int64) error {
	if c := conns.Of(rq.ctx.Conn()); c != nil {
		if c.Exposed {
			s.metrics.exposed.Inc()
		}
		if c.Crowding != conns.Uncrowded {
			if err := s.admitCrowded(rq, r, c); err != nil {
				s.metrics.overloads.Inc()
				return err
			}
		}
	}
	if inFlight > int64(s.live.Load().MaxInFlight) && !r.has(healthCheck) {
		s.metrics.overloads.Inc()
		return model.Errorf(model.CodeUnavailable, "too many requests are being handled; try again")
	}
	return nil
}

// admitCrowded checks the first request of a connection that exceeds a limit.
func (s *Server) admitCrowded(rq request, r *servedRoute, c *conns.Conn) error {
	h := &rq.ctx.Request.Header
	if c.Crowding == conns.CrowdedByOne && (len(h.PeekBytes(headerForwardedFor)) > 0 || len(h.PeekBytes(headerForwarded)) > 0) {
		// The address belongs to a proxy, which forwards for many clients.
		c.Crowding = conns.Uncrowded
		return nil
	}
	rq.ctx.SetConnectionClose()
	switch {
	case r.has(healthCheck):
		return nil
	case c.Crowding == conns.CrowdedByOne:
		return model.Errorf(model.CodeThrottled, "this address has more than %d connections (server.max_conns_per_ip)", s.live.Load().MaxConnsPerIP)
	}
	return model.Errorf(model.CodeUnavailable, "there are more than %d connections (server.max_conns); try again", s.live.Load().MaxConns)
}
