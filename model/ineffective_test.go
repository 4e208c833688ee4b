package model_test

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// A field without effect is reported once, however often it appears. Effective fields and explicit
// defaults are not reported.
func TestIneffective(t *testing.T) {
	t.Parallel()
	const tooMuch = "odgm.log at info, debug or trace makes a data grid stop taking writes under load, for good: leave it out, or use warn"
	const knative = " adds pods under load only in clusters with Knative; elsewhere it just limits the pods that a function starts with"
	for name, tt := range map[string]struct {
		body string
		want []string
	}{
		"defaults": {`classes: [{key: K, state_spec: {consistency_model: NONE, persistent: false, serialization_format: "", key_specs: []}}]
functions: [{key: f, function_type: CUSTOM}, {key: g, function_type: WASM}]`, nil},
		"strong": {`classes: [{key: K, state_spec: {consistency_model: STRONG}}]`, nil},
		"state": {`classes:
- {key: K, state_spec: {persistent: true, default_provider: memory}}
- {key: L, state_spec: {persistent: true, serialization_format: json, key_specs: [{name: a, key_type: string}]}}`, []string{
			"state_spec.default_provider is stored and has no effect",
			"state_spec.key_specs is stored and has no effect",
			"state_spec.serialization_format is stored and has no effect",
		}},
		"consistency": {`classes: [{key: K, state_spec: {consistency_model: BOUNDED_STALENESS}}]`, []string{
			"state_spec.consistency_model BOUNDED_STALENESS is stored and has no effect, only STRONG has one",
		}},
		"functions": {`functions: [{key: f, function_type: MACRO}, {key: g, function_type: MACRO}]`, []string{
			"function_type MACRO is stored and has no effect",
		}},
		"deployments": {`classes: [{key: K}]
deployments: [{key: d, class_key: K, functions: [{function_key: f, qos_requirement: {availability: 0.9}}]}]`, []string{
			"functions.qos_requirement is stored and has no effect, nfr_requirements of the deployment has one",
		}},
		// Fault: the platform ignores these fields, and nothing said so.
		// Expected: a warning, unless the value is a default or has a use.
		"access": {`classes: [{key: K, function_bindings: [{name: a, function_key: f}, {name: b, function_key: f, access_modifier: PRIVATE}]}]
functions: [{key: f}]`, []string{
			"access_modifier PRIVATE is stored and has no effect: anybody who reaches the gateway can call the method",
		}},
		"module": {`functions: [{key: f, config: {A: b}, provision_config: {wasm_module_url: "https://m/f.wasm", max_scale: 2}}]`, []string{
			"config of a WASM function is stored and has no effect: a module gets no variables",
			"max_scale of a WASM function is stored and has no effect: a module runs in the data grid",
		}},
		"what the platform's pages write": {`classes: [{key: K, function_bindings: [{name: a, function_key: f, access_modifier: PUBLIC}]}]
functions: [{key: f, config: {}, provision_config: {wasm_module_url: "https://m/f.wasm", max_scale: null}}]
deployments: [{key: d, class_key: K, nfr_requirements: {cpu_utilization_target: null}}]`, nil},
		"CPU": {"classes: [{key: K}]\ndeployments: [{key: d, class_key: K, nfr_requirements: {cpu_utilization_target: 0.7}}]", []string{
			"nfr_requirements.cpu_utilization_target is stored and has no effect: the platform's CRM drops it",
		}},
		"range of pods": {`functions: [{key: f, provision_config: {max_scale: 2}}]`, []string{"max_scale" + knative}},
		"fixed pods":    {`functions: [{key: f, provision_config: {min_scale: 2, max_scale: 2}}, {key: g, provision_config: {max_scale: 1}}]`, nil},
		"ranges of a deployment": {`classes: [{key: K}]
deployments: [{key: d, class_key: K, replicas: {max: 3}, env_overrides: {e: {provision_config: {max_scale: 2}}}}]`, []string{"replicas.max" + knative, "max_scale" + knative}},
		"Knative by name": {`classes: [{key: K}]
functions: [{key: f, provision_config: {max_scale: 2}}]
deployments: [{key: d, class_key: K, replicas: {max: 3}, env_templates: {e: knative}}]`, nil},
		"limit for a throughput": {`classes: [{key: K}]
deployments: [{key: d, class_key: K, replicas: {max: 3}, nfr_requirements: {min_throughput_rps: 500}}]`, nil},
		"quiet data grid":      {"classes: [{key: K}]\ndeployments: [{key: d, class_key: K, odgm: {log: 'warn,odgm=error'}}]", nil},
		"data grid at debug":   {"classes: [{key: K}]\ndeployments: [{key: d, class_key: K, odgm: {log: DEBUG}}]", []string{tooMuch}},
		"part of it at info":   {"classes: [{key: K}]\ndeployments: [{key: d, class_key: K, odgm: {log: 'warn,odgm=info'}}]", []string{tooMuch}},
		"its function at info": {"functions: [{key: f, config: {RUST_LOG: info}}]", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, unknown, err := model.DecodePackage([]byte("name: p\n"+tt.body), model.YAML)
			if err != nil || unknown != nil {
				t.Fatalf("got unknown %v, error %v", unknown, err)
			}
			wantEqual(t, orNone(p.Ineffective()), orNone(tt.want))
			for _, d := range p.Deployments {
				wantEqual(t, orNone(d.Ineffective()), orNone(tt.want))
			}
		})
	}
}

func orNone(list []string) []string { return append([]string{}, list...) }
