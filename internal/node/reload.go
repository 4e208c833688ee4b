package node

import (
	"fmt"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/internal/config"
)

// Reloader reloads the settings while the node runs. internal/config marks the reloadable settings,
// and Service.reconfigure passes them to the node's components.
type Reloader struct {
	read func() (config.Config, error)
	log  *Log

	mu sync.Mutex // guards the fields below
	// now holds the settings in effect.
	now config.Config
	// node is nil until the node has started.
	node *Service
}

// NewReloader returns a Reloader for a node that starts with cfg. read loads the settings again.
func NewReloader(cfg config.Config, log *Log, read func() (config.Config, error)) *Reloader {
	return &Reloader{now: cfg, log: log, read: read}
}

// Reload reads the settings again and applies the reloadable ones, or none if any setting is invalid. Certificate, key
// and token files need no Reload: they are reread when they change.
func (r *Reloader) Reload() {
	r.mu.Lock()
	defer r.mu.Unlock()
	fresh, err := r.usable()
	if err != nil {
		r.log.Error("the settings were read again and are not usable; the previous ones stay in effect", "err", err)
		return
	}
	for _, warning := range fresh.Warnings {
		if !slices.Contains(r.now.Warnings, warning) {
			r.log.Warn("part of the environment is not used", "warning", warning)
		}
	}
	now, changed, waiting := r.now.Reread(fresh)
	now.Warnings = fresh.Warnings
	r.now = now
	if r.node != nil {
		r.node.reconfigure(now)
	}
	level, _ := levelOf(now.Observability.LogLevel) // usable has validated it
	tell := func() { r.log.Info("the settings were read again", "changed", changed, "need_a_restart", waiting) }
	quieter := level > r.log.level.Level()
	if quieter {
		tell() // before the new level could filter the line out
	}
	r.log.level.setConfigured(level)
	if !quieter {
		tell()
	}
}

// usable reads the settings again and validates them. It returns an error if a node could not start with them, or if
// the new reloadable settings conflict with the current values of settings that change only at a restart.
func (r *Reloader) usable() (config.Config, error) {
	fresh, err := r.read()
	if err != nil {
		return fresh, err
	}
	if _, err := levelOf(fresh.Observability.LogLevel); err != nil {
		return fresh, err
	}
	if _, err := CRMConfig(fresh); err != nil {
		return fresh, err
	}
	now, _, _ := r.now.Reread(fresh)
	if err := now.Validate(); err != nil {
		return fresh, fmt.Errorf("the reloadable settings conflict with settings that change only at a restart: %w", err)
	}
	return fresh, nil
}

// Attach connects r to the node's components, and applies any reload that happened
// during startup.
func (r *Reloader) Attach(s *Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.node = s
	s.reconfigure(r.now)
}

// reconfigure passes the reloadable settings to the components of a running node.
func (s *Service) reconfigure(cfg config.Config) {
	s.live.Store(&cfg)
	s.api.Reconfigure(httpConfig(cfg))
	s.backups.Reschedule(backupSchedule(cfg))
	s.webhooks.Reconfigure(cfg.Webhooks)
	s.tracer.SetRatio(cfg.Observability.TraceRatio)
	if s.backend.reconfigure != nil {
		s.backend.reconfigure(cfg)
	}
}
