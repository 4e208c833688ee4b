package httpapi

import (
	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// Under load some requests are refused, but never health probes: a probe that fails because of load
// gets the node restarted or taken out of service, and the load moves to the next node. So the
// server accepts a few connections beyond its limit, and answers only probes on them.

// refusedConn is the raw HTTP response for a connection that exceeds the connection limit.
const refusedConn = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: " + web.RetryAfterSeconds + "\r\nContent-Length: 0\r\n\r\n"

// admit refuses a request if the node has no capacity for it. inFlight includes this request.
func (s *Server) admit(rq web.Request, r *web.ServedRoute, inFlight int64) error {
	if c := conns.Of(rq.Ctx.Conn()); c != nil {
		if c.Exposed {
			s.node.Counters.PlainHTTPRequests.Inc()
		}
		if c.ExceededLimit != conns.WithinLimits {
			if err := s.admitCrowded(rq, r, c); err != nil {
				s.node.Counters.Overloads.Inc()
				return err
			}
		}
	}
	if inFlight > int64(s.node.LiveConfig.Load().MaxInFlight) && !r.Has(web.HealthCheck) {
		s.node.Counters.Overloads.Inc()
		return model.Errorf(model.CodeUnavailable, "too many requests are being handled; try again")
	}
	return nil
}

// admitCrowded checks the first request of a connection that exceeds a limit.
func (s *Server) admitCrowded(rq web.Request, r *web.ServedRoute, c *conns.Conn) error {
	h := &rq.Ctx.Request.Header
	if c.ExceededLimit == conns.OverAddressLimit && (len(h.PeekBytes(web.HeaderForwardedFor)) > 0 || len(h.PeekBytes(web.HeaderForwarded)) > 0) {
		// The address belongs to a proxy, which forwards for many clients.
		c.ExceededLimit = conns.WithinLimits
		return nil
	}
	rq.Ctx.SetConnectionClose()
	switch {
	case r.Has(web.HealthCheck):
		return nil
	case c.ExceededLimit == conns.OverAddressLimit:
		return model.Errorf(model.CodeThrottled, "this address has more than %d connections (server.max_conns_per_ip)", s.node.LiveConfig.Load().MaxConnsPerIP)
	}
	return model.Errorf(model.CodeUnavailable, "there are more than %d connections (server.max_conns); try again", s.node.LiveConfig.Load().MaxConns)
}
