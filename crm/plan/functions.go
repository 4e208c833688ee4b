package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// resolveFunctions returns the functions that the deployment names, or those that
// the class binds, each once, in order.
func resolveFunctions(d *model.Deployment, p *model.Package, class model.Class) ([]model.FunctionDeploymentSpec, error) {
	functions := []model.FunctionDeploymentSpec{}
	seen := map[string]bool{}
	add := func(spec model.FunctionDeploymentSpec) {
		if !seen[spec.FunctionKey] {
			seen[spec.FunctionKey] = true
			functions = append(functions, spec)
		}
	}
	for _, spec := range d.Functions {
		add(spec)
	}
	if len(d.Functions) > 0 {
		return functions, nil
	}
	for _, binding := range class.FunctionBindings {
		i := slices.IndexFunc(p.Functions, func(f model.Function) bool { return f.Key == binding.FunctionKey })
		if i < 0 {
			return nil, Errorf(ReasonFunctionNotFound, "package %s has no function %s, which class %s binds as %s",
				p.Name, binding.FunctionKey, class.Key, binding.Name)
		}
		add(p.Functions[i].Spec())
	}
	return functions, nil
}

// refuseLostFunctions returns an error if a change leaves a method of the class without a function, although all
// methods had one in the last revision. It accepts a deployment that has always listed only some functions of its
// class, because that deployment's units must keep running.
func (in *Input) refuseLostFunctions(class model.Class) error {
	d := &in.Deployment
	if in.LastRevision == nil || len(d.Functions) == 0 {
		return nil
	}
	lost := class.MethodsWithout(d.Functions)
	if len(lost) == 0 {
		return nil
	}
	before, known := Complete(*in.LastRevision, d.Project, class)
	if !known || len(before.Class.MethodsWithout(before.Deployment.Functions)) > 0 {
		return nil
	}
	return Errorf(ReasonFunctionNotFound, "%s", withoutFunctionText(class, lost))
}

// MethodsWarning says which methods of the plan have no function, or returns "".
func (p *Plan) MethodsWarning() string {
	lost := p.ClassSpec.MethodsWithout(p.Functions)
	if len(lost) == 0 {
		return ""
	}
	return withoutFunctionText(p.ClassSpec, lost)
}

func withoutFunctionText(class model.Class, methods []string) string {
	return fmt.Sprintf("the deployment lists its own functions, and none of them serves %s of class %s; "+
		"list the functions that the class binds, or list none to take them from the package", model.NameList(methods), class.Key)
}

// unitFunctions returns the functions in the form used in units: with enough replicas for the requested throughput, but
// no more than each function's max_scale. A function's QoS is not sent to CRMs.
func unitFunctions(resolved []model.FunctionDeploymentSpec, replicas *model.Replicas, least uint32) (functions []model.FunctionDeploymentSpec, notes []string) {
	functions = slices.Clone(resolved)
	for i := range functions {
		f := &functions[i]
		f.QoSRequirement = nil
		f.ProvisionConfig = withReplicas(f.ProvisionConfig, replicas)
		var note string
		if f.ProvisionConfig, note = scaled(f.ProvisionConfig, least); note != "" {
			notes = append(notes, fmt.Sprintf("function %s: %s", f.FunctionKey, note))
		}
	}
	return functions, notes
}

// withReplicas returns a configuration whose unset replica settings are filled in from the
// deployment. config is not modified.
func withReplicas(config *model.ProvisionConfig, replicas *model.Replicas) *model.ProvisionConfig {
	if replicas == nil {
		return config
	}
	filled := valueOr(config, model.ProvisionConfig{})
	filled.MaxScale = cmp.Or(filled.MaxScale, replicas.Max)
	if filled.MinScale == nil {
		filled.MinScale = replicas.Least()
	}
	if filled == (model.ProvisionConfig{}) {
		return config
	}
	return &filled
}

// scaled returns a configuration with at least the given number of replicas, as far as its max_scale allows. max_scale
// is never raised, because it is the user's limit on cost. config is not modified.
func scaled(config *model.ProvisionConfig, least uint32) (_ *model.ProvisionConfig, note string) {
	var own, most *uint32
	if config != nil {
		own, most = config.MinScale, config.MaxScale
	}
	want := least
	if own != nil {
		want = max(want, *own)
	}
	if most != nil && want > *most {
		note = fmt.Sprintf("min_scale %d is limited to max_scale %d", want, *most)
		want = *most
	}
	if own == nil && want == 0 || own != nil && *own == want {
		return config, note
	}
	filled := valueOr(config, model.ProvisionConfig{})
	filled.MinScale = &want
	return &filled, note
}
