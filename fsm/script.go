package fsm

import (
	"github.com/oprc/oprc-pm/storage"
)

// putScript stores or removes the script of a class. Changing it requires the right to change its
// package or, if the package does not exist yet, rights in the project where the script was
// created.
func (a *applier) putScript(p storage.Proposal, c storage.PutScript) (storage.Result, error) {
	key := storage.ScriptKey(c.Package, c.Class)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	owner, err := a.load(storage.PackageKey(c.Package))
	if err != nil {
		return storage.Result{}, err
	}
	if !owner.exists() {
		owner = old
	}
	if rejected, err := a.checkNewProject(owner, subject{"package", c.Package}); rejected != nil || err != nil {
		return deref(rejected), err
	}
	switch {
	case string(old.user) == string(c.Document):
		return a.unchanged(old), nil
	case len(c.Document) == 0:
		return storage.Result{Index: a.index, Outcome: storage.Deleted}, a.tx.Delete(key)
	}
	if _, err := a.raiseFormatTo(storage.ProjectsFormat); err != nil {
		return storage.Result{}, err
	}
	stamp := a.nextStamp(old, p.At)
	return a.putResult(old, stamp), a.tx.Put(key, build(stamp, a.projectFor(owner), storage.SenderMembers(a.from.By), c.Document))
}

// dropScripts removes the scripts of a deleted package, because another package may reuse the name.
func (a *applier) dropScripts(pkg string) error { return a.deleteAll(storage.ScriptKey(pkg, "")) }
