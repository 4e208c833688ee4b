package guarded

import (
	"context"
	"errors"
	"strings"
)

// Span selects the ids with a prefix, from First to Last. Each may be empty. The prefix is ASCII in lower case, and
// also matches capitals, so that the export of a day has the ids that a module has made of timestamps.
type Span struct {
	Prefix string `json:"prefix,omitempty"`
	First  string `json:"first,omitempty"`
	Last   string `json:"last,omitempty"`
}

// Following returns the first possible id after an id.
func Following(id string) string { return id + "\x01" }

func (s Span) has(id string) bool {
	return strings.EqualFold(id[:min(len(id), len(s.Prefix))], s.Prefix) && id >= s.First && !s.endsBefore(id)
}

func (s Span) endsBefore(id string) bool { return s.Last != "" && s.Last < id }

// spellingAfter returns the first spelling of the prefix that sorts after an id, or "".
func (s Span) spellingAfter(id string) (next string) {
	upper := strings.ToUpper(s.Prefix)
	for i := range min(len(s.Prefix), len(upper)) {
		switch {
		case i == len(id), id[i] < upper[i]:
			return id[:i] + upper[i:]
		case id[i] < s.Prefix[i]:
			next = id[:i] + s.Prefix[i:i+1] + upper[i+1:]
		}
		if id[i] != upper[i] && id[i] != s.Prefix[i] {
			break
		}
	}
	return next
}

var errEnough = errors.New("the scan has passed its last id")

// scan visits the ids of a span, and leaps over those between two spellings of the prefix. visit may end it with errEnough.
func scan(ctx context.Context, files Snapshot, span Span, visit func(Stored) error) error {
	for from := max(span.First, span.spellingAfter("")); ; {
		next := ""
		err := files.Scan(from, func(o Stored) error {
			switch {
			case ctx.Err() != nil, span.endsBefore(o.ID):
			case span.has(o.ID):
				return visit(o)
			default:
				next = span.spellingAfter(o.ID)
			}
			return errEnough
		})
		if !errors.Is(err, errEnough) {
			return err
		}
		if from = next; from == "" {
			return ctx.Err()
		}
	}
}
