package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// guardChange describes what the put of a deployment does to its pin and its protection.
type guardChange struct {
	// stated are the guards of the command, before the stored ones, and after those to store.
	stated, before, after storage.Guards
	// oldPin and newPin are the terms of the deployment in storage.ByPin, or "".
	oldPin, newPin string
	// keepsRollback means that the pin is overridden by a rollback to a revision without one, and that the command
	// does not say what to run instead.
	keepsRollback bool
}

// inheritGuards adds the stored pin and protection to a command's document, if it omits them.
func inheritGuards(c *storage.PutDeployment, old stored) (change guardChange, err error) {
	change.stated, change.before = storage.DeploymentGuards(c.Document), storage.DeploymentGuards(old.user)
	inherited := change.before
	if inherited.Version != "" {
		var pkg string
		if pkg, change.oldPin, err = pinOf(old); err != nil {
			return change, fmt.Errorf("read deployment %s: %w", c.Key, err)
		}
		if pkg != c.Package {
			inherited.Version = ""
		}
	}
	change.after = change.stated.Inherit(inherited)
	if change.after.Version != "" {
		change.newPin = storage.VersionID(c.Package, change.after.Version)
		change.keepsRollback = change.stated.Version == "" && bytes.Contains(old.user, storage.PinnedClassMark)
	}
	c.Document = change.after.Into(c.Document)
	return change, nil
}

// pinOf returns the package of a stored deployment that has a pin, and its term in storage.ByPin. The term is "" if the
// deployment is being deleted.
func pinOf(d stored) (pkg, term string, _ error) {
	terms, err := deploymentTerms(d.raw)
	if _, deleting := cutDeletionMark(d.observed); deleting || err != nil {
		return terms.pkg, "", err
	}
	return terms.pkg, storage.VersionID(terms.pkg, storage.DeploymentGuards(d.user).Version), nil
}

// guardedFields are the fields of a deployment that the rules for pins and protection read.
type guardedFields struct {
	Functions     []struct{} `json:"functions"`
	AvailableEnvs []string   `json:"available_envs"`
	TargetEnvs    []string   `json:"target_envs"`
	Failover      struct {
		Backups []string `json:"backups"`
	} `json:"failover"`
	Rollout struct {
		Group       string    `json:"group"`
		ReturnTo    uint64    `json:"return_to"`
		PinnedClass *struct{} `json:"pinned_class"`
	} `json:"rollout"`
}

// readGuardedFields decodes a user line. One that can't be decoded has no such fields.
func readGuardedFields(user []byte) (f guardedFields) {
	if storage.DecodeFields(append(append([]byte("{"), user...), '}'), &f) != nil {
		return guardedFields{}
	}
	return f
}

// checkGuards checks a deployment's pin and protection. It does nothing in a state that has never had either.
func (a *applier) checkGuards(c storage.PutDeployment, old stored, change guardChange, project string) (*storage.Result, error) {
	if isUsed, err := storage.UsesVersions(a.tx); err != nil || !isUsed && !change.stated.AreStated() {
		return nil, err
	}
	if change.before.Protected && !a.mayRelease(old.project) || change.after.Protected && !a.mayRelease(project) {
		return a.needsReleaser(c.Key), nil
	}
	fields := readGuardedFields(c.Document)
	hasCopy, isPinned := fields.Rollout.PinnedClass != nil, change.after.Version != ""
	switch {
	case hasCopy: // a rollback to a revision without a pin
	case change.keepsRollback:
		return a.rejectionOfField(model.CodeFailedPrecondition, "package_version", "the deployment has just been rolled back from version %s; try again", change.after.Version), nil
	case isPinned && len(fields.Functions) > 0:
		return a.rejectionOfField(model.CodeInvalid, "functions",
			"a deployment that is pinned to version %s takes its functions from there; put the values that differ into env_overrides", change.after.Version), nil
	case !isPinned && change.after.Protected:
		return a.rejectionOfField(model.CodeInvalid, "package_version", "a protected deployment must be pinned to a version, for example by apply --version"), nil
	}
	if rejected, err := a.checkProtectedPlaces(c.Key, old, change, fields); rejected != nil || err != nil {
		return rejected, err
	}
	isNewPin := isPinned && change.newPin != change.oldPin
	if isNewPin && fields.Rollout.ReturnTo == 0 && !a.imports {
		if rejected, err := a.checkPinnedCycle(c.Package, change.after.Version); rejected != nil || err != nil {
			return rejected, err
		}
	}
	if a.together {
		return nil, nil
	}
	return a.checkGroup(c.Package, c.Key, c.Document)
}

func (a *applier) checkPinnedCycle(pkg, version string) (*storage.Result, error) {
	dependencies, err := a.dependenciesOf(pkg, version)
	if err != nil || len(dependencies) == 0 {
		return nil, err
	}
	return a.checkCycle(pkg, dependencies, true)
}

// checkGroup enforces that a deployment agrees with the other members of its group, in its protection and its pin. An
// undo or a pause of one member moves them all, so a mixed group would let a developer change a protected deployment.
// The pin of a member that was rolled back does not count, because nothing but a missing role may refuse a rollback.
func (a *applier) checkGroup(pkg, key string, user []byte) (rejected *storage.Result, _ error) {
	if !bytes.Contains(user, storage.GroupMark) {
		return nil, nil
	}
	own, rollout := storage.DeploymentGuards(user), readGuardedFields(user).Rollout
	mark := fmt.Appendf(nil, `%s"%s"`, storage.GroupMark, rollout.Group)
	err := storage.ByPackage.Scan(a.tx, pkg, "", func(other string) (bool, error) {
		member, err := a.load(storage.DeploymentKey(other))
		if _, deleting := cutDeletionMark(member.observed); err != nil || deleting {
			return true, err
		}
		theirs := storage.DeploymentGuards(member.user)
		switch {
		case other == key, !bytes.Contains(member.user, mark):
		case theirs.Protected != own.Protected:
			rejected = a.rejectionOfField(model.CodeInvalid, "rollout.group",
				"the members of group %s must all be protected, or none, but %q and %q would differ", rollout.Group, key, other)
		case theirs.Version != own.Version && rollout.ReturnTo == 0 && readGuardedFields(member.user).Rollout.ReturnTo == 0:
			rejected = a.rejectionOfField(model.CodeInvalid, "package_version", "the members of group %s must have one pin, but %q would have %s and %q %s; change them together",
				rollout.Group, key, cmp.Or(own.Version, model.Latest), other, cmp.Or(theirs.Version, model.Latest))
		}
		return rejected == nil, nil
	})
	return rejected, err
}

// checkGroupsTogether is checkGroup for the result of several puts.
func (a *applier) checkGroupsTogether(puts []storage.PutDeployment) (*storage.Result, error) {
	if isUsed, err := storage.UsesVersions(a.tx); err != nil || !isUsed {
		return nil, err
	}
	checked := map[string]bool{}
	for _, put := range puts {
		d, err := a.load(storage.DeploymentKey(put.Key))
		if err != nil {
			return nil, err
		}
		rollout := readGuardedFields(d.user).Rollout
		group := put.Package + "/" + rollout.Group
		if checked[group] {
			continue
		}
		checked[group] = rollout.ReturnTo == 0 // all others agree with such a member, and so with each other
		rejected, err := a.checkGroup(put.Package, put.Key, d.user)
		if err != nil {
			return nil, err
		}
		if rejected != nil {
			return new(inSubject(*rejected, put)), nil
		}
	}
	return nil, nil
}

// countDeployment is countChange for a deployment. A version counts once, for as long as some deployment pins it. A
// rollback to a pin may exceed the project's limits.
func (a *applier) countDeployment(c storage.PutDeployment, old stored, change guardChange, project string) (*storage.Result, error) {
	if change.oldPin == change.newPin {
		return a.countChange(storage.KindDeployment, old, project, c.Document)
	}
	released, err := a.usageOfOnlyPin(c.Key, change.oldPin)
	if err != nil {
		return nil, err
	}
	taken, err := a.usageOfOnlyPin(c.Key, change.newPin)
	if err != nil {
		return nil, err
	}
	less := storage.UsageOf(storage.KindDeployment, old.observed, old.user).Plus(released)
	more := storage.UsageOf(storage.KindDeployment, nil, c.Document).Plus(taken)
	if readGuardedFields(c.Document).Rollout.ReturnTo == 0 {
		return a.moveUsage(old.project, less, project, more)
	}
	unlimited := applier{tx: a.tx, leads: true}
	return unlimited.moveUsage(old.project, less, project, more)
}

// usageOfOnlyPin returns the usage of a version, unless a deployment other than this one pins it. pin may be "".
func (a *applier) usageOfOnlyPin(key, pin string) (none model.ProjectUsage, _ error) {
	if pin == "" {
		return none, nil
	}
	pinning, err := a.names(storage.ByPin, pin, 2)
	if err != nil || slices.ContainsFunc(pinning, func(other string) bool { return other != key }) {
		return none, err
	}
	document, err := a.tx.Get([]byte(storage.VersionPrefix + pin))
	return storage.VersionUsage(document), err
}

// storeGuards writes what follows from a deployment's guards: its index key, and the format of the state.
func (a *applier) storeGuards(key string, change guardChange) error {
	if change.stated.AreStated() {
		if _, err := a.raiseFormatTo(storage.VersionsFormat); err != nil {
			return err
		}
	}
	return a.reindex(storage.ByPin, key, strings.Fields(change.oldPin), strings.Fields(change.newPin))
}

// unpin releases the version of a deployment whose deletion begins.
func (a *applier) unpin(key string, old stored) error {
	if storage.DeploymentGuards(old.user).Version == "" {
		return nil
	}
	_, pin, err := pinOf(old)
	if err != nil {
		return fmt.Errorf("read deployment %s: %w", key, err)
	}
	released, err := a.usageOfOnlyPin(key, pin)
	if err != nil {
		return err
	}
	if _, err := a.moveUsage(old.project, released, old.project, model.ProjectUsage{}); err != nil {
		return err
	}
	return a.reindex(storage.ByPin, key, strings.Fields(pin), nil)
}
