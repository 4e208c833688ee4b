package fsm

import (
	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) updateRuntimeState(p storage.Proposal, c storage.UpdateRuntimeState) (storage.Result, error) {
	key := storage.RuntimeStateKey(c.Key)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	if rejected, err := a.checkNewProject(old, subject{"runtime state", c.Key}); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if rejected := a.checkPut(old, c.Document, storage.Upsert, c.IfMatch, subject{"runtime state", c.Key}); rejected != nil {
		return *rejected, nil
	}
	// A client that rewrites a state written by the control plane takes it over, even if the
	// content is the same.
	if string(old.user) == string(c.Document) && !storage.IsReported(old.observed) {
		return a.unchanged(old), nil
	}
	project := a.projectFor(old)
	if rejected, err := a.countChange(storage.KindRuntimeState, old, project, c.Document); rejected != nil || err != nil {
		return deref(rejected), err
	}
	stamp := a.nextStamp(old, p.At)
	result := a.putResult(old, stamp)
	return result, a.put(storage.KindRuntimeState, c.Key, key, build(stamp, project, storage.SenderMembers(a.from.By), c.Document))
}
