package sitetext

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// A table with more than shortTable rows does not fit a screen. Its recap names at most maxRecapped clusters of a kind.
const shortTable, maxRecapped = 20, 10

// Reason says why a cluster needs attention, or returns "".
func Reason(c model.ClusterInfo) string {
	h := c.Health
	reason := strings.TrimSuffix(h.Reason+": "+h.Message, ": ")
	switch trouble := h.Trouble; {
	case h.Eviction() != "", trouble.Why != "" && trouble.Why == reason:
		return trouble.Why
	case trouble.State == model.ClusterFailing, trouble.State == model.ClusterWarning:
		return strings.TrimPrefix(reason+"; "+trouble.Why, "; ")
	case trouble.Why != "":
		return strings.TrimPrefix(h.Reason+": "+trouble.Why, ": ")
	case reason == "" && c.PreviousWindow != "":
		return "it gets no release; to end that: oprc-pm clusters window previous --cluster " + c.Name
	case reason == "" && model.WindowOf(c.Window).IsFrozen():
		return "it gets no release; to end that: oprc-pm clusters window WINDOW --cluster " + c.Name
	}
	return reason
}

// Recap is the end of a long table of clusters. It repeats the rows that need attention, or says that none does.
type Recap struct {
	total int
	// Many lost clusters must not hide a full disk, so the healthy ones have their own limit.
	healthy, others []string
}

// Add takes some more clusters of the table.
func (r *Recap) Add(raws []json.RawMessage) error {
	for _, raw := range raws {
		var c model.ClusterInfo
		if err := json.Unmarshal(raw, &c); err != nil {
			return fmt.Errorf("decode cluster: %w", err)
		}
		r.total++
		reason := Reason(c)
		if model.WindowOf(c.Window).IsFrozen() {
			reason = strings.TrimSuffix("frozen; "+reason, "; ")
		}
		switch status := cmp.Or(c.Health.Status, model.ClusterUnknown); {
		case status != model.ClusterHealthy:
			r.others = append(r.others, strings.TrimSuffix(c.Name+": "+status+"; "+reason, "; "))
		case reason != "":
			r.healthy = append(r.healthy, c.Name+": "+reason)
		}
	}
	return nil
}

// String returns the lines, or "" for a short table.
func (r *Recap) String() string {
	switch {
	case r.total <= shortTable:
		return ""
	case len(r.healthy)+len(r.others) == 0:
		return fmt.Sprintf("all %d clusters are healthy\n", r.total)
	}
	var text strings.Builder
	for _, lines := range [][]string{r.others, r.healthy} {
		for _, line := range lines[:min(len(lines), maxRecapped)] {
			text.WriteString("warning: cluster/" + cli.Cell(line) + "\n")
		}
		if more := len(lines) - maxRecapped; more > 0 {
			text.WriteString("  and " + model.Counted(more, "more cluster") + "; see the table\n")
		}
	}
	return text.String()
}
