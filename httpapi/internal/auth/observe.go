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

// observedRefusals logs what enforce mode would refuse, once per combination of caller, route and
// reason. The metrics have the counts.
type observedRefusals struct {
	// mu guards told.
	mu   sync.Mutex
	told map[observation]bool
}

type observation struct{ who, route, why string }

func (o *observedRefusals) tell(logger *slog.Logger, rq web.Request, r *web.ServedRoute, refused *refusal) {
	from := rq.Ctx.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	who := web.IdentityOf(rq.Ctx).Principal
	seen := observation{cmp.Or(who, from), r.Name, refused.why}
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
	logger.Warn("auth.mode enforce would refuse such requests", "why", refused.why, "route", r.Name, "principal", who, "from", from, "err", refused.err)
}
