package apply

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/client/plans"
)

// Selected clusters come first, and of the others only the best are shown.
func TestVerdictTable(t *testing.T) {
	t.Parallel()
	var d plans.Plan
	text := `{"verdicts":[{"cluster":"a","score":0.1,"reasons":["far"]},{"cluster":"b","score":0.9,"reasons":["near","big"]},
	  {"cluster":"c","selected":true,"reasons":["named"]},{"cluster":"d","score":0.5,"reasons":[]}`
	for i := range 30 {
		text += fmt.Sprintf(`,{"cluster":"x%02d","reasons":["not eligible"]}`, i)
	}
	if err := json.Unmarshal([]byte(text+"]}"), &d); err != nil {
		t.Fatal(err)
	}
	got := verdictTable(d.Verdicts, false)
	want := [][]string{{"c", "yes", "-", "named"}, {"b", "no", "0.90", "near; big"}, {"d", "no", "0.50", "-"}, {"a", "no", "0.10", "far"}}
	if diff := cmp.Diff(want, got.Rows[:4]); diff != "" {
		t.Errorf("first rows (-want +got):\n%s", diff)
	}
	if len(got.Rows) != 1+maxVerdicts {
		t.Errorf("%d rows", len(got.Rows))
	}
	if all := verdictTable(d.Verdicts, true); len(all.Rows) != 34 {
		t.Errorf("%d rows of all", len(all.Rows))
	}
}
