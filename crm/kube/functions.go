package kube

import (
	"reflect"

	"github.com/oprc/oprc-pm/model"
)

// asWritten returns functions as the CRM writes them into a ClassRuntime (its custom resource for a unit) when they are
// deployed over gRPC: without QoS requirements, and only those with an image or a WebAssembly module. Unlike the CRM,
// it keeps their secrets; see splitSecrets.
func asWritten(functions []model.FunctionDeploymentSpec) []model.FunctionDeploymentSpec {
	written := make([]model.FunctionDeploymentSpec, 0, len(functions))
	for _, f := range functions {
		if f.ProvisionConfig == nil || f.ProvisionConfig.ContainerImage == nil && f.ProvisionConfig.WasmModuleURL == nil {
			continue
		}
		f.QoSRequirement = nil
		if len(f.Config) == 0 {
			f.Config = nil
		}
		// Copy the lists in a way that turns an empty list into nil, so that both compare as equal.
		f.Secrets, f.PullSecrets = append([]string(nil), f.Secrets...), append([]string(nil), f.PullSecrets...)
		written = append(written, f)
	}
	return written
}

func sameFunctions(a, b []model.FunctionDeploymentSpec) bool {
	return reflect.DeepEqual(asWritten(a), asWritten(b))
}

// sameGrid reports whether a unit's data grid can stay unchanged when its functions change from a to b. The data grid's
// routes hold the addresses of modules and of functions; a function's address depends on the number and order of the
// functions.
func sameGrid(a, b []model.FunctionDeploymentSpec) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].FunctionKey != b[i].FunctionKey || module(a[i]) != module(b[i]) {
			return false
		}
	}
	return true
}

// module returns the address of a function's WebAssembly module, or "". Such a function runs inside
// the data grid and has no pods.
func module(f model.FunctionDeploymentSpec) string {
	if f.ProvisionConfig == nil || f.ProvisionConfig.WasmModuleURL == nil {
		return ""
	}
	return *f.ProvisionConfig.WasmModuleURL
}

// image returns the image of a function, or "".
func image(f model.FunctionDeploymentSpec) string {
	if f.ProvisionConfig == nil || f.ProvisionConfig.ContainerImage == nil {
		return ""
	}
	return *f.ProvisionConfig.ContainerImage
}

// defaultPort is the port of a function that names none.
const defaultPort = 80

func port(f model.FunctionDeploymentSpec) int64 {
	if f.ProvisionConfig == nil || f.ProvisionConfig.Port == nil {
		return defaultPort
	}
	return int64(*f.ProvisionConfig.Port)
}
