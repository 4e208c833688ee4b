package node

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
)

// Log is a node's logger. Its level can change at run time, and it keeps its last lines for diagnostic reports.
type Log struct {
	*slog.Logger
	level *logLevel
	lines *diagnosis.LogBuffer
}

// NewLog creates the configured logger.
func NewLog(w io.Writer, o config.Observability) (*Log, error) {
	begun, err := levelOf(o.LogLevel)
	if err != nil {
		return nil, err
	}
	level := &logLevel{}
	level.setConfigured(begun)
	lines := diagnosis.NewLogBuffer(w)
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: MaskAttr}
	var handler slog.Handler = slog.NewTextHandler(lines, options)
	if o.LogFormat == config.LogJSON {
		handler = slog.NewJSONHandler(lines, options)
	}
	return &Log{slog.New(handler), level, lines}, nil
}

// MaskAttr hides passwords in URLs, including URLs that library errors quote.
func MaskAttr(_ []string, a slog.Attr) (masked slog.Attr) {
	defer func() {
		if recover() != nil {
			masked = slog.String(a.Key, "<nil>") // a method was called on a nil pointer
		}
	}()
	switch value := a.Value.Any().(type) {
	case string:
		a.Value = slog.StringValue(config.MaskURLs(value))
	case []string:
		items := make([]string, len(value))
		for i, item := range value {
			items[i] = config.MaskURLs(item)
		}
		a.Value = slog.AnyValue(items)
	case error:
		a.Value = slog.StringValue(config.MaskURLs(value.Error()))
	case fmt.Stringer:
		if text := value.String(); config.MaskURLs(text) != text {
			a.Value = slog.StringValue(config.MaskURLs(text))
		}
	}
	return a
}
