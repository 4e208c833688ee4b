package node

import (
	"log/slog"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
)

// logLevel is a node's log level: the configured one, or a temporary override.
type logLevel struct {
	slog.LevelVar

	mu sync.Mutex // guards the fields below, and changes of the level
	// configured is the configured level.
	configured slog.Level
	// expiry is the timer that ends the override; it is nil if there is no override. generation counts the overrides.
	expiry     *time.Timer
	generation int
}

// levelOf parses a level from the validated settings.
func levelOf(level config.LogLevel) (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return l, config.Unusablef("log level %q is not debug, info, warn or error", level)
	}
	return l, nil
}

// setConfigured sets the configured level, which applies unless an override is active.
func (l *logLevel) setConfigured(level slog.Level) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.configured = level
	if l.expiry == nil {
		l.Set(level)
	}
}

// override overrides the level temporarily, and returns when the override expires.
func (l *logLevel) override(level slog.Level, span time.Duration) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expiry != nil {
		l.expiry.Stop()
	}
	l.generation++
	turn := l.generation
	l.expiry = time.AfterFunc(span, func() { l.end(turn) })
	l.Set(level)
	return time.Now().Add(span)
}

// clearOverride ends the override and restores the configured level.
func (l *logLevel) clearOverride() {
	l.mu.Lock()
	turn := l.generation
	l.mu.Unlock()
	l.end(turn)
}

// end ends the override whose generation is turn. It does nothing if a newer override has replaced that one.
func (l *logLevel) end(turn int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expiry == nil || turn != l.generation {
		return
	}
	l.expiry.Stop()
	l.expiry = nil
	l.Set(l.configured)
}
