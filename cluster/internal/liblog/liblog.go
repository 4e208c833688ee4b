// Package liblog routes the logs of the Raft node's libraries through log/slog, at levels that suit
// an operator. It knows nothing about what the libraries do. Its loggers are safe for concurrent
// use.
package liblog

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// hclogBridge lets the Raft libraries log through slog. Their info messages cover every election
// step and every connection, which is more detail than an operator wants, so they become debug
// messages.
//
// While a peer is down, the library complains several times a second. The first such complaint is
// logged, and then one per complaintPeriod, with the number that were suppressed.
type hclogBridge struct {
	out        *slog.Logger
	name       string
	implied    []any
	complaints *complaints
}

// complaintPeriod is the minimum time between identical complaints about one peer.
const complaintPeriod = 30 * time.Second

var _ hclog.Logger = (*hclogBridge)(nil)

// New returns a logger for a library that needs an hclog.Logger. name is its component.
func New(out *slog.Logger, name string) hclog.Logger {
	return &hclogBridge{out: out.With("component", name), name: name, complaints: newComplaints(complaintPeriod)}
}

func slogLevel(level hclog.Level) slog.Level {
	switch level {
	case hclog.Error:
		return slog.LevelError
	case hclog.Warn:
		return slog.LevelWarn
	case hclog.Trace:
		return slog.LevelDebug - 4
	default:
		return slog.LevelDebug
	}
}

func (b *hclogBridge) Log(level hclog.Level, msg string, args ...any) {
	l := slogLevel(level)
	if !b.out.Enabled(context.Background(), l) {
		return
	}
	out := make([]any, 0, len(args))
	for i, a := range args {
		if key, _ := a.(string); i%2 == 0 && key == "error" {
			a = "err" // the key of all other lines, so that one filter finds every failure
		}
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			if format, ok := f[0].(string); ok {
				a = fmt.Sprintf(format, f[1:]...)
			}
		}
		out = append(out, a)
	}
	if l >= slog.LevelWarn {
		left, ok := b.complaints.pass(msg, out)
		if !ok {
			return
		}
		if left > 0 {
			out = append(out, "left_out", left)
		}
	}
	b.out.Log(context.Background(), l, msg, out...) //nolint:sloglint // the messages are the library's
}

func (b *hclogBridge) Trace(msg string, args ...any) { b.Log(hclog.Trace, msg, args...) }
func (b *hclogBridge) Debug(msg string, args ...any) { b.Log(hclog.Debug, msg, args...) }
func (b *hclogBridge) Info(msg string, args ...any)  { b.Log(hclog.Info, msg, args...) }
func (b *hclogBridge) Warn(msg string, args ...any)  { b.Log(hclog.Warn, msg, args...) }
func (b *hclogBridge) Error(msg string, args ...any) { b.Log(hclog.Error, msg, args...) }

func (b *hclogBridge) enabled(level hclog.Level) bool {
	return b.out.Enabled(context.Background(), slogLevel(level))
}

func (b *hclogBridge) IsTrace() bool { return b.enabled(hclog.Trace) }
func (b *hclogBridge) IsDebug() bool { return b.enabled(hclog.Debug) }
func (b *hclogBridge) IsInfo() bool  { return b.enabled(hclog.Info) }
func (b *hclogBridge) IsWarn() bool  { return b.enabled(hclog.Warn) }
func (b *hclogBridge) IsError() bool { return b.enabled(hclog.Error) }

func (b *hclogBridge) ImpliedArgs() []any { return b.implied }
func (b *hclogBridge) Name() string       { return b.name }

func (b *hclogBridge) With(args ...any) hclog.Logger {
	return &hclogBridge{
		out: b.out.With(args...), name: b.name, implied: append(slices.Clip(b.implied), args...), complaints: b.complaints,
	}
}

func (b *hclogBridge) Named(name string) hclog.Logger {
	return &hclogBridge{out: b.out, name: b.name + "." + name, implied: b.implied, complaints: b.complaints}
}

func (b *hclogBridge) ResetNamed(name string) hclog.Logger {
	return &hclogBridge{out: b.out, name: name, implied: b.implied, complaints: b.complaints}
}

// SetLevel does nothing: the level belongs to the slog handler.
func (b *hclogBridge) SetLevel(hclog.Level) {}

func (b *hclogBridge) GetLevel() hclog.Level {
	for _, level := range []hclog.Level{hclog.Debug, hclog.Warn} {
		if b.enabled(level) {
			return level
		}
	}
	return hclog.Error
}

func (b *hclogBridge) StandardLogger(opts *hclog.StandardLoggerOptions) *log.Logger {
	return log.New(b.StandardWriter(opts), "", 0)
}

func (b *hclogBridge) StandardWriter(*hclog.StandardLoggerOptions) io.Writer {
	return &lineWriter{out: b.out, complaints: b.complaints}
}

// Lines returns a logger for a library that needs a standard log.Logger.
func Lines(out *slog.Logger) *log.Logger {
	return log.New(&lineWriter{out: out, complaints: newComplaints(complaintPeriod)}, "", 0)
}

// lineWriter turns lines such as "[WARN] memberlist: text" into records.
//
// An unreadable packet deserves one log line, but the packets after it do not. Repeated messages
// about one address are therefore throttled like complaints.
type lineWriter struct {
	out        *slog.Logger
	complaints *complaints
}

func (w *lineWriter) Write(p []byte) (int, error) {
	line := string(bytes.TrimSpace(p))
	level := slog.LevelDebug
	for prefix, l := range map[string]slog.Level{
		"[ERR] ": slog.LevelWarn, "[ERROR] ": slog.LevelWarn, "[WARN] ": slog.LevelDebug,
		"[INFO] ": slog.LevelDebug, "[DEBUG] ": slog.LevelDebug,
	} {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			line, level = rest, l
			break
		}
	}
	args := []any{"text", line}
	if what, from, found := strings.Cut(line, " from="); found && level >= slog.LevelWarn {
		host, _, _ := net.SplitHostPort(from)
		left, ok := w.complaints.pass(what, []any{"peer", host})
		if !ok {
			return len(p), nil
		}
		if left > 0 {
			args = append(args, "left_out", left)
		}
	}
	w.out.Log(context.Background(), level, "gossip library", args...)
	return len(p), nil
}

// complaints counts repeated messages about peers.
type complaints struct {
	period time.Duration
	mu     sync.Mutex // guards seen
	seen   map[string]*complaint
}

type complaint struct {
	logged time.Time
	left   int
}

// maxComplaints limits the size of the table. When it is full, it is cleared.
const maxComplaints = 256

func newComplaints(period time.Duration) *complaints {
	return &complaints{period: period, seen: make(map[string]*complaint)}
}

// pass reports whether a message should be logged, and how many similar ones were suppressed since
// the last. A message that names no peer is always logged.
func (c *complaints) pass(msg string, args []any) (left int, ok bool) {
	peer := peerOf(args)
	if peer == "" {
		return 0, true
	}
	key := msg + "\x00" + peer
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.seen[key]
	if before != nil && now.Sub(before.logged) < c.period {
		before.left++
		return 0, false
	}
	if before != nil {
		left = before.left
	}
	if len(c.seen) >= maxComplaints {
		clear(c.seen)
	}
	c.seen[key] = &complaint{logged: now}
	return left, true
}

// peerOf returns the server that is named in the arguments of a library message.
func peerOf(args []any) string {
	for i := 0; i+1 < len(args); i += 2 {
		switch args[i] {
		case "peer", "target", "server-id":
			return fmt.Sprint(args[i+1])
		}
	}
	return ""
}
