package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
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
	if _, err := (group{{&d, revisions}}).rollbackTarget(0, none); model.CodeOf(err) != model.CodeConflict || !strings.Contains(err.Error(), "move the package back") {
		t.Errorf("got %v, want a conflict that says what to do", err)
	}
	if to, err := (group{{&d, revisions}}).rollbackTarget(1, none); err != nil || to != 1 {
		t.Errorf("named: got revision %d, %v, want 1", to, err)
	}
	revisions[1].Deployment.TargetEnvs = []string{"a"}
	if to, err := (group{{&d, revisions}}).rollbackTarget(0, none); err != nil || to != 1 {
		t.Errorf("another document: got revision %d, %v, want 1", to, err)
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
	if to, err := (group{{&d, revisions}}).rollbackTarget(0, none); err != nil || to != 1 {
		t.Errorf("got revision %d, %v, want 1", to, err)
	}
	revisions[1].GoodSince = nil
	if to, err := (group{{&d, revisions}}).rollbackTarget(0, none); err != nil || to != 3 {
		t.Errorf("after a return to a revision that never passed: got revision %d, %v, want 3", to, err)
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
		to, err := (group{{&d, revisions}}).rollbackTarget(0, func([]string) ([]string, error) { return nil, nil })
		warning := group{{&d, revisions}}.rollbackWarning(to, []model.UnitStatus{{Revision: 3}})
		if err != nil || to != want || strings.HasSuffix(warning, "--to-revision 2") != (want == 3) {
			t.Errorf("with content %s: got revision %d, %v, and the warning %q; want %d", template, to, err, warning, want)
		}
	}
}

// shop returns a group whose members have one template for each revision, from revision 1. "-" means that the member
// has not come yet. All revisions are good, and those from since on are the group's.
func shop(since uint64, templates ...string) group {
	histories, g := make([]rollout.History, len(templates)), make(group, len(templates))
	for i, own := range templates {
		g[i].Deployment = &model.Deployment{Key: fmt.Sprint("d", i), Rollout: &model.Rollout{Group: "shop"}, Placement: &model.Placement{Everywhere: true}}
		for at, template := range own {
			r := model.Revision{Revision: uint64(at + 1), DeploymentKey: g[i].Key, Template: string(template), GoodSince: new(time.Now())}
			if r.Revision >= since {
				r.Group = model.GroupRevision{Name: "shop", Since: since}
				for _, theirs := range templates {
					r.Group.Content += theirs[at : at+1]
				}
			}
			if template != '-' {
				histories[i], g[i].Revision = append(histories[i], r), r.Revision
			}
		}
	}
	for i, h := range rollout.PadHistories(histories) {
		g[i].history = h
	}
	return g
}

func TestTheTargetOfAGroup(t *testing.T) {
	const refused = 0
	none := func([]string) ([]string, error) { return nil, nil }
	for name, c := range map[string]struct {
		group        group
		wanted, want uint64
	}{
		"only another member has changed":       {shop(1, "abb", "xxy"), 0, 2},
		"the named member has changed":          {shop(1, "xxy", "abb"), 0, 2},
		"the combination has stayed":            {shop(1, "abb", "xyy"), 0, 1},
		"the named member is new":               {shop(1, "--x", "abb"), 0, 2},
		"a revision that the named one lacks":   {shop(1, "--x", "abb"), 1, 1},
		"the baseline":                          {shop(2, "abb", "xyz"), 2, 2},
		"nothing since the baseline":            {shop(3, "abb", "xyy"), 0, refused},
		"before the baseline":                   {shop(2, "abb", "xyz"), 1, refused},
		"before the baseline, for a new member": {shop(2, "--x", "abb"), 1, refused},
	} {
		got, err := c.group.rollbackTarget(c.wanted, none)
		if c.want == refused {
			if model.CodeOf(err) != model.CodeConflict || !strings.Contains(err.Error(), "remove rollout.group") {
				t.Errorf("%s: got %v, want a conflict that says how to leave the group", name, err)
			}
		} else if got != c.want || err != nil {
			t.Errorf("%s: got revision %d, %v, want %d", name, got, err, c.want)
		}
	}
}

// Fault: An undo comes before the leader has read a change of another member.
// Expected: It takes back that change, and not the good revision too.
func TestAnUndoTakesBackTheUnreadChangeOfAnotherMember(t *testing.T) {
	g := shop(1, "ab", "xy")
	g[1].Generation++
	if got, _ := g.defaultTarget(); got.Revision != 2 {
		t.Errorf("got revision %d, want 2", got.Revision)
	}
}
