package plan

import (
	"reflect"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// The same desired state can be written in several ways: 1 CPU or 1000m, functions in any order, a
// default spelled out or omitted. Unit ids depend on the exact wording, and running units already
// have their ids. So whatever has not changed in meaning is planned with the wording of the last
// revision. The result is then identical byte for byte, and the units stay.

// defaultPort is the port that the platform uses for the pods of functions that set none.
const defaultPort = 80

// reword rewrites a deployment and its class in the wording of the last revision, wherever the
// meaning is the same. The original values are not modified.
func (in *Input) reword(class *model.Class) {
	if in.LastRevision == nil {
		return
	}
	before := &in.LastRevision.Deployment
	in.Deployment.ODGM = rewordGrid(in.Deployment.ODGM, before.ODGM)
	in.Deployment.EnvOverrides = rewordOverrides(in.Deployment.EnvOverrides, before.EnvOverrides)
	order := in.LastRevision.Bindings
	if order == nil && len(in.Deployment.Functions) == 0 {
		order = bindingsBy(class.FunctionBindings, before.Functions)
	}
	class.FunctionBindings = inOrder(class.FunctionBindings, order, func(b model.FunctionBinding) string { return b.Name })
}

// bindingsBy infers the order that a class's bindings had in the last revision from the order of that revision's
// functions, because revisions stored by earlier releases have only the functions. It returns nil if the bindings are
// already in that order.
func bindingsBy(bindings []model.FunctionBinding, functions []model.FunctionDeploymentSpec) []string {
	at := func(b model.FunctionBinding) int {
		return slices.IndexFunc(functions, func(f model.FunctionDeploymentSpec) bool { return f.FunctionKey == b.FunctionKey })
	}
	last := -1
	moved := false
	for _, b := range bindings {
		i := at(b)
		if i < 0 {
			return nil // this function was bound later
		}
		moved = moved || i > last+1
		last = max(last, i)
	}
	if !moved {
		return nil
	}
	sorted := slices.Clone(bindings)
	slices.SortStableFunc(sorted, func(a, b model.FunctionBinding) int { return at(a) - at(b) })
	return namesOf(sorted)
}

func namesOf(bindings []model.FunctionBinding) []string {
	names := make([]string, len(bindings))
	for i, b := range bindings {
		names[i] = b.Name
	}
	return names
}

// inOrder returns list in the order of names if it has exactly these names, and unchanged
// otherwise.
func inOrder[T any](list []T, names []string, name func(T) string) []T {
	if len(list) != len(names) {
		return list
	}
	same := true
	sorted := make([]T, 0, len(list))
	for i, wanted := range names {
		at := slices.IndexFunc(list, func(item T) bool { return name(item) == wanted })
		if at < 0 || slices.Contains(names[:i], wanted) {
			return list
		}
		same = same && at == i
		sorted = append(sorted, list[at])
	}
	if same {
		return list
	}
	return sorted
}

// rewordFunctions returns the functions in the order and spelling of the last revision, wherever the meaning is the
// same.
func (in *Input) rewordFunctions(functions []model.FunctionDeploymentSpec) []model.FunctionDeploymentSpec {
	if in.LastRevision == nil {
		return functions
	}
	before := in.LastRevision.Deployment.Functions
	key := func(f model.FunctionDeploymentSpec) string { return f.FunctionKey }
	names := make([]string, len(before))
	for i := range before {
		names[i] = before[i].FunctionKey
	}
	worded := slices.Clone(inOrder(functions, names, key))
	for i := range worded {
		at := slices.Index(names, worded[i].FunctionKey)
		if at >= 0 {
			worded[i] = rewordFunction(worded[i], &before[at])
		}
	}
	return worded
}

func rewordFunction(f model.FunctionDeploymentSpec, before *model.FunctionDeploymentSpec) model.FunctionDeploymentSpec {
	f.ProvisionConfig = rewordProvision(f.ProvisionConfig, before.ProvisionConfig)
	if len(f.Config) == 0 && len(before.Config) == 0 {
		f.Config = before.Config
	}
	// A changed description alone is no reason to touch running units.
	described := f
	described.Description, described.QoSRequirement = before.Description, before.QoSRequirement
	if reflect.DeepEqual(described, *before) {
		f.Description = before.Description
	}
	return f
}

// rewordProvision returns p in the spelling of before: equal quantities are written as in before, and the default port
// is omitted if before omits it.
func rewordProvision(p, before *model.ProvisionConfig) *model.ProvisionConfig {
	if p == nil && before == nil {
		return nil
	}
	worded := valueOr(p, model.ProvisionConfig{})
	was := valueOr(before, model.ProvisionConfig{})
	for _, amount := range []struct{ is, was **model.Quantity }{
		{&worded.CPURequest, &was.CPURequest}, {&worded.CPULimit, &was.CPULimit},
		{&worded.MemoryRequest, &was.MemoryRequest}, {&worded.MemoryLimit, &was.MemoryLimit},
	} {
		if sameAmount(*amount.is, *amount.was) {
			*amount.is = *amount.was
		}
	}
	worded.Port = rewordDefault(worded.Port, was.Port, defaultPort)
	if reflect.DeepEqual(worded, was) {
		return before
	}
	if p == nil {
		return nil
	}
	return &worded
}

func sameAmount(a, b *model.Quantity) bool {
	if a == nil || b == nil {
		return a == b
	}
	one, errA := model.ParseQuantity(*a)
	other, errB := model.ParseQuantity(*b)
	return errA == nil && errB == nil && one == other
}

// rewordDefault is given the current value of a setting (is) and its value in the last revision (before). It returns
// before if both mean the same, and otherwise the current value. nil stands for the setting's default, which is passed
// as usual.
func rewordDefault[T comparable](is, before *T, usual T) *T {
	if valueOr(is, usual) == valueOr(before, usual) {
		return before
	}
	return is
}

// valueOr returns what v points to, or usual if v is nil.
func valueOr[T any](v *T, usual T) T {
	if v == nil {
		return usual
	}
	return *v
}

// rewordGrid returns a data grid spec in the order and spelling of before, wherever the meaning is the same. The order
// of collections has no meaning; it only affects the numbers of their shards.
func rewordGrid(grid, before *model.ODGMDataSpec) *model.ODGMDataSpec {
	worded := valueOr(grid, model.ODGMDataSpec{})
	was := valueOr(before, model.ODGMDataSpec{})
	worded.Collections = inOrder(worded.Collections, was.Collections, func(name string) string { return name })
	worded.PartitionCount = rewordDefault(worded.PartitionCount, was.PartitionCount, 1)
	if sameAmount(worded.CPULimit, was.CPULimit) {
		worded.CPULimit = was.CPULimit
	}
	if sameAmount(worded.MemoryLimit, was.MemoryLimit) {
		worded.MemoryLimit = was.MemoryLimit
	}
	if grid == nil && reflect.DeepEqual(worded, model.ODGMDataSpec{}) {
		return nil
	}
	return &worded
}
