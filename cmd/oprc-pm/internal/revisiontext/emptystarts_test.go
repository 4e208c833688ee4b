package revisiontext

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

func TestEmptyStartsShareACommand(t *testing.T) {
	t.Parallel()
	replaced := emptyStart{model.Event{Unit: "u", Message: "the site was replaced; run this"}, model.LatestBackup}
	merged := emptyStart{model.Event{Message: "in b, c; in b: any cause"}, model.LatestBackup}
	got := emptyStartNotes(map[string]map[string]emptyStart{
		"stock": {"a": replaced}, "till": {"a": replaced, "b": merged, "c": merged}, "restored": {},
	})
	want := []string{
		"deployment/stock, deployment/till: in a, the site was replaced\n" +
			"  If objects are missing: oprc-pm objects restore stock till --cluster a --from-backup latest",
		"deployment/till: in b, c, the data grid has started on an empty volume\n" +
			"  If objects are missing: oprc-pm objects restore till --cluster b,c --from-backup latest",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
