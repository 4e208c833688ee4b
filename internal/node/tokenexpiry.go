package node

import (
	"context"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/wait"
)

// expiryInterval is the time between two counts of the tokens that expire soon.
const expiryInterval = 5 * time.Second

// countExpiringTokens keeps the gauge of tokens that expire soon up to date, until ctx ends. The gauge does not read
// the state when it is scraped, because /metrics must respond while the store is stuck.
func (s *Service) countExpiringTokens(ctx context.Context, gauge *metrics.Gauge) {
	for wait.For(ctx, expiryInterval) {
		tokens, err := identity.ExpiringTokens(ctx, s.backend.store, time.Now())
		if err == nil { // a node that can't read its state has other alerts
			gauge.Set(float64(len(tokens)))
		}
	}
}
