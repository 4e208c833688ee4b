package httpapi

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Under load some requests are refused, but never health probes: a probe that fails because of load
// gets the node restarted or taken out of service, and the load moves to the next node. So the
// server accepts a few connections beyond its limit, and answers only probes on them.

const (
	// spareConns is the number of connections accepted beyond MaxConns.
	spareConns = 64
	// sparePatience is how long a connection beyond the limit has to send its request.
	sparePatience = 5 * time.Second
)

var (
	headerForwardedFor = []byte("X-Forwarded-For")
	headerForwarded    = []byte("Forwarded")
)

// admit refuses a request if the node has no capacity for it. inFlight includes this request.
func (s *Server) admit(rq request, r *servedRoute, inFlight int64) error {
	if c := lazyOf(rq.ctx.Conn()); c != nil {
		if c.exposed {
			s.metrics.exposed.Inc()
		}
		if c.crowding != uncrowded {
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
func (s *Server) admitCrowded(rq request, r *servedRoute, c *lazyConn) error {
	h := &rq.ctx.Request.Header
	if c.crowding == crowdedByOne && (len(h.PeekBytes(headerForwardedFor)) > 0 || len(h.PeekBytes(headerForwarded)) > 0) {
		// The address belongs to a proxy, which forwards for many clients.
		c.crowding = uncrowded
		return nil
	}
	rq.ctx.SetConnectionClose()
	switch {
	case r.has(healthCheck):
		return nil
	case c.crowding == crowdedByOne:
		return model.Errorf(model.CodeThrottled, "this address has more than %d connections (server.max_conns_per_ip)", s.live.Load().MaxConnsPerIP)
	}
	return model.Errorf(model.CodeUnavailable, "there are more than %d connections (server.max_conns); try again", s.live.Load().MaxConns)
}
