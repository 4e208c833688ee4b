package classes

import (
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// DeployScript compiles a script, sets it as the code of its class, and deploys the class. Settings that the request
// does not name keep their stored values.
func (h *Handlers) DeployScript(rq web.Request) error {
	scripting, in, err := h.script(rq, true)
	if err != nil {
		return err
	}
	module, done, err := build(rq, scripting, in)
	if done || err != nil {
		return err
	}
	id, err := keepScript(rq, in, module)
	if err != nil {
		return err
	}
	answer := scriptAnswer{Success: true, ArtifactID: id, ArtifactURL: urlOf(rq.Node, id), Message: "Script deployed successfully"}
	c, err := storeScripted(rq, in, answer.ArtifactURL)
	// The leader's dispatcher also writes to the deployment, so the deployment's version may change between our read
	// and our write. Try again in that case.
	for attempt := 1; model.CodeOf(err) == model.CodeFailedPrecondition && attempt < web.MaxUpdateAttempts; attempt++ {
		c, err = storeScripted(rq, in, answer.ArtifactURL)
	}
	if err != nil {
		return err
	}
	answer.DeploymentKey = c.deployment.Key
	warnScripted(rq, c, in)
	if d := &c.deployment; d.PackageVersion != "" {
		rq.Warn(fmt.Sprintf("deployment %s stays pinned to version %s, so it does not get this script", d.Key, d.PackageVersion))
	}
	if answer.Errors = waitReasons(rq, c); answer.Errors != nil {
		answer.Success, answer.Message = false, "The script is stored, but the change waits"
	}
	return answerScript(rq, answer)
}

// storedScript holds the package and the deployment that DeployScript has stored, and the log index of that write.
type storedScript struct {
	pkg        model.Package
	deployment model.Deployment
	command    storage.PutDeployment
	index      uint64
}

// storeScripted sets the URL of a script's module in the stored package and deployment, and creates them if they do not
// exist.
func storeScripted(rq web.Request, in scriptRequest, url string) (c storedScript, err error) {
	p, d := &c.pkg, &c.deployment
	var before []model.Problem
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		version := "1.0.0"
		if *p, err = web.ReadStored(r, storage.PackageKey(in.PackageName), model.ParsePackage); model.CodeOf(err) == model.CodeNotFound {
			*p = model.Package{Name: in.PackageName, Version: &version}
		} else if err != nil {
			return err
		}
		key := in.PackageName + "-" + in.ClassKey
		*d, _, err = web.ReadDeployment(r, key)
		if d.PackageName != in.PackageName || d.ClassKey != in.ClassKey || d.DeletionRequestedAt != nil {
			*d = model.Deployment{Key: key, PackageName: in.PackageName, ClassKey: in.ClassKey}
		}
		before = append(p.Validate(), d.Validate()...)
		return err
	}); err != nil {
		return c, err
	}
	in.intoDeployment(d, p, in.intoPackage(p, url))
	problems := append(p.Validate(), d.Validate()...)
	if model.Unrunnable(model.Invalid(problems)) != nil {
		problems = model.AddedUnrunnable(problems, before) // as in allowStored
	}
	if err := model.Invalid(problems); err != nil {
		return c, err
	}
	if err := plans.CheckGroups(rq, manifest.Set{Packages: []model.Package{*p}, Deployments: []model.Deployment{*d}}); err != nil {
		return c, err
	}
	put, err := storage.NewPutPackage(*p, storage.Upsert, p.ResourceVersion)
	if err != nil {
		return c, err
	}
	if c.command, err = storage.NewPutDeployment(*d, storage.Upsert, d.ResourceVersion); err != nil {
		return c, err
	}
	c.command.KeepOwner = true
	res, err := rq.Apply(storage.Together{Commands: []storage.Command{put, c.command}}, "")
	c.index = res.Index
	return c, err
}

// functionKey is the key that the platform gives the function of a script.
func (in scriptRequest) functionKey() string { return in.PackageName + "-" + in.ClassKey + "-wasm" }

// intoPackage adds the script's class and function to a package, or updates them, and returns the function.
func (in scriptRequest) intoPackage(p *model.Package, url string) model.Function {
	f := element(&p.Functions, func(f model.Function) bool { return f.Key == in.functionKey() })
	f.Key, f.FunctionType, f.ProvisionConfig = in.functionKey(), model.FunctionWASM, withModule(f.ProvisionConfig, &url)
	class := element(&p.Classes, func(c model.Class) bool { return c.Key == in.ClassKey })
	class.Key = in.ClassKey
	class.FunctionBindings = in.bindings(class.FunctionBindings)
	p.SetDefaults()
	return *f
}

// bindings returns the new bindings of the script's class: those that the request names, and the stored bindings of
// other functions. If the request names none, the script keeps its stored bindings.
func (in scriptRequest) bindings(stored []model.FunctionBinding) []model.FunctionBinding {
	ours := func(b model.FunctionBinding) bool { return b.FunctionKey == in.functionKey() }
	named := in.FunctionBindings
	if len(named) == 0 {
		if slices.ContainsFunc(stored, ours) {
			return stored
		}
		named = []scriptBinding{{Name: in.ClassKey}} // as the platform does
	}
	var all []model.FunctionBinding
	for _, n := range named {
		b := model.FunctionBinding{Name: n.Name}
		if at := slices.IndexFunc(stored, func(b model.FunctionBinding) bool { return b.Name == n.Name }); at >= 0 {
			b = stored[at]
		}
		if b.FunctionKey = in.functionKey(); n.Stateless != nil {
			b.Stateless = *n.Stateless
		}
		all = append(all, b)
	}
	for _, b := range stored {
		if !ours(b) && !slices.ContainsFunc(named, func(n scriptBinding) bool { return n.Name == b.Name }) {
			all = append(all, b)
		}
	}
	return all
}

// intoDeployment makes a deployment run the function of a script.
func (in scriptRequest) intoDeployment(d *model.Deployment, p *model.Package, f model.Function) {
	if len(in.TargetEnvs) > 0 {
		d.TargetEnvs = in.TargetEnvs
	}
	if d.PackageVersion != "" { // only a promotion or an apply moves a pin
		return
	}
	// A deployment that lists its own functions does not take them from the package, so set the new module in that list
	// too.
	if len(d.Functions) > 0 {
		own := element(&d.Functions, func(own model.FunctionDeploymentSpec) bool { return own.FunctionKey == f.Key })
		if own.FunctionKey == "" {
			*own = f.Spec()
		}
		own.ProvisionConfig = withModule(own.ProvisionConfig, f.ProvisionConfig.WasmModuleURL)
	}
	// A rollback has pinned the deployment to an earlier revision. Deploying new code removes the pin, as applying a
	// new file does.
	if d.PinnedTo() != 0 {
		d.MarkReturn(0)
		if d.CopiesFunctions(p) {
			d.Functions = nil
		}
	}
	d.SetDefaults()
}

// element returns the first element of a list that matches. If none does, it appends an empty one.
func element[T any](list *[]T, matches func(T) bool) *T {
	at := slices.IndexFunc(*list, matches)
	if at < 0 {
		at, *list = len(*list), append(*list, *new(T))
	}
	return &(*list)[at]
}

// withModule returns a copy of a function's configuration, changed to run the module at url and no container image.
func withModule(stored *model.ProvisionConfig, url *string) *model.ProvisionConfig {
	var c model.ProvisionConfig
	if stored != nil {
		c = *stored
	}
	c.WasmModuleURL, c.ContainerImage = url, nil
	return &c
}

// warnScripted adds the usual warnings for a write of the package and the deployment. It also warns about settings that
// keep calls from reaching the script.
func warnScripted(rq web.Request, c storedScript, in scriptRequest) {
	d, p := c.deployment, c.pkg
	p.Deployments = []model.Deployment{d}
	rq.WarnFunctionMistakes(model.Manifest{Package: &p, Deployments: p.Deployments})
	rq.WarnIneffective(p.Ineffective())
	plans.WarnUnusedNames(rq, d)
	plans.WarnTargets(rq, c.index, c.command)
	class := element(&p.Classes, func(c model.Class) bool { return c.Key == in.ClassKey })
	if len(in.FunctionBindings) == 0 && !slices.ContainsFunc(class.FunctionBindings, func(b model.FunctionBinding) bool {
		return b.FunctionKey == in.functionKey() && b.Name != in.ClassKey
	}) {
		rq.Warn("function_bindings: name the methods of the script; without them, only a method named " + in.ClassKey + " can be called")
	}
	for _, place := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
		o := d.EnvOverrides[place]
		own := o.Apply([]model.FunctionDeploymentSpec{{FunctionKey: in.functionKey()}})[0].ProvisionConfig
		if own != nil && (own.WasmModuleURL != nil || own.ContainerImage != nil) {
			rq.Warn("env_overrides: " + place + " names code of its own, and does not get this script")
		}
	}
}

// waitReasons returns why the rollout of a stored script waits for a user, and what the user can do, or nil if it does
// not wait. It also adds the plan's warnings to the response.
func waitReasons(rq web.Request, c storedScript) []string {
	if rq.Node.PlanInput == nil {
		return nil
	}
	var subject plans.Subject
	var planned plans.Answer
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale, MinIndex: c.index}, func(r storage.Reader) (err error) {
		subject, err = plans.ReadSubject(r, c.deployment.Key)
		return err
	})
	if err == nil {
		err = rq.WaitForClusterView(c.index)
	}
	if err == nil {
		planned, err = plans.Make(rq, subject, false)
	}
	if planned.Warning != "" {
		rq.Warn(planned.Warning)
	}
	switch rollout := c.deployment.Rollout; {
	case err != nil:
		rq.Warn("it is not known whether the change waits: see oprc-pm rollout status " + c.deployment.Key)
	case planned.Reason != "":
		rq.Warn("it cannot be planned yet: " + planned.Message)
	case planned.Waits != "":
		return append([]string{"the change waits: " + planned.Waits}, planned.Ways...)
	case rollout != nil && rollout.Paused && slices.ContainsFunc(planned.Changes, plans.ChangesUnit):
		return []string{"the change waits: the rollout is paused", "go on: oprc-pm rollout resume " + c.deployment.Key}
	}
	return nil
}
