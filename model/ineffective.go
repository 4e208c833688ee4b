package model

import (
	"slices"
	"strings"
)

// Some fields of the platform's documents are stored and given back, and nothing heeds them:
// neither placement nor what a CRM is sent. Whoever writes one is told.

const noEffect = " is stored and has no effect"

// ineffective collects such fields, each once.
type ineffective []string

func (l *ineffective) add(given bool, text string) {
	if given && !slices.Contains(*l, text) {
		*l = append(*l, text)
	}
}

// Ineffective says, in words, what of a package and its embedded deployments has no effect, or
// one that nobody wants.
func (p *Package) Ineffective() []string {
	var found ineffective
	for i := range p.Classes {
		if s := p.Classes[i].StateSpec; s != nil {
			found.add(len(s.KeySpecs) > 0, "state_spec.key_specs"+noEffect)
			found.add(s.DefaultProvider != "", "state_spec.default_provider"+noEffect)
			found.add(s.SerializationFormat != "", "state_spec.serialization_format"+noEffect)
			if s.ConsistencyModel == ConsistencyReadYourWrite || s.ConsistencyModel == ConsistencyBoundedStaleness {
				found.add(true, "state_spec.consistency_model "+string(s.ConsistencyModel)+noEffect+", only STRONG has one")
			}
		}
	}
	for i := range p.Functions {
		// The others say what provision_config says as well.
		if kind := p.Functions[i].FunctionType; kind == FunctionBuiltin || kind == FunctionMacro || kind == FunctionLogical {
			found.add(true, "function_type "+string(kind)+noEffect)
		}
	}
	for i := range p.Deployments {
		found.addDeployment(&p.Deployments[i])
	}
	return found
}

// Ineffective says, in words, what of a deployment has no effect, or one that nobody wants.
func (d *Deployment) Ineffective() []string {
	var found ineffective
	found.addDeployment(d)
	return found
}

func (l *ineffective) addDeployment(d *Deployment) {
	l.add(d.ODGM != nil && d.ODGM.Log != nil && logsRequests(*d.ODGM.Log),
		"odgm.log at info, debug or trace makes a data grid stop taking writes under load, for good: leave it out, or use warn")
	for i := range d.Functions {
		l.add(d.Functions[i].QoSRequirement != nil, "functions.qos_requirement"+noEffect+", nfr_requirements of the deployment has one")
	}
}

// logsRequests tells whether a data grid that logs by a filter, such as warn or warn,odgm=info,
// traces what it does. Its tracing can fail in the middle of a write.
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
