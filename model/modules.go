package model

import (
	"strings"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// A wasm_module_url without a scheme is the path of a file on the author's machine. No data grid
// can load it, so the command line uploads the file and replaces the path by a URL.

// ModulePathProblem explains why a wasm_module_url that is a path can't be stored. It returns ""
// for any other value.
func ModulePathProblem(address string) string {
	first, _, _ := strings.Cut(address, "/")
	if address == "" || strings.Contains(first, ":") || strings.Contains(address, "://") {
		return ""
	}
	return "must be a URL, got the path " + decode.Quote(address) + ": only oprc-pm apply -f FILE uploads the module at a path"
}

// Modules returns every provision config of a document that has a wasm_module_url.
func (m Manifest) Modules() []*ProvisionConfig {
	var found moduleConfigs
	if m.Package != nil {
		for i := range m.Package.Functions {
			found.add(m.Package.Functions[i].ProvisionConfig)
		}
	}
	for i := range m.Deployments {
		d := &m.Deployments[i]
		for k := range d.Functions {
			found.add(d.Functions[k].ProvisionConfig)
		}
		for _, place := range sortedKeys(d.EnvOverrides) {
			found.add(d.EnvOverrides[place].ProvisionConfig)
			for _, f := range d.EnvOverrides[place].Functions {
				found.add(f.ProvisionConfig)
			}
		}
	}
	return found
}

type moduleConfigs []*ProvisionConfig

func (l *moduleConfigs) add(config *ProvisionConfig) {
	if config != nil && config.WasmModuleURL != nil {
		*l = append(*l, config)
	}
}
