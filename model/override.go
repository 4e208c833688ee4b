package model

import (
	"maps"
	"reflect"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// EnvOverride holds a deployment's function settings for a single cluster or environment.
type EnvOverride struct {
	// ProvisionConfig and Config apply to every function. Values set here replace the function's
	// values; the rest are kept.
	ProvisionConfig *ProvisionConfig  `json:"provision_config,omitempty"`
	Config          map[string]string `json:"config,omitempty"`
	// Secrets are added to those of every function.
	Secrets []string `json:"secrets,omitempty"`
	// PullSecrets are added to those of every function.
	PullSecrets []string `json:"pull_secrets,omitempty"`
	// Functions override single functions and take precedence.
	Functions []FunctionOverride `json:"functions,omitempty"`
}

// FunctionOverride is the part of an EnvOverride for one function.
type FunctionOverride struct {
	FunctionKey     string            `json:"function_key"`
	ProvisionConfig *ProvisionConfig  `json:"provision_config,omitempty"`
	Config          map[string]string `json:"config,omitempty"`
	// Secrets are added to those of the function.
	Secrets []string `json:"secrets,omitempty"`
	// PullSecrets are added to those of the function.
	PullSecrets []string `json:"pull_secrets,omitempty"`
}

// Apply returns functions with the override applied. It does not modify its argument.
func (o *EnvOverride) Apply(functions []FunctionDeploymentSpec) []FunctionDeploymentSpec {
	changed := make([]FunctionDeploymentSpec, len(functions))
	for i, f := range functions {
		f.ProvisionConfig, f.Config = f.ProvisionConfig.with(o.ProvisionConfig), withVariables(f.Config, o.Config)
		f.Secrets, f.PullSecrets = withSecrets(f.Secrets, o.Secrets), withSecrets(f.PullSecrets, o.PullSecrets)
		for _, own := range o.Functions {
			if own.FunctionKey == f.FunctionKey {
				f.ProvisionConfig, f.Config = f.ProvisionConfig.with(own.ProvisionConfig), withVariables(f.Config, own.Config)
				f.Secrets, f.PullSecrets = withSecrets(f.Secrets, own.Secrets), withSecrets(f.PullSecrets, own.PullSecrets)
			}
		}
		changed[i] = f
	}
	return changed
}

func withVariables(variables, more map[string]string) map[string]string {
	if len(more) == 0 {
		return variables
	}
	all := make(map[string]string, len(variables)+len(more))
	maps.Copy(all, variables)
	maps.Copy(all, more)
	return all
}

// with returns p with the values from over applied. A request must not exceed its limit, so if over
// sets only one of the two, the other is adjusted to match.
func (p *ProvisionConfig) with(over *ProvisionConfig) *ProvisionConfig {
	if over == nil || *over == (ProvisionConfig{}) {
		return p
	}
	var all ProvisionConfig
	if p != nil {
		all = *p
	}
	if over.ContainerImage != nil || over.WasmModuleURL != nil {
		all.ContainerImage, all.WasmModuleURL = over.ContainerImage, over.WasmModuleURL
	}
	own := all
	to, from := reflect.ValueOf(&all).Elem(), reflect.ValueOf(over).Elem()
	for i := range from.NumField() {
		if !from.Field(i).IsZero() {
			to.Field(i).Set(from.Field(i))
		}
	}
	all.CPURequest, all.CPULimit = amounts(own.CPURequest, own.CPULimit, over.CPURequest, over.CPULimit)
	all.MemoryRequest, all.MemoryLimit = amounts(own.MemoryRequest, own.MemoryLimit, over.MemoryRequest, over.MemoryLimit)
	return &all
}

func give[T any](to **T, value *T) {
	if value != nil {
		*to = value
	}
}

// amounts merges the request and limit of a resource with their overrides.
func amounts(request, limit, ownRequest, ownLimit *Quantity) (_, _ *Quantity) {
	give(&request, ownRequest)
	give(&limit, ownLimit)
	if request == nil || limit == nil {
		return request, limit
	}
	asked, errAsked := ParseQuantity(*request)
	most, errMost := ParseQuantity(*limit)
	switch {
	case errAsked != nil || errMost != nil || asked <= most:
		return request, limit
	case ownLimit != nil:
		return limit, limit
	}
	return request, request
}

func (c *checker) overrides(overrides map[string]EnvOverride) {
	if !c.size("env_overrides", len(overrides), MaxTargetEnvironments) {
		return
	}
	c.enter("env_overrides")
	defer c.leave()
	for _, env := range sortedKeys(overrides) {
		c.environmentKey(env)
		override := overrides[env]
		c.enter(env)
		c.override(override.ProvisionConfig, override.Config)
		c.secrets(override.ProvisionConfig, override.Secrets, override.PullSecrets)
		c.functionOverrides(override.Functions)
		c.leave()
	}
}

func (c *checker) functionOverrides(functions []FunctionOverride) {
	if !c.size("functions", len(functions), MaxFunctions) {
		return
	}
	c.enter("functions")
	defer c.leave()
	var keys seen
	for i, f := range functions {
		c.enterIndex(i)
		c.name("function_key", f.FunctionKey)
		if f.FunctionKey != "" && !keys.add(f.FunctionKey) {
			c.reportAt("function_key", "%s is used a second time", decode.Quote(f.FunctionKey))
		}
		c.override(f.ProvisionConfig, f.Config)
		c.secrets(f.ProvisionConfig, f.Secrets, f.PullSecrets)
		c.leave()
	}
}

func (c *checker) override(config *ProvisionConfig, variables map[string]string) {
	c.provision(config)
	c.textMap("config", variables)
	c.variables("config", variables)
}
