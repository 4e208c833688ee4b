package model

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// secretPlaces are packages with members, given as %s, in each place that can name Secrets.
var secretPlaces = map[string]string{
	"functions[0]":                                `"functions":[{"key":"f",%s}]`,
	"deployments[0].functions[0]":                 `"deployments":[{"key":"d","class_key":"C","functions":[{"function_key":"f",%s}]}]`,
	"deployments[0].env_overrides.a":              `"deployments":[{"key":"d","class_key":"C","env_overrides":{"a":{%s}}}]`,
	"deployments[0].env_overrides.a.functions[0]": `"deployments":[{"key":"d","class_key":"C","env_overrides":{"a":{"functions":[{"function_key":"f",%s}]}}}]`,
}

func packageWithSecrets(place, members string, format Format) (Package, error) {
	p, _, err := DecodePackage(fmt.Appendf(nil, `{"name":"p","classes":[{"key":"C"}],`+secretPlaces[place]+`}`, members), format)
	return p, err
}

// Fault: any text was stored as the name of a Secret, also beside a module.
// Expected: a refusal that names the field, and that force does not lift.
func TestSecretsAreValidated(t *testing.T) {
	t.Parallel()
	many := `"s0"`
	for i := range maxSecrets {
		many += fmt.Sprintf(`,"s%d"`, i+1)
	}
	for value, want := range map[string]string{
		`["db","2","a-b","` + strings.Repeat("a", 63) + `"]`: "",
		`["` + strings.Repeat("a", 64) + `"]`:                "[0]: must be at most 63 characters",
		`[` + many + `]`:                                     ": must not have more than 32 items",
		`["db","db"]`:                                        `[1]: names "db" a second time`,
		`["oaas.shop.db"]`:                                   `[0]: write "db", not "oaas.shop.db"`,
		`["oaas.shop.a.b"]`:                                  "[0]: may only hold",
		`["db-"]`:                                            "[0]: may only hold",
		`["my_db"]`:                                          "[0]: may only hold",
		`[""]`:                                               "[0]: must not be empty",
		`[null]`:                                             "[0]: ",
		`[{"name":"db"}]`:                                    "[0]: ",
		`"db"`:                                               ": must be a list",
		`["db"],"provision_config":{"wasm_module_url":"https://m/a.wasm"}`: ": must not be given with wasm_module_url",
		`[],"provision_config":{"wasm_module_url":"https://m/a.wasm"}`:     "",
	} {
		for place := range secretPlaces {
			for _, field := range []string{"secrets", "pull_secrets"} {
				_, err := packageWithSecrets(place, `"`+field+`":`+value, JSON)
				if want == "" && err == nil {
					continue
				}
				if want == "" || err == nil || !strings.Contains(err.Error(), place+"."+field+want) || Unrunnable(err) != nil {
					t.Errorf("%s.%s = %s: got %v, want %q", place, field, value, err, want)
				}
			}
		}
	}
}

// In YAML a name may look like a number, and keeps its spelling.
func TestSecretsThatLookLikeNumbers(t *testing.T) {
	t.Parallel()
	p, err := packageWithSecrets("functions[0]", `"secrets": [007, 1e3, true]`, YAML)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(p.Functions[0].Secrets); got != "[007 1e3 true]" {
		t.Errorf("got %s", got)
	}
}

// Fault: a function with an empty list differed from its stored form.
// Expected: an empty list equals no list. So does null in YAML, as for other lists.
func TestEmptySecretsEqualNone(t *testing.T) {
	t.Parallel()
	for place := range secretPlaces {
		for format, empty := range map[Format]string{JSON: `,"secrets":[],"pull_secrets":[]`, YAML: `,"secrets": null,"pull_secrets": []`} {
			meaning := func(members string) (found []any) {
				p, err := packageWithSecrets(place, `"config":{}`+members, format)
				if err != nil {
					t.Fatal(err)
				}
				for _, d := range p.Deployments {
					line, err := EncodeDeployment(d)
					override := d.EnvOverrides["a"]
					found = append(found, string(line), err, d.Functions, override.Apply([]FunctionDeploymentSpec{{FunctionKey: "f"}}))
				}
				return append(found, p.Functions)
			}
			if got, want := meaning(empty), meaning(""); !reflect.DeepEqual(got, want) {
				t.Errorf("%s with %s: got %#v, want %#v", place, empty, got, want)
			}
		}
	}
}
