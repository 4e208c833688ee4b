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
	// settled is the configured level.
	settled slog.Level
	// back ends the override; it is nil if there is none. turn counts the overrides.
	back *time.Timer
	turn int
}

// levelOf parses a level from the validated settings.
func levelOf(level config.LogLevel) (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return l, config.Unusablef("log level %q is not debug, info, warn or error", level)
	}
	return l, nil
}

// settle sets the configured level, which applies unless an override is active.
func (l *logLevel) settle(level slog.Level) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settled = level
	if l.back == nil {
		l.Set(level)
	}
}

// borrow overrides the level temporarily, and returns when the override expires.
func (l *logLevel) borrow(level slog.Level, span time.Duration) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.back != nil {
		l.back.Stop()
	}
	l.turn++
	turn := l.turn
	l.back = time.AfterFunc(span, func() { l.end(turn) })
	l.Set(level)
	return time.Now().Add(span)
}

// giveBack ends the override and restores the configured level.
func (l *logLevel) giveBack() {
	l.mu.Lock()
	turn := l.turn
	l.mu.Unlock()
	l.end(turn)
}

// end is giveBack, unless a newer override was set after turn.
func (l *logLevel) end(turn int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.back == nil || turn != l.turn {
		return
	}
	l.back.Stop()
	l.back = nil
	l.Set(l.settled)
}
