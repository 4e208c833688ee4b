package dispatch

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/crm/plan"
)

func TestConfig(t *testing.T) {
	t.Parallel()
	if err := DefaultConfig().Validate(); err != nil {
		t.Errorf("defaults: got %v, want none", err)
	}
	for want, change := range map[string]func(*Config){
		"workers must be positive":               func(c *Config) { c.Workers = 0 },
		"resync interval must be positive":       func(c *Config) { c.ResyncInterval = 0 },
		"replan interval must be positive":       func(c *Config) { c.ReplanInterval = -1 },
		"settled poll interval must be positive": func(c *Config) { c.SettledPollInterval = 0 },
		"poll max must not be below poll min":    func(c *Config) { c.PollMax = c.PollMin - 1 },
		"backoffs must be ordered":               func(c *Config) { c.BackoffLong = c.BackoffMax - 1 },
		"progress deadline must be positive":     func(c *Config) { c.ProgressDeadline = 0 },
		"uncertain period must not be negative":  func(c *Config) { c.LateDeployPeriod = -1 },
	} {
		cfg := DefaultConfig()
		change(&cfg)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if _, err := New(cfg, Deps{}); err == nil {
			t.Errorf("%s: New accepts it", want)
		}
	}
	if _, err := New(DefaultConfig(), Deps{Policy: plan.DefaultPolicy()}); err == nil || !strings.Contains(err.Error(), "needs a store") {
		t.Errorf("nothing to work with: got %v, want it named", err)
	}
}
