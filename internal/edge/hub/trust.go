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

// An operator may replace the API's certificates only after all agents have stored the new CA certificate. So each
// site's record says which CA certificates its agent has confirmed.

// trustInterval is how often an agent is sent the CA certificates and the current time.
const trustInterval = time.Hour

// digestOf returns a short hash of CA certificates in PEM form, or "" if there are none.
func digestOf(authorities string) string {
	if authorities == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(authorities)))
}

// sendTrust sends an agent the CA certificates and the current time, and records which certificates it has confirmed.
// It returns how long to wait before sending them again.
func (h *Hub) sendTrust(ctx context.Context, admitted *Admission, through http.RoundTripper) time.Duration {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	told := tunnel.Trust{Authorities: h.Authorities(), Time: time.Now()}
	confirmed, again := digestOf(told.Authorities), trustInterval
	if err := (tunnel.Site{Cluster: admitted.cluster, Transport: through}).DoJSON(asking, http.MethodPut, tunnel.TrustPath, told, nil); err != nil {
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
