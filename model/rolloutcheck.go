package model

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

const (
	// CheckFailures is how many calls of a check must fail in a row before the rollout fails.
	CheckFailures = 3
	// MaxCheckDataBytes limits RolloutCheck.Data, which every revision of the deployment stores.
	MaxCheckDataBytes = 4096
)

// RolloutCheck is a call that the leader repeats in each cluster that has just changed.
type RolloutCheck struct {
	// Method is the name of a function binding. The method must be safe to repeat.
	Method string `json:"method"`
	// Data is the payload.
	Data string `json:"data,omitempty"`
	// Object is the id of the object. It is empty for a stateless method.
	Object string `json:"object,omitempty"`
}

// Check returns the check of the deployment's rollouts, or nil if they have none.
func (d *Deployment) Check() *RolloutCheck {
	if d.Rollout == nil {
		return nil
	}
	return d.Rollout.Check
}

func (c *checker) rolloutCheck(check *RolloutCheck) {
	if check == nil {
		return
	}
	c.enter("check")
	defer c.leave()
	c.name("method", check.Method)
	if len(check.Data) > MaxCheckDataBytes {
		c.reportAt("data", "must have at most %d bytes, has %d", MaxCheckDataBytes, len(check.Data))
	}
	if _, err := ObjectID(check.Object); check.Object != "" && err != nil {
		c.reportAt("object", "%v", err)
	}
}

// CheckProblem returns why the leader could never make the call of the deployment's check, or nil.
// p is the deployment's package.
func (d *Deployment) CheckProblem(p *Package) *Problem {
	check := d.Check()
	class, exists := d.ClassIn(p)
	if check == nil || !exists {
		return nil // the store refuses a deployment without its class
	}
	problem := func(member, format string, args ...any) *Problem {
		return &Problem{Path: "rollout.check." + member, Message: fmt.Sprintf(format, args...)}
	}
	var names []string
	var method *FunctionBinding
	modules := false
	for i, b := range class.FunctionBindings {
		names, modules = append(names, b.Name), modules || d.runsModule(p, b.FunctionKey)
		if b.Name == check.Method {
			method = &class.FunctionBindings[i]
		}
	}
	switch {
	case len(names) == 0:
		return problem("method", "class %s has no methods", d.ClassKey)
	case method == nil:
		return problem("method", "class %s has no method %s; it has %s", d.ClassKey, decode.Quote(check.Method), NameList(names))
	case modules && !d.runsModule(p, method.FunctionKey):
		return problem("method", "method %s runs in a container, and its class also has modules, so only the platform's gateway can call it: choose a method of a module", method.Name)
	case method.Stateless && check.Object != "":
		return problem("object", "method %s is stateless, and takes no object", method.Name)
	case !method.Stateless && check.Object == "":
		return problem("object", "method %s needs an object: name one that nothing else uses, such as rollout-check", method.Name)
	}
	return nil
}

// CheckLost returns the problem that the deployment's check gets if its package changes from before to
// after, or nil.
func (d *Deployment) CheckLost(before, after *Package) *Problem {
	problem := d.CheckProblem(after)
	if problem == nil || d.CheckProblem(before) != nil {
		return nil
	}
	problem.Path = "deployment/" + d.Key + ": " + problem.Path
	problem.Message = "can only fail with the new package: " + problem.Message
	return problem
}

// runsModule reports whether the deployment runs a function from a WebAssembly module.
func (d *Deployment) runsModule(p *Package, key string) bool {
	var config *ProvisionConfig
	if own := slices.IndexFunc(d.Functions, func(f FunctionDeploymentSpec) bool { return f.FunctionKey == key }); own >= 0 {
		config = d.Functions[own].ProvisionConfig
	}
	if i := slices.IndexFunc(p.Functions, func(f Function) bool { return f.Key == key }); config == nil && i >= 0 {
		config = p.Functions[i].ProvisionConfig
	}
	return config != nil && config.WasmModuleURL != nil && *config.WasmModuleURL != ""
}
