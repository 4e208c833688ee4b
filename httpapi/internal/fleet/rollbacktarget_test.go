package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Fault: A rollback follows a move, which changed nothing but the project of the Secrets.
// Expected: It is refused, since it would change nothing, unless the revision is named.
func TestRollbackDoesNotUndoAMove(t *testing.T) {
	document := model.Deployment{Key: "cart", Functions: []model.FunctionDeploymentSpec{{FunctionKey: "add", Secrets: []string{"db"}}}}
	revisions := []model.Revision{
		{Revision: 1, Template: "shop", Deployment: document, GoodSince: new(time.Now())},
		{Revision: 2, Template: "web", Deployment: document},
	}
	d := document
	d.Revision = 2
	none := func([]string) ([]string, error) { return nil, nil }
	if _, err := returnTo(d, revisions, 0, none); model.CodeOf(err) != model.CodeConflict || !strings.Contains(err.Error(), "move the package back") {
		t.Errorf("got %v, want a conflict that says what to do", err)
	}
	if to, err := returnTo(d, revisions, 1, none); err != nil || to.Revision != 1 {
		t.Errorf("named: got revision %d, %v, want 1", to.Revision, err)
	}
	revisions[1].Deployment.TargetEnvs = []string{"a"}
	if to, err := returnTo(d, revisions, 0, none); err != nil || to.Revision != 1 {
		t.Errorf("another document: got revision %d, %v, want 1", to.Revision, err)
	}
}

// Fault: Revision 3 ran everywhere and was undone. Later two more undos follow.
// Expected: They pass over it.
func TestRollbackSkipsRejectedRevisions(t *testing.T) {
	passed := new(time.Now())
	revisions := []model.Revision{
		{Revision: 1, Template: "a", GoodSince: passed},
		{Revision: 2, Template: "b", GoodSince: passed},
		{Revision: 3, Template: "c", GoodSince: passed},
		{Revision: 4, Template: "b", GoodSince: passed, Cause: model.ReturnCause(2)},
		{Revision: 5, Template: "d"},
		{Revision: 6, Template: "b", GoodSince: passed, Cause: model.ReturnCause(4)},
	}
	d := model.Deployment{Rollout: &model.Rollout{ReturnTo: 4}}
	d.Revision = 6
	none := func([]string) ([]string, error) { return nil, nil }
	if to, err := returnTo(d, revisions, 0, none); err != nil || to.Revision != 1 {
		t.Errorf("got revision %d, %v, want 1", to.Revision, err)
	}
	revisions[1].GoodSince = nil
	if to, err := returnTo(d, revisions, 0, none); err != nil || to.Revision != 3 {
		t.Errorf("after a return to a revision that never passed: got revision %d, %v, want 3", to.Revision, err)
	}
}

// Fault: An undo comes while revision 4 has run nowhere.
// Expected: It goes to the revision that the file was reverted to. Otherwise it goes to the good one, and names the next.
func TestRollbackOfAnOpenUpdate(t *testing.T) {
	passed := new(time.Now())
	for template, want := range map[string]uint64{"a": 1, "c": 3, "d": 3} {
		revisions := []model.Revision{
			{Revision: 1, Template: "a", GoodSince: passed},
			{Revision: 2, Template: "b", GoodSince: passed},
			{Revision: 3, Template: "c", GoodSince: passed},
			{Revision: 4, Template: template},
		}
		var d model.Deployment
		d.Revision = 4
		to, err := returnTo(d, revisions, 0, func([]string) ([]string, error) { return nil, nil })
		warning := rollbackWarning(revisions, to, []model.UnitStatus{{Revision: 3}})
		if err != nil || to.Revision != want || strings.HasSuffix(warning, "--to-revision 2") != (want == 3) {
			t.Errorf("with content %s: got revision %d, %v, and the warning %q; want %d", template, to.Revision, err, warning, want)
		}
	}
}
