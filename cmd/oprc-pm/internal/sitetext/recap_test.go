package sitetext

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestRecapOfALongTable(t *testing.T) {
	t.Parallel()
	const (
		well   = `"health": {"status": "Healthy"}`
		lost   = `"health": {"status": "Unhealthy", "reason": "ProbeFailed", "trouble": {"state": "Unhealthy", "why": "ProbeFailed"}}`
		frozen = `"window": "never", ` + well
		full   = `"health": {"status": "Healthy", "vitals": {"attention": "the disk is 85 % full"}, "trouble": {"state": "Warning", "why": "the disk is 85 % full"}}`
	)
	var recap Recap
	after := func(count int, members string) string {
		t.Helper()
		for range count {
			if err := recap.Add([]json.RawMessage{fmt.Appendf(nil, `{"name": "f-%d", %s}`, recap.total+1, members)}); err != nil {
				t.Fatal(err)
			}
		}
		return recap.String()
	}
	if got := after(shortTable, well); got != "" {
		t.Errorf("a short table: got %q, want nothing", got)
	}
	if got, want := after(1, well), "all 21 clusters are healthy\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	after(12, lost)
	after(1, frozen)
	const want = "warning: cluster/f-31: Unhealthy; ProbeFailed\n  and 2 more clusters; see the table\n" +
		"warning: cluster/f-34: frozen; it gets no release; to end that: oprc-pm clusters window WINDOW --cluster f-34\n" +
		"warning: cluster/f-35: the disk is 85 % full\n"
	if got := after(1, full); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%swant it to end with\n%s", got, want)
	}
}
