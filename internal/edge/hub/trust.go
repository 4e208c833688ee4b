package hub

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/storage"
)

// An operator may replace the API's certificates only when all agents have stored the new authority. So the site's
// record says which authorities its agent has confirmed.

// trustInterval is how often an agent is told the time.
const trustInterval = time.Hour

// digestOf identifies a text of authorities. It is empty if there are none.
func digestOf(authorities string) string {
	if authorities == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(authorities)))
}

// sendTrust tells an agent the authorities and the time, and returns when to do so again.
func (h *Hub) sendTrust(ctx context.Context, admitted *Admission, through http.RoundTripper) time.Duration {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	told := tunnel.Trust{Authorities: h.Authorities(), Time: time.Now()}
	confirmed, again := digestOf(told.Authorities), trustInterval
	if err := (tunnel.Site{Cluster: admitted.cluster, Through: through}).Ask(asking, http.MethodPut, tunnel.TrustPath, told, nil); err != nil {
		if ctx.Err() != nil {
			return again
		}
		h.deps.Logger.Warn("an agent has not stored the certificate authorities, will retry", "cluster", admitted.cluster, "err", err)
		confirmed, again = "", time.Minute
	}
	if confirmed == admitted.authorities {
		return again
	}
	if err := h.amend(ctx, admitted.cluster, admitted.tunnel, func(s *storage.Site) { s.Authorities = confirmed }); err != nil {
		h.deps.Logger.Debug("cannot record an agent's certificate authorities, will retry", "cluster", admitted.cluster, "err", err)
		return time.Minute
	}
	admitted.authorities = confirmed
	return again
}
