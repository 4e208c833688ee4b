package auth

import (
	"cmp"
	"log/slog"
	"net"
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// maxObserved limits how many distinct refusals are tracked.
const maxObserved = 4096

// observedRefusals is used while auth.mode is observe, which lets requests pass that auth.mode enforce would refuse. It
// logs such a request once per combination of caller, route and reason. The metrics count all of them.
type observedRefusals struct {
	// mu guards logged.
	mu     sync.Mutex
	logged map[observation]bool
}

type observation struct{ who, route, why string }

func (o *observedRefusals) logOnce(logger *slog.Logger, rq web.Request, r *web.ServedRoute, refused *refusal) {
	from := rq.Ctx.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	who := web.IdentityOf(rq.Ctx).Principal
	seen := observation{cmp.Or(who, from), r.Name, refused.why}
	o.mu.Lock()
	told := o.logged[seen] || len(o.logged) >= maxObserved
	if !told {
		if o.logged == nil {
			o.logged = map[observation]bool{}
		}
		o.logged[seen] = true
	}
	o.mu.Unlock()
	if told {
		return
	}
	logger.Warn("auth.mode enforce would refuse such requests", "why", refused.why, "route", r.Name, "principal", who, "from", from, "err", refused.err)
}
