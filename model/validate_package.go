package model

import (
	"math"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// Validate returns every rule that the package breaks by itself. Rules that involve other documents
// (dependencies exist, no cycle) are checked when the change is committed. Call SetDefaults first.
func (p *Package) Validate() []Problem {
	found := p.check()
	return found.result()
}

func (p *Package) check() problems {
	var c checker
	c.pkg(p)
	return c.problems
}

func (c *checker) pkg(p *Package) {
	c.name("name", p.Name)
	c.optionalLine("version", p.Version)
	c.metadata(&p.Metadata)
	c.dependencies(p)
	var functions, classes seen
	c.functions(p.Functions, &functions)
	c.classes(p.Classes, &classes, &functions)
	c.deployments(p.Deployments, p.Name, &classes)
}

func (c *checker) metadata(m *PackageMetadata) {
	c.enter("metadata")
	defer c.leave()
	c.optionalLine("author", m.Author)
	c.text("description", m.Description)
	c.each("tags", m.Tags, MaxEntries, tagProblem)
	c.timestamp("created_at", m.CreatedAt)
	c.timestamp("updated_at", m.UpdatedAt)
}

func tagProblem(tag string) string {
	if tag == "" {
		return "must not be empty"
	}
	return lineProblem(tag, MaxTagLength)
}

// functions checks the functions of a package and collects their keys.
func (c *checker) functions(functions []Function, keys *seen) {
	if !c.size("functions", len(functions), MaxFunctions) {
		keys.unknown = true
		return
	}
	c.enter("functions")
	defer c.leave()
	for i := range functions {
		c.enterIndex(i)
		c.function(&functions[i], keys)
		c.leave()
	}
}

func (c *checker) function(f *Function, keys *seen) {
	c.uniqueName("key", f.Key, keys)
	c.oneOf("function_type", string(f.FunctionType), f.FunctionType.allowed())
	c.text("description", f.Description)
	c.provision(f.ProvisionConfig)
	c.textMap("config", f.Config)
	c.variables("config", f.Config)
	c.secrets(f.ProvisionConfig, f.Secrets, f.PullSecrets)
}

// uniqueName checks a name that must be unique among its siblings.
func (c *checker) uniqueName(member, value string, siblings *seen) {
	if message := nameProblem(value); message != "" {
		c.reportAt(member, "%s", message)
	} else if !siblings.add(value) {
		c.reportAt(member, "%s is used a second time", decode.Quote(value))
	}
}

// provision checks the provision_config of the current value.
func (c *checker) provision(config *ProvisionConfig) {
	if config == nil {
		return
	}
	c.enter("provision_config")
	defer c.leave()
	c.image(config.ContainerImage)
	c.module(config.WasmModuleURL)
	if config.WasmFuel != nil && *config.WasmFuel > math.MaxInt64 {
		c.unrunnable("wasm_fuel", "must be at most %d, the largest number that Kubernetes holds", int64(math.MaxInt64))
	}
	if config.Port != nil && *config.Port == 0 {
		c.unrunnable("port", "must be between 1 and 65535, got 0")
	}
	c.resource("cpu_request", "cpu_limit", config.CPURequest, config.CPULimit, cpuProblem)
	c.resource("memory_request", "memory_limit", config.MemoryRequest, config.MemoryLimit, memoryProblem)
	c.replicas("min_scale", config.MinScale)
	c.replicas("max_scale", config.MaxScale)
	if lowest, highest := config.MinScale, config.MaxScale; lowest != nil && highest != nil && *lowest > *highest {
		c.reportAt("min_scale", "must not exceed max_scale %d, got %d", *highest, *lowest)
	}
}

// resource checks the request and limit of one resource. problem explains why no cluster can
// provide an amount, or returns "".
func (c *checker) resource(requestMember, limitMember string, request, limit *Quantity, problem func(q Quantity, milli int64, isLimit bool) string) {
	asked, askedOK := c.quantity(requestMember, request)
	most, mostOK := c.quantity(limitMember, limit)
	if askedOK && mostOK && asked > most {
		c.reportAt(requestMember, "must not exceed %s %s, got %s", limitMember, *limit, *request)
	}
	if askedOK {
		if message := problem(*request, asked, false); message != "" {
			c.unrunnable(requestMember, "%s", message)
		}
	}
	if mostOK {
		if message := problem(*limit, most, true); message != "" {
			c.unrunnable(limitMember, "%s", message)
		}
	}
}

// quantity checks a quantity and returns it in thousandths, if there is one.
func (c *checker) quantity(member string, q *Quantity) (milli int64, ok bool) {
	if q == nil {
		return 0, false
	}
	milli, err := ParseQuantity(*q)
	switch {
	case err != nil:
		c.reportAt(member, "%v", err)
	case milli < 0:
		c.reportAt(member, "must not be negative, got %s", *q)
	default:
		return milli, true
	}
	return 0, false
}

// classes checks the classes of a package and collects their keys. functions are
// the keys that bindings may name.
func (c *checker) classes(classes []Class, keys, functions *seen) {
	if !c.size("classes", len(classes), MaxClasses) {
		keys.unknown = true
		return
	}
	c.enter("classes")
	defer c.leave()
	for i := range classes {
		class := &classes[i]
		c.enterIndex(i)
		c.uniqueName("key", class.Key, keys)
		c.classContent(class, functions)
		c.leave()
	}
}

func (c *checker) classContent(class *Class, functions *seen) {
	c.text("description", class.Description)
	c.stateSpec(class.StateSpec)
	c.textMap("options", class.Options)
	c.bindings(class.FunctionBindings, functions)
}

func (c *checker) stateSpec(s *StateSpecification) {
	if s == nil {
		return
	}
	c.enter("state_spec")
	defer c.leave()
	c.line("default_provider", s.DefaultProvider)
	c.oneOf("consistency_model", string(s.ConsistencyModel), s.ConsistencyModel.allowed())
	c.line("serialization_format", s.SerializationFormat)
	if !c.size("key_specs", len(s.KeySpecs), MaxEntries) {
		return
	}
	c.enter("key_specs")
	defer c.leave()
	for i, spec := range s.KeySpecs {
		c.enterIndex(i)
		if spec.Name == "" {
			c.reportAt("name", requiredText)
		}
		c.line("name", spec.Name)
		c.line("key_type", spec.KeyType)
		c.leave()
	}
}

func (c *checker) bindings(bindings []FunctionBinding, functions *seen) {
	if !c.size("function_bindings", len(bindings), MaxEntries) {
		return
	}
	var names seen
	c.enter("function_bindings")
	defer c.leave()
	for i := range bindings {
		binding := &bindings[i]
		c.enterIndex(i)
		c.uniqueName("name", binding.Name, &names)
		c.boundFunction(binding.FunctionKey, functions)
		c.oneOf("access_modifier", string(binding.AccessModifier), binding.AccessModifier.allowed())
		c.each("parameters", binding.Parameters, MaxEntries, parameterProblem)
		c.leave()
	}
}

func (c *checker) boundFunction(key string, functions *seen) {
	if message := nameProblem(key); message != "" {
		c.reportAt("function_key", "%s", message)
		return
	}
	if functions.lacks(key) {
		c.notDefined("function_key", "function", key, functions)
	}
}

// notDefined reports a class or function name that the package doesn't define. There may be
// thousands of such problems and names, so only the first problems list the known names.
func (c *checker) notDefined(member, noun, name string, defined *seen) {
	const enough = 10
	known := ""
	if names := defined.names(); len(names) > 0 && c.count() < enough {
		known = "; known: " + KnownNames(name, names)
	}
	c.reportAt(member, "%s %s is not defined in this package%s", noun, decode.Quote(name), known)
}

func parameterProblem(parameter string) string { return lineProblem(parameter, MaxLineLength) }
