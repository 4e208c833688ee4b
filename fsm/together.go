package fsm

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// applyTogether runs commands on an overlay, where they see each other's changes, and writes the
// changes only if all commands are accepted. The rules that span several documents are checked at
// the end: no deployed class may be removed, and the members of a group must agree.
func (a *applier) applyTogether(p storage.Proposal, c storage.Together) (storage.Result, error) {
	trial := overlay.New(a.tx)
	b := applier{tx: trial, index: a.index, term: a.term, maxEvents: a.maxEvents, together: true}
	all := storage.Result{Index: a.index, Outcome: storage.Unchanged}
	var changed []storage.PutPackage
	var deployments []storage.PutDeployment
	var versions []storage.PutVersion
	for _, command := range c.Commands {
		p.Command = command
		result, err := b.apply(p)
		if err != nil {
			return storage.Result{}, err
		}
		if result.Code != "" {
			return inSubject(result, command), nil
		}
		if result.Outcome == storage.Unchanged {
			continue
		}
		all.Outcome = storage.Updated
		switch c := command.(type) {
		case storage.PutPackage:
			if result.Outcome == storage.Updated && !c.Force {
				changed = append(changed, c)
			}
		case storage.PutDeployment:
			deployments = append(deployments, c)
		case storage.PutVersion:
			versions, b.imports = append(versions, c), b.imports || c.Imported
		}
	}
	if rejected, err := b.checkGroupsTogether(deployments); rejected != nil || err != nil {
		return deref(rejected), err
	}
	for _, version := range versions { // only now is it known which versions are pinned
		if err := b.pruneAfter(version); err != nil {
			return storage.Result{}, err
		}
	}
	for _, pkg := range changed {
		rejected, err := b.checkDeployedClasses(pkg)
		if err != nil {
			return storage.Result{}, err
		}
		if rejected != nil {
			return inSubject(*rejected, pkg), nil
		}
	}
	if rejected, err := b.checkGrowthTogether(); rejected != nil || err != nil {
		return deref(rejected), err
	}
	a.events = append(a.events, b.events...)
	return all, trial.Write(a.tx)
}

// inSubject adds to a rejection which of several documents it is about.
func inSubject(r storage.Result, command storage.Command) storage.Result {
	kind, name := subjectOf(command)
	r.Message = fmt.Sprintf("%s %q: %s", kind, name, r.Message)
	return r
}

// subjectOf names the document that a command of a Together changes.
func subjectOf(command storage.Command) (kind, name string) {
	switch c := command.(type) {
	case storage.PutPackage:
		return "package", c.Name
	case storage.PutVersion:
		return "version", c.Package + "@" + c.Version
	case storage.PutDeployment:
		return "deployment", c.Key
	default:
		return "", ""
	}
}

// together checks that a Together holds only allowed commands, and changes each document only once,
// because a resource version must identify one content.
func (c *storableCheck) together(command storage.Together) {
	seen := map[[2]string]bool{}
	for _, part := range command.Commands {
		kind, name := subjectOf(part)
		if kind == "" {
			c.fail("%T cannot be a part of several changes", part)
		}
		if seen[[2]string{kind, name}] {
			c.fail("%s %q is changed twice", kind, name)
		}
		seen[[2]string{kind, name}] = true
		c.command(part)
	}
	if len(command.Commands) == 0 {
		c.fail("there is no change")
	}
}

// appendTogether appends, for each command, its kind, its key and its payload.
func appendTogether(b []byte, c storage.Together) ([]byte, error) {
	b = binary.AppendUvarint(b, uint64(len(c.Commands)))
	for _, command := range c.Commands {
		if kind, _ := subjectOf(command); kind == "" {
			return nil, model.Errorf(model.CodeInvalid, "%T cannot be a part of several changes", command)
		}
		k, key, payload, err := appendCommand(nil, command)
		if err != nil {
			return nil, err
		}
		b = appendText(appendText(append(b, byte(k)), key), payload)
	}
	return b, nil
}

func (d *decoder) together() storage.Command {
	var c storage.Together
	for n := d.count(3); n > 0 && d.err == nil; n-- {
		if command := d.part(kindPutPackage, kindPutPackageForced, kindPutVersion, kindPutDeployment, kindPutDeploymentKept); command != nil {
			c.Commands = append(c.Commands, command)
		}
	}
	return c
}

// part reads one of several commands: its kind, its key and its payload. It returns nil if the kind is not allowed.
func (d *decoder) part(allowed ...kind) storage.Command {
	k, key := kind(d.byte()), string(d.text())
	part := decoder{rest: d.text()}
	if !slices.Contains(allowed, k) {
		d.fail(fmt.Errorf("command of kind %d among several: it was written by a newer release", k))
		return nil
	}
	command := part.command(k, key)
	if err := part.finish(); err != nil {
		d.fail(err)
	}
	return command
}
