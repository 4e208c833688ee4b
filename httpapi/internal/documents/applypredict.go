package documents

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// prediction is the predicted result of storing a manifest, based on one view of the store.
type prediction struct {
	index uint64
	// version is a hash of the user-written fields of all stored objects that the manifest names.
	version uint64
	things  []predictedObject
	kept    []manifest.Kept
	// doubts are problems that do not prevent storing: values that no cluster can run, names of
	// functions that a stored package doesn't define, and groups that hold their releases.
	doubts []model.Problem
	// subjects are the deployments to plan. omitted counts, per package, those that are skipped
	// because there are too many.
	subjects []plans.Subject
	omitted  map[string]int
	// effects holds what the write to each cluster causes.
	effects map[string]model.ClusterEffects
	// apart is true if some node runs a release that cannot apply several changes atomically.
	apart bool
}

// predictedObject is the predicted outcome for one object.
type predictedObject struct {
	kind, name string
	command    storage.Command
	outcome    storage.Outcome
	// before is the stored version, or 0 if there is none.
	before uint64
	// was and is hold the object before and after the change, as YAML.
	was, is string
}

func (f *predictedObject) id() string { return f.kind + "/" + f.name }

// change is a command that makes one part of the predicted changes.
type change struct {
	what     string
	resource access.Resource
	command  storage.Command
}

// predict reads the stored state, and runs the changes on an overlay of it.
func predict(rq web.Request, a *application) (prediction, error) {
	var f prediction
	if rq.Node.NewMachine == nil || rq.Node.PlanInput == nil {
		return f, plans.ErrNoPlans()
	}
	info, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		f = prediction{omitted: map[string]int{}, effects: map[string]model.ClusterEffects{}}
		return f.look(rq, a, r)
	})
	f.index = info.Index
	return f, err
}

func (f *prediction) look(rq web.Request, a *application, r storage.Reader) error {
	set, stored := a.Set, web.StoredIn{Reader: r}
	// Work on copies: the values that are kept depend on the stored state, which may differ on the
	// next call.
	set.Clusters, set.Deployments = slices.Clone(set.Clusters), slices.Clone(set.Deployments)
	added, err := set.Unrunnable(context.Background(), stored)
	if err != nil {
		return err
	}
	if !a.force {
		if err := model.Invalid(added); err != nil {
			return err
		}
	}
	for _, doubt := range set.Doubts {
		f.doubts = append(f.doubts, doubt.Problems...)
	}
	f.doubts = append(f.doubts, a.functions.StoredProblems(context.Background(), stored)...)
	taken := map[string]bool{}
	if f.kept, err = set.KeepSwitches(context.Background(), stored, func(present, wanted model.Deployment) error {
		taken[wanted.Key] = a.takeOver || set.Describes(present.PackageName)
		return nil
	}); err != nil {
		return err
	}
	held, err := plans.GroupProblems(rq.Node, r, set)
	if err != nil {
		return a.withLines(err)
	}
	for _, p := range held {
		p.Line = a.line(p.Path, "")
		f.doubts = append(f.doubts, p)
	}
	if err := f.compare(&set, r, a.force, taken); err != nil {
		return a.locate(err)
	}
	if i := slices.IndexFunc(f.things, func(one predictedObject) bool { return one.kind == "package" || one.kind == "deployment" }); i >= 0 {
		f.apart = lacksTogether(rq.Node, f.things[i].command)
	}
	return f.pretend(rq, a, r)
}

// compare builds the commands, and the YAML before and after them.
func (f *prediction) compare(set *manifest.Set, r storage.Reader, force bool, taken map[string]bool) error {
	digest := sha256.New()
	add := func(one predictedObject, key []byte, is string, err error, was func(document []byte) (string, error)) error {
		if err != nil {
			return err
		}
		document, err := r.Get(key)
		if err != nil {
			return err
		}
		var user []byte
		if document != nil {
			document = bytes.Clone(document)
			one.before = storage.ResourceVersion(document)
			if _, user, err = storage.SplitDocument(document); err == nil {
				one.was, err = was(document)
			}
			if err != nil {
				return fmt.Errorf("read %s: %w", key, err)
			}
		}
		one.is = is
		_, _ = fmt.Fprintf(digest, "%q %t %q\n", key, document != nil, user) // writing to a hash never fails
		f.things = append(f.things, one)
		return nil
	}
	var errs []error
	for _, c := range set.Clusters {
		one, is, err := predictCluster(&c, r)
		if err == nil {
			f.effects[c.Name], err = plans.EffectsOf(r, c)
		}
		errs = append(errs, add(one, storage.ClusterKey(c.Name), is, err, asText(model.ParseCluster, manifest.EncodeCluster)))
	}
	for _, p := range set.Packages {
		command, err := storage.NewPutPackage(p, storage.Upsert, 0)
		command.Force = force
		is, unwritten := manifest.Text(p, model.EncodePackage)
		errs = append(errs, add(predictedObject{kind: "package", name: p.Name, command: command}, storage.PackageKey(p.Name), is, errors.Join(err, unwritten), asText(model.ParsePackage, model.EncodePackage)))
	}
	for _, d := range set.Deployments {
		command, err := storage.NewPutDeployment(d, storage.Upsert, 0)
		command.KeepOwner = !taken[d.Key]
		is, unwritten := manifest.Text(d, model.EncodeDeployment)
		errs = append(errs, add(predictedObject{kind: "deployment", name: d.Key, command: command}, storage.DeploymentKey(d.Key), is, errors.Join(err, unwritten), asText(model.ParseDeployment, model.EncodeDeployment)))
	}
	for _, state := range set.States {
		command, err := storage.NewUpdateRuntimeState(state, 0)
		is, unwritten := manifest.Text(state, model.EncodeRuntimeState)
		errs = append(errs, add(predictedObject{kind: "runtime-state", name: state.Key, command: command}, storage.RuntimeStateKey(state.Key), is, errors.Join(err, unwritten), asText(model.ParseRuntimeState, model.EncodeRuntimeState)))
	}
	// Limit the digits to what every ETag parser accepts.
	f.version = 1 + binary.BigEndian.Uint64(digest.Sum(nil))%1e18
	return errors.Join(errs...)
}

// predictCluster returns the change to a cluster, which depends on its manager. It completes c as it will be stored.
func predictCluster(c *model.Cluster, r storage.Reader) (predictedObject, string, error) {
	one := predictedObject{kind: "cluster", name: c.Name}
	present, err := web.StoredIn{Reader: r}.GetCluster(context.Background(), c.Name)
	if err != nil && model.CodeOf(err) != model.CodeNotFound {
		return one, "", err
	}
	c.ManagedBy = model.ManagedByAPI
	c.KeepWindow(present)
	if present.ManagedBy == model.ManagedByConfig {
		if err := OnlySwitched(present, c); err != nil {
			return one, "", err
		}
	}
	one.command, err = storage.NewPutCluster(*c, storage.Upsert, 0)
	if err != nil {
		return one, "", err
	}
	is, err := manifest.Text(*c, manifest.EncodeCluster)
	return one, is, err
}

func asText[T any](parse func([]byte) (T, error), encode func(T) ([]byte, error)) func([]byte) (string, error) {
	return func(document []byte) (string, error) {
		v, err := parse(document)
		if err != nil {
			return "", err
		}
		return manifest.Text(v, encode)
	}
}

// pretend determines the outcome for each object, and which deployments to plan afterwards.
func (f *prediction) pretend(rq web.Request, a *application, r storage.Reader) error {
	changes := f.changes(false)
	commands := make([]storage.Command, len(changes))
	for i, c := range changes {
		if err := refuseLarge(c.command); err != nil {
			return err
		}
		commands[i] = c.command
	}
	after, results, err := pretend(rq, r, commands)
	if err != nil {
		if len(results) < len(changes) {
			err = changes[len(results)].refused(err)
		}
		return a.locate(err)
	}
	for i := range f.things {
		if err := f.things[i].judge(after); err != nil {
			return err
		}
	}
	return f.collect(after)
}

// judge determines an object's outcome from whether its version changed.
func (f *predictedObject) judge(after storage.Reader) error {
	document, err := after.Get(f.key())
	if err != nil {
		return err
	}
	switch {
	case f.before == 0:
		f.outcome = storage.Created
	case document != nil && storage.ResourceVersion(document) != f.before:
		f.outcome = storage.Updated
	default:
		f.outcome = storage.Unchanged
	}
	return nil
}

func (f *predictedObject) key() []byte {
	switch f.kind {
	case "cluster":
		return storage.ClusterKey(f.name)
	case "package":
		return storage.PackageKey(f.name)
	case "deployment":
		return storage.DeploymentKey(f.name)
	}
	return storage.RuntimeStateKey(f.name)
}

// collect reads the manifest's deployments, and the deployments of its packages.
func (f *prediction) collect(after storage.Reader) error {
	seen, subjects := map[string]bool{}, plans.NewSubjects(after)
	add := func(key, would, pkg string) error {
		if seen[key] {
			return nil
		}
		seen[key] = true
		if len(f.subjects) >= plans.MaxPackagePlans {
			f.omitted[pkg]++
			return nil
		}
		subject, err := subjects.Read(key)
		subject.Would = would
		f.subjects = append(f.subjects, subject)
		return err
	}
	for _, one := range f.things {
		if one.kind == "deployment" {
			if err := add(one.name, wouldWord(one.outcome), one.command.(storage.PutDeployment).Package); err != nil {
				return err
			}
		}
	}
	for _, one := range f.things {
		if one.kind != "package" || one.outcome != storage.Updated {
			continue
		}
		if err := storage.ByPackage.Scan(after, one.name, "", func(key string) (bool, error) {
			return true, add(key, plans.WouldNothing, one.name)
		}); err != nil {
			return err
		}
	}
	return nil
}

// changes returns the commands, in order. Packages and deployments are validated by their combined
// result and stored atomically. If they are too large for that, they are divided between packages, or
// else as inParts says. exactly is for changes that the user previewed: only changed documents are
// sent, and each must still have its previewed version.
func (f *prediction) changes(exactly bool) []change {
	var clusters, changes, states []change
	var together []storage.Command
	held := 0
	flush := func() {
		names := make([]string, len(together))
		for i, command := range together {
			names[i] = "deployment/" + web.NameOf(command)
			if _, is := command.(storage.PutPackage); is {
				names[i] = "package/" + web.NameOf(command)
			}
		}
		if len(together) > 0 {
			changes = append(changes, change{model.NameList(names), access.Deployments, asOne(together)})
		}
		together, held = nil, 0
	}
	for _, group := range f.groups() {
		var commands []storage.Command
		if exactly {
			group = slices.DeleteFunc(group, func(one *predictedObject) bool { return one.outcome == storage.Unchanged })
		}
		for _, one := range group {
			commands = append(commands, one.command)
			if exactly {
				commands[len(commands)-1] = one.exactly()
			}
		}
		switch {
		case len(group) == 0:
		case group[0].kind == "cluster":
			clusters = append(clusters, change{group[0].id(), access.Clusters, commands[0]})
		case group[0].kind == "runtime-state":
			states = append(states, change{group[0].id(), access.RuntimeStates, commands[0]})
		default:
			for _, part := range inParts(commands, func(i int) storage.Outcome { return group[i].byText() }, f.apart) {
				if f.apart || held+sizeOf(part...) > plans.MaxTogether {
					flush()
				}
				together, held = append(together, part...), held+sizeOf(part...)
			}
		}
	}
	flush()
	return slices.Concat(clusters, changes, states)
}

// byText returns the outcome that the texts before and after the change suggest.
func (f *predictedObject) byText() storage.Outcome {
	switch {
	case f.before == 0:
		return storage.Created
	case f.was != f.is:
		return storage.Updated
	}
	return storage.Unchanged
}

// groups returns the objects in order. A package and its deployments form one group. So do the members
// of the rollout groups of a package that the manifest lacks. Every other object is a group of its own.
func (f *prediction) groups() [][]*predictedObject {
	var groups [][]*predictedObject
	at := map[string]int{}
	for i := range f.things {
		one := &f.things[i]
		switch c := one.command.(type) {
		case storage.PutPackage:
			at[c.Name] = len(groups)
		case storage.PutDeployment:
			if group, described := at[c.Package]; described { // packages come before deployments
				groups[group] = append(groups[group], one)
				continue
			}
			if isMember(c) {
				at[c.Package] = len(groups)
			}
		}
		groups = append(groups, []*predictedObject{one})
	}
	return groups
}

// exactly returns the command with the precondition that the object is unchanged.
func (f *predictedObject) exactly() storage.Command {
	mode := storage.Update
	if f.before == 0 {
		mode = storage.Create
	}
	switch c := f.command.(type) {
	case storage.PutCluster:
		c.Mode, c.IfMatch = mode, f.before
		return c
	case storage.PutPackage:
		c.Mode, c.IfMatch = mode, f.before
		return c
	case storage.PutDeployment:
		c.Mode, c.IfMatch = mode, f.before
		return c
	case storage.UpdateRuntimeState:
		c.IfMatch = f.before
		return c
	}
	return f.command
}

// refused prefixes a rejection with the object's kind and name, as a storage.Together does.
func (c change) refused(err error) error {
	refused := *web.AsModelError(err)
	switch command := c.command.(type) {
	case storage.PutCluster:
		refused.Message = model.About("cluster", command.Name) + ": " + refused.Message
	case storage.PutPackage:
		refused.Message = model.About("package", command.Name) + ": " + refused.Message
	case storage.PutDeployment:
		refused.Message = model.About("deployment", command.Key) + ": " + refused.Message
	case storage.UpdateRuntimeState:
		refused.Message = fmt.Sprintf("runtime-state %q: %s", command.Key, refused.Message)
	}
	return &refused
}

// OnlySwitched refuses any change to a cluster from the configuration, except cordoning,
// draining and its window.
func OnlySwitched(present model.Cluster, c *model.Cluster) error {
	// Omitting these fields from the document is not a change.
	c.ManagedBy, c.Detected = model.ManagedByConfig, present.Detected
	present.Cordoned, present.Draining = c.Cordoned, c.Draining
	present.Window, present.PreviousWindow = c.Window, c.PreviousWindow
	before, err := model.EncodeCluster(present)
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	after, err := model.EncodeCluster(*c)
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	if !bytes.Equal(before, after) {
		return model.Errorf(model.CodeConflict,
			"%s is managed by the configuration of the nodes; only cordoned, draining and window can be changed here", model.About("cluster", c.Name))
	}
	return nil
}
