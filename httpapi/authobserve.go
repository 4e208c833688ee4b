package httpapi

import (
	"log/slog"
	"net"
	"sync"
)

// maxObserved limits how many distinct refusals are tracked.
const maxObserved = 4096

// observedRefusals logs what enforce mode would refuse, once per combination of caller, route and
// reason. The metrics have the counts.
type observedRefusals struct {
	// mu guards told.
	mu   sync.Mutex
	told map[observation]bool
}

type observation struct{ who, route, why string }

func (o *observedRefusals) tell(logger *slog.Logger, rq request, r *servedRoute, refused *refusal) {
	from := rq.ctx.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	who := IdentityOf(rq.ctx).Principal
	seen := observation{orElse(who, from), r.name, refused.why}
	o.mu.Lock()
	told := o.told[seen] || len(o.told) >= maxObserved
	if !told {
		if o.told == nil {
			o.told = map[observation]bool{}
		}
		o.told[seen] = true
	}
	o.mu.Unlock()
	if told {
		return
	}
	logger.Warn("auth.mode enforce would refuse such requests", "why", refused.why, "route", r.name, "principal", who, "from", from, "err", refused.err)
}
