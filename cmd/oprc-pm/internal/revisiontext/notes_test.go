package revisiontext

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: After a rollback, one site has missed its window, and the backup of another one has failed.
// Expected: Both have a note, which says that the new revision is a return to an earlier one.
func TestNotesTellOfSitesThatAreBehind(t *testing.T) {
	t.Parallel()
	d := model.Deployment{Key: "till", Rollout: &model.Rollout{ReturnTo: 2}}
	d.RolloutStatus = &model.RolloutStatus{Revision: 4, Missed: &[]string{"f-1"}, BackupFailed: &[]string{"f-2"}}
	got := strings.Join(notesOn(d), "\n")
	for _, want := range []string{
		"revision 4 (a return to revision 2) has not reached the clusters that were offline in their window: f-1\n",
		"revision 4 (a return to revision 2) waits in the clusters whose backup before the change has failed: f-2\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}
