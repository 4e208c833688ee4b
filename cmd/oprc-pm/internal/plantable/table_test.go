package plantable

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Each cluster has one row. Those with units come first, and of the others only the best are shown.
func TestPrint(t *testing.T) {
	t.Parallel()
	text := `{"units":[{"id":"new","functions":[{"provision_config":{"container_image":"example.com/till:2"}}]}],
	  "changes":[{"action":"replace","cluster":"c","unit":"new","replaces":"old","reason":"changed"},
	    {"action":"remove","cluster":"c","unit":"old","reason":"its data grid is deleted"},
	    {"action":"remove","cluster":"d","unit":"far","reason":"no longer selected"}],
	  "verdicts":[{"cluster":"a","score":0.1,"reasons":["far"]},{"cluster":"b","score":0.9,"reasons":["near","big"]},
	    {"cluster":"c","selected":true,"reasons":["named"]},{"cluster":"d","reasons":["drained"]}`
	for i := range 30 {
		text += fmt.Sprintf(`,{"cluster":"x%02d","reasons":["not eligible"]}`, i)
	}
	var d model.Plan
	if err := json.Unmarshal([]byte(text+"]}"), &d); err != nil {
		t.Fatal(err)
	}
	lines := func(wide bool) []string {
		var out strings.Builder
		Print(&cli.Env{Out: &out}, d, wide)
		return strings.Split(regexp.MustCompile(` {3,}`).ReplaceAllString(strings.TrimSpace(out.String()), "|"), "\n  ")
	}
	got := lines(false)
	want := []string{
		"CLUSTER|ACTION|IMAGE|UNIT|REPLACES|SCORE|WHY",
		"c|replace|till:2|new|old|-|changed; the old unit: its data grid is deleted; named",
		"d|remove|-|far|-|-|no longer selected; drained",
		"b|not selected|-|-|-|0.90|near; big",
		"a|not selected|-|-|-|0.10|far",
	}
	if diff := cmp.Diff(got[:len(want)], want); diff != "" {
		t.Errorf("first rows (-got +want):\n%s", diff)
	}
	if last := got[len(got)-1]; len(got) != 4+maxUnselected || !strings.HasPrefix(last, "12 further clusters") {
		t.Errorf("got %d lines that end with %q, want 12 clusters to be left out", len(got), last)
	}
	if got := len(lines(true)); got != 35 {
		t.Errorf("got %d lines with -o wide, want 35", got)
	}
}
