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
