package model

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Some fields of the platform's documents are stored and returned but have no effect, either on
// placement or on what a CRM receives. A user who sets one gets a warning.

const noEffect = " is stored and has no effect"

// needsKnative does not say "no effect", because a CRM chooses Knative by itself where it finds it.
const needsKnative = " adds pods under load only in clusters with Knative; elsewhere it just limits the pods that a function starts with"

// ineffective collects such fields, each once.
type ineffective []string

func (l *ineffective) add(given bool, text string) {
	if given && !slices.Contains(*l, text) {
		*l = append(*l, text)
	}
}

// Ineffective returns warnings about fields of a package and its embedded deployments that have no
// effect, or an unwanted one.
func (p *Package) Ineffective() []string {
	var found ineffective
	for i := range p.Classes {
		for _, b := range p.Classes[i].FunctionBindings {
			if b.AccessModifier == AccessInternal || b.AccessModifier == AccessPrivate {
				found.add(true, "access_modifier "+string(b.AccessModifier)+noEffect+": anybody who reaches the gateway can call the method")
			}
		}
		if s := p.Classes[i].StateSpec; s != nil {
			found.add(len(s.KeySpecs) > 0, "state_spec.key_specs"+noEffect)
			found.add(s.DefaultProvider != "", "state_spec.default_provider"+noEffect)
			found.add(s.SerializationFormat != "", "state_spec.serialization_format"+noEffect)
			if s.ConsistencyModel == ConsistencyReadYourWrite || s.ConsistencyModel == ConsistencyBoundedStaleness {
				found.add(true, "state_spec.consistency_model "+string(s.ConsistencyModel)+noEffect+", only STRONG has one")
			}
		}
	}
	bounded := slices.ContainsFunc(p.Deployments, func(d Deployment) bool { return d.usesMaxScale() })
	for i := range p.Functions {
		found.addFunction(p.Functions[i].ProvisionConfig, p.Functions[i].Config, bounded)
		// The other types only repeat what provision_config implies.
		if kind := p.Functions[i].FunctionType; kind == FunctionBuiltin || kind == FunctionMacro || kind == FunctionLogical {
			found.add(true, "function_type "+string(kind)+noEffect)
		}
	}
	for i := range p.Deployments {
		found.addDeployment(&p.Deployments[i])
	}
	return found
}

// Ineffective returns warnings about fields of a deployment that have no effect, or an unwanted
// one.
func (d *Deployment) Ineffective() []string {
	var found ineffective
	found.addDeployment(d)
	return found
}

// Ineffective returns warnings about fields of a cluster that cannot do what they say. They are
// not errors, because earlier releases stored them.
func (c *Cluster) Ineffective() []string {
	base, err := url.Parse(c.BaseURL)
	if err != nil {
		return nil // Validate reports it
	}
	var found ineffective
	found.add(base.Scheme == "http" && c.TLS != nil && *c.TLS != ClusterTLS{},
		"tls"+noEffect+": calls to the CRM are not encrypted unless base_url begins with https://")
	port, err := strconv.ParseUint(base.Port(), 10, 16)
	found.add(base.Port() != "" && (err != nil || port == 0), "base_url cannot be reached: its port must be 1 to 65535")
	return found
}

func (l *ineffective) addDeployment(d *Deployment) {
	l.add(d.ODGM != nil && d.ODGM.Log != nil && logsRequests(*d.ODGM.Log),
		"odgm.log at info, debug or trace makes a data grid stop taking writes under load, for good: leave it out, or use warn")
	l.add(d.ODGM != nil && d.ODGM.Log != nil && hasUnknownLevel(*d.ODGM.Log),
		"odgm.log has a word that is no level, so the data grid may log nothing: the levels are off, error, warn, info, debug and trace")
	l.add(d.NFRRequirements.CPUUtilizationTarget != nil, "nfr_requirements.cpu_utilization_target"+noEffect+": the platform's CRM drops it")
	bounded := d.usesMaxScale()
	l.add(d.Replicas != nil && !bounded && leavesRoom(d.Replicas.Least(), d.Replicas.Max), "replicas.max"+needsKnative)
	for _, place := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
		o := d.EnvOverrides[place]
		l.addFunction(o.ProvisionConfig, o.Config, bounded)
		for _, f := range o.Functions {
			l.addFunction(f.ProvisionConfig, f.Config, bounded)
		}
	}
	for i := range d.Functions {
		l.addFunction(d.Functions[i].ProvisionConfig, d.Functions[i].Config, bounded)
		l.add(d.Functions[i].QoSRequirement != nil, "functions.qos_requirement"+noEffect+", nfr_requirements of the deployment has one")
	}
}

// addFunction reports the fields of a function. With bounded, max_scale is known to have a use.
func (l *ineffective) addFunction(provision *ProvisionConfig, config map[string]string, bounded bool) {
	if provision == nil {
		return
	}
	room := leavesRoom(provision.MinScale, provision.MaxScale)
	if provision.WasmModuleURL == nil {
		l.add(room && !bounded, "max_scale"+needsKnative)
		return
	}
	l.add(strings.HasPrefix(*provision.WasmModuleURL, "file://"),
		"wasm_module_url with file:// names a file in the data grid's pod: to upload a file of yours, give oprc-pm apply its path without file://")
	l.add(len(config) > 0, "config of a WASM function"+noEffect+": a module gets no variables")
	l.add(room, "max_scale of a WASM function"+noEffect+": a module runs in the data grid")
	const useGrid = " of a WASM function" + noEffect + ": a module runs in the data grid, which has odgm.cpu_limit and odgm.memory_limit"
	l.add(provision.CPURequest != nil, "cpu_request"+useGrid)
	l.add(provision.CPULimit != nil, "cpu_limit"+useGrid)
	l.add(provision.MemoryRequest != nil, "memory_request"+useGrid)
	l.add(provision.MemoryLimit != nil, "memory_limit"+useGrid)
}

// IgnoredByModules returns warnings about the parts of an override that reach only modules among these functions.
func (o *EnvOverride) IgnoredByModules(functions []FunctionDeploymentSpec) []string {
	var found ineffective
	judge := func(given *ProvisionConfig, config map[string]string) {
		if given == nil || given.WasmModuleURL == nil { // Ineffective reports an override with a module of its own
			found.addFunction((&ProvisionConfig{WasmModuleURL: new("")}).with(given), config, true)
		}
	}
	isModule, areAllModules := map[string]bool{}, len(functions) > 0
	for _, f := range o.Apply(functions) {
		isModule[f.FunctionKey] = f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil
		areAllModules = areAllModules && isModule[f.FunctionKey]
	}
	if areAllModules {
		judge(o.ProvisionConfig, o.Config)
	}
	for _, f := range o.Functions {
		if isModule[f.FunctionKey] {
			judge(f.ProvisionConfig, f.Config)
		}
	}
	return found
}

// leavesRoom reports whether a range of replicas suggests that something scales within it.
func leavesRoom(least, most *uint32) bool {
	return most != nil && *most > 1 && (least == nil || *most > *least)
}

// usesMaxScale reports whether a deployment asks for Knative, or for a throughput. The planner adds
// replicas for a throughput, up to max_scale.
func (d *Deployment) usesMaxScale() bool {
	for _, template := range d.EnvTemplates {
		if slices.Contains([]string{"knative", "kn", "knsvc"}, strings.ToLower(template)) {
			return true
		}
	}
	return d.NFRRequirements.MinThroughputRPS != nil
}

// logsRequests reports whether a log filter, such as warn or warn,odgm=info, makes a data grid
// trace its requests. That tracing can fail in the middle of a write.
func logsRequests(filter string) bool {
	for directive := range strings.SplitSeq(filter, ",") {
		level := strings.TrimSpace(directive[strings.LastIndexByte(directive, '=')+1:])
		switch strings.ToLower(level) {
		case "info", "debug", "trace":
			return true
		}
	}
	return false
}

// hasUnknownLevel reports whether a log filter has a word such as warning. A data grid takes it for the
// name of a module. Zenoh, and words with _ or ::, are likely meant as such.
func hasUnknownLevel(filter string) bool {
	known := []string{"", "off", "error", "warn", "info", "debug", "trace", "0", "1", "2", "3", "4", "5", "zenoh"}
	return slices.ContainsFunc(strings.Split(filter, ","), func(directive string) bool {
		word := strings.TrimSpace(directive[strings.LastIndexByte(directive, '=')+1:])
		return !slices.Contains(known, strings.ToLower(word)) && (strings.Contains(directive, "=") || !strings.ContainsAny(word, "_:"))
	})
}
