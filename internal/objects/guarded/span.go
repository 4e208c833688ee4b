package guarded

import (
	"context"
	"errors"
	"strings"
)

// Span selects the ids that have Prefix and lie between First and Last, inclusive. An empty field sets no limit. Prefix
// is lower-case ASCII, and matches ids in any case. For example, a class may build its ids from timestamps with capital
// letters, and an export with one day's prefix must still include them.
type Span struct {
	Prefix string `json:"prefix,omitempty"`
	First  string `json:"first,omitempty"`
	Last   string `json:"last,omitempty"`
}

// NextID returns the smallest possible id that sorts after id.
func NextID(id string) string { return id + "\x01" }

func (s Span) has(id string) bool {
	return strings.EqualFold(id[:min(len(id), len(s.Prefix))], s.Prefix) && id >= s.First && !s.endsBefore(id)
}

func (s Span) endsBefore(id string) bool { return s.Last != "" && s.Last < id }

// spellingAfter returns the first upper- and lower-case variant of the prefix that sorts after id, or "" if there is
// none.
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

// scan visits the ids in span. It seeks past the ids that lie between two upper- and lower-case variants of the prefix.
// visit can stop the scan by returning errEnough.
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
