package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// A project may limit its content (model.ProjectLimits). Usage is counted in the transaction of
// each change, so concurrent changes cannot exceed a limit together. Content that already exceeds a
// limit stays and may change, but not grow.

// countChange counts a document that is put in a project. It is the last rule before the first
// write: it refuses growth beyond a limit, and otherwise writes the count.
func (a *applier) countChange(kind storage.Kind, old stored, project string, document []byte) (*storage.Result, error) {
	return a.moveUsage(old.project, storage.UsageOf(kind, old.observed, old.user), project, storage.UsageOf(kind, nil, document))
}

// countRemoval counts the removal of a document.
func (a *applier) countRemoval(kind storage.Kind, old stored) error {
	_, err := a.moveUsage(old.project, storage.UsageOf(kind, old.observed, old.user), old.project, model.ProjectUsage{})
	return err
}

// moveUsage subtracts less from one project's usage and adds more to another's, which may be the
// same project. It refuses growth beyond a limit, and then writes nothing.
func (a *applier) moveUsage(from string, less model.ProjectUsage, to string, more model.ProjectUsage) (*storage.Result, error) {
	counts, err := storage.CountsUsage(a.tx)
	if err != nil || !counts {
		return nil, err
	}
	if less == (model.ProjectUsage{}) {
		from = to // it is new
	}
	before, err := storage.ReadUsage(a.tx, to)
	if err != nil {
		return nil, err
	}
	after := before.Plus(more)
	if from == to {
		after = after.Minus(less)
	}
	if after == before && from == to {
		return nil, nil
	}
	if rejected, err := a.judgeGrowth(to, before, after); rejected != nil || err != nil {
		return rejected, err
	}
	if err := storage.PutUsage(a.tx, to, after); err != nil || from == to {
		return nil, err
	}
	left, err := storage.ReadUsage(a.tx, from)
	if err != nil {
		return nil, err
	}
	return nil, storage.PutUsage(a.tx, from, left.Minus(less))
}

// judgeGrowth runs checkGrowth, either now or after all changes of a group. The leader's own
// changes, such as an automatic rollback, are counted but never refused.
func (a *applier) judgeGrowth(project string, before, after model.ProjectUsage) (*storage.Result, error) {
	switch {
	case a.leads:
		return nil, nil
	case !a.together:
		return a.checkGrowth(project, before, after)
	}
	if _, known := a.heldBefore[project]; !known {
		if a.heldBefore == nil {
			a.heldBefore = map[string]model.ProjectUsage{}
		}
		a.heldBefore[project] = before
	}
	return nil, nil
}

// checkedTogether makes changes on an overlay, and writes them unless together they grow a project
// beyond its limits.
func (a *applier) checkedTogether(change func(b *applier) error) (*storage.Result, error) {
	trial := overlay.New(a.tx)
	b := applier{tx: trial, index: a.index, term: a.term, maxEvents: a.maxEvents, from: a.from, leads: a.leads, together: true}
	if err := change(&b); err != nil {
		return nil, err
	}
	if rejected, err := b.checkGrowthTogether(); rejected != nil || err != nil {
		return rejected, err
	}
	a.events = append(a.events, b.events...)
	return nil, trial.Write(a.tx)
}

// checkGrowthTogether checks the combined result of several changes.
func (a *applier) checkGrowthTogether() (*storage.Result, error) {
	for _, project := range slices.Sorted(maps.Keys(a.heldBefore)) {
		after, err := storage.ReadUsage(a.tx, project)
		if err != nil {
			return nil, err
		}
		if rejected, err := a.checkGrowth(project, a.heldBefore[project], after); rejected != nil || err != nil {
			return rejected, err
		}
	}
	return nil, nil
}

// checkGrowth enforces that no project grows beyond its limits. The rejection has a field, which
// distinguishes it from a rejection for missing rights.
func (a *applier) checkGrowth(project string, before, after model.ProjectUsage) (*storage.Result, error) {
	if after.Packages <= before.Packages && after.Deployments <= before.Deployments && after.Bytes <= before.Bytes {
		return nil, nil
	}
	limits, err := storage.LimitsOf(a.tx, project)
	if err != nil {
		return nil, err
	}
	if project == "" {
		project = model.DefaultProject
	}
	for _, bound := range []struct {
		what                 string
		before, after, limit uint64
	}{
		{"package", before.Packages, after.Packages, limits.Packages},
		{"deployment", before.Deployments, after.Deployments, limits.Deployments},
		{"byte", before.Bytes, after.Bytes, limits.Bytes},
	} {
		if bound.limit == 0 || bound.after <= bound.before || bound.after <= bound.limit {
			continue
		}
		return a.rejectionOfField(model.CodeForbidden, "limits."+bound.what+"s",
			"project %q has %s and may have %d; with this it would have %d: delete some, or let an admin of the platform raise the bound (oprc-pm project set %s --max-%ss)",
			project, model.Counted(int(bound.before), bound.what), bound.limit, bound.after, project, bound.what), nil
	}
	return nil, nil
}

// beginCounting counts the existing content when the first project is created.
func (a *applier) beginCounting() error {
	counts, err := storage.CountsUsage(a.tx)
	if err != nil || counts {
		return err
	}
	return storage.RecountUsage(a.tx)
}

// checkProjectRemoval enforces that only an empty project is deleted. It accepts all other records.
func (a *applier) checkProjectRemoval(record string) (*storage.Result, error) {
	project, is := storage.ProjectOfRecord(record)
	if !is {
		return nil, nil
	}
	left, err := storage.LeftInProject(a.tx, project)
	if err != nil || left == "" {
		return nil, err
	}
	return a.rejection(model.CodeConflict, "project %q still has %s", project, left), nil
}

// removeScripts removes a deleted project's scripts whose packages were never created. Another team
// may reuse the project's name, and must not read them. Scripts of an existing package are in that
// package's project.
func (a *applier) removeScripts(project string) error {
	return a.deleteWhere([]byte(storage.ScriptPrefix), func(key, document []byte) (bool, error) {
		if storage.ProjectOf(document) != project {
			return false, nil
		}
		pkg, _, _ := strings.Cut(string(key[len(storage.ScriptPrefix):]), "/")
		owner, err := a.tx.Get(storage.PackageKey(pkg))
		return owner == nil, err
	})
}

// removeStates removes the runtime states of a deleted project, because users cannot remove them.
func (a *applier) removeStates(project string) error {
	names, err := storage.NamesWhere(a.tx, storage.RuntimeStatePrefix, func(document []byte) bool {
		return storage.ProjectOf(document) == project
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		old, err := a.load(storage.RuntimeStateKey(name))
		if err != nil {
			return fmt.Errorf("read runtime state %s: %w", name, err)
		}
		if err := a.countRemoval(storage.KindRuntimeState, old); err != nil {
			return err
		}
		if err := a.remove(storage.KindRuntimeState, name, storage.RuntimeStateKey(name)); err != nil {
			return err
		}
	}
	return nil
}
