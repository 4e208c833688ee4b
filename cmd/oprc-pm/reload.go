package main

import (
	"fmt"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/internal/config"
)

// reloader reloads the settings while the node runs. internal/config marks the reloadable settings,
// and service.reconfigure passes them to the node's components.
type reloader struct {
	read func() (config.Config, error)
	log  *nodeLog

	mu sync.Mutex // guards the fields below
	// now holds the settings in effect.
	now config.Config
	// reconfigure is nil until the node has started.
	reconfigure func(config.Config)
}

// reload applies the reloadable settings, or none if any setting is invalid. Certificate, key and
// token files need no signal: they are reread when they change.
func (r *reloader) reload() {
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
	if r.reconfigure != nil {
		r.reconfigure(now)
	}
	level, _ := levelOf(now.Observability.LogLevel) // usable has validated it
	tell := func() { r.log.Info("the settings were read again", "changed", changed, "need_a_restart", waiting) }
	quieter := level > r.log.level.Level()
	if quieter {
		tell() // before the new level could filter the line out
	}
	r.log.level.settle(level)
	if !quieter {
		tell()
	}
}

// usable reads the settings. It refuses settings that a start would refuse, and reloadable settings
// that conflict with those that change only at a restart.
func (r *reloader) usable() (config.Config, error) {
	fresh, err := r.read()
	if err != nil {
		return fresh, err
	}
	if _, err := levelOf(fresh.Observability.LogLevel); err != nil {
		return fresh, err
	}
	if _, err := crmConfig(fresh); err != nil {
		return fresh, err
	}
	now, _, _ := r.now.Reread(fresh)
	if err := now.Validate(); err != nil {
		return fresh, fmt.Errorf("the reloadable settings conflict with settings that change only at a restart: %w", err)
	}
	return fresh, nil
}

// attach connects the reloader to the node's components, and applies any reload that happened
// during startup.
func (r *reloader) attach(reconfigure func(config.Config)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reconfigure = reconfigure
	reconfigure(r.now)
}

// reconfigure passes the reloadable settings to the components of a running node.
func (s *service) reconfigure(cfg config.Config) {
	s.live.Store(&cfg)
	s.api.Reconfigure(httpConfig(cfg))
	s.backups.Reschedule(backupSchedule(cfg))
	s.webhooks.Reconfigure(cfg.Webhooks)
	s.tracer.SetRatio(cfg.Observability.TraceRatio)
	if s.backend.reconfigure != nil {
		s.backend.reconfigure(cfg)
	}
}
