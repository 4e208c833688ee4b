package model_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestUnrunnableValues(t *testing.T) {
	t.Parallel()
	digest := "sha256:" + strings.Repeat("0a", 32)
	const cpu, memory, image, port, module = "cpu_limit", "memory_limit", "container_image", "port", "wasm_module_url"
	tests := []struct{ field, value, want string }{
		{cpu, "100Mi", "is in units of memory, did you mean 100m, thousandths of a core? got 100Mi"},
		{cpu, "512M", "must be at most 10000 cores, got 512M"},
		{cpu, "100m", ""},
		{cpu, "64", ""},
		{memory, "512m", "is less than a byte, since m stands for thousandths, did you mean 512Mi? got 512m"},
		{memory, "512", "is 512 bytes, in which nothing can run, did you mean 512Mi? got 512"},
		{memory, "1.1Gi", ""},
		{memory, "128974848000m", ""},
		{memory, "0", ""},
		{"memory_request", "100m", "is less than a byte, since m stands for thousandths, did you mean 100Mi? got 100m"},
		{"min_scale", "4294967295", "must be at most 2147483647, got 4294967295"},
		{port, "0", "must be between 1 and 65535, got 0"},
		{port, "65535", ""},
		{image, "x y", `must not hold " ", got "x y"`},
		{image, "“shop/cart:1”", `must not hold "“", got "“shop/cart:1”"`},
		{image, "shop/cart:1\u00a0", `must not hold a no-break space (U+00A0), got "shop/cart:1\u00a0"`},
		{image, "", `must not be empty: name an image, or leave the field out, got ""`},
		{image, "${REGISTRY}/cart:1", `must not hold "$", got "${REGISTRY}/cart:1"`},
		{image, "https://registry.example/cart", `must not begin with a scheme such as https://, got "https://registry.example/cart"`},
		{image, "shop/Cart", `must be like registry.example:5000/shop/cart:1.4, with a path of a-z, 0-9 and single '.', '_' or '-' between them, got "shop/Cart"`},
		{image, "shop/cart:", `must have a tag of at most 128 letters, digits, '_', '.' and '-' after the last colon, got "shop/cart:"`},
		{image, "shop/cart@sha256:12", `must have a digest such as sha256: and 64 digits of 0-9 and a-f after the @, got "shop/cart@sha256:12"`},
		{image, "cart", ""},
		{image, "localhost:5001/shop/cart__x:1.4-rc_1@" + digest, ""},
		{image, "[::1]:5000/cart", ""},
		{image, "Registry.Example/a/b--c.d", ""},
		{module, "modules/find.wasm", `must be a URL, got the path "modules/find.wasm": only oprc-pm apply -f FILE uploads the module at a path`},
		{module, "https:/example.org/find.wasm", `must begin with http://, https://, oci://, oci+http:// or file://, got "https:/example.org/find.wasm"`},
		{module, "https://example.org/a b", `must be a URL such as https://example.org/find.wasm, got "https://example.org/a b"`},
		{module, "http:///find.wasm", `must be a URL such as https://example.org/find.wasm, got "http:///find.wasm"`},
		{module, "file:///modules/find.wasm", ""},
		{module, "https://example.org/find.wasm?v=1", ""},
	}
	for _, tt := range tests {
		for place, body := range map[string]string{
			"functions[0]":                `{"name":"p","functions":[{"key":"f","provision_config":{"` + tt.field + `":"` + tt.value + `"}}]}`,
			"deployments[0].functions[0]": `{"name":"p","classes":[{"key":"C"}],"deployments":[{"key":"d","class_key":"C","functions":[{"function_key":"f","provision_config":{"` + tt.field + `":"` + tt.value + `"}}]}]}`,
		} {
			p, _, err := model.DecodePackage([]byte(body), model.JSON)
			var want []string
			if tt.want != "" {
				want = []string{place + ".provision_config." + tt.field + ": " + tt.want}
			}
			wantEqual(t, textsOf(model.Unrunnable(err)), want)
			if p.Name != "p" {
				t.Errorf("%s %s: got package %q with error %v, want it beside the error", tt.field, tt.value, p.Name, err)
			}
		}
	}
}

func TestUnrunnableDeployments(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 60)
	tests := []struct {
		name, body string
		want       []string
	}{
		{"variable", `"functions":[{"function_key":"f","config":{"a=b":"1","é":"1","my.name-1 x":"1"}}]`, []string{
			`functions[0].config["a=b"]: cannot be the name of an environment variable: it may only hold printable ASCII characters and no "="`,
			`functions[0].config["\u00e9"]: cannot be the name of an environment variable: it may only hold printable ASCII characters and no "="`,
		}},
		{"partitions", `"odgm":{"partition_count":3000000000}`, []string{"odgm.partition_count: must be at most 2147483647, got 3000000000"}},
		{"attributes", `"telemetry":{"resource_attributes":{"a":"1,b=2","c,d":"1","e":"x=y"}}`, []string{
			`telemetry.resource_attributes.a: must not hold ",", which parts attributes: write %2C, got "1,b=2"`,
			`telemetry.resource_attributes["c,d"]: the name must not hold "," or "=", which part attributes`,
		}},
		{"label", `"class_key":"` + long + `"`, []string{"class_key: must have at most 63 characters together with the package, as PACKAGE.CLASS, got 65"}},
		{"label_end", `"class_key":"C-"`, []string{`class_key: must end with a letter or a digit to be deployed, got "C-"`}},
		{"label_longest", `"class_key":"` + long[:58] + `"`, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			class := `"class_key":"C",`
			if strings.Contains(tt.body, "class_key") {
				class = ""
			}
			_, _, err := model.DecodeDeployment([]byte(`{"key":"d","package_name":"shop",`+class+tt.body+`}`), model.JSON)
			wantEqual(t, textsOf(model.Unrunnable(err)), tt.want)
		})
	}
}

// A single problem of another kind turns the whole result into an error.
func TestUnrunnableIsAllOrNothing(t *testing.T) {
	t.Parallel()
	p, _, err := model.DecodePackage([]byte(`{"name":"a b","functions":[{"key":"f","provision_config":{"port":0}}]}`), model.JSON)
	if got := model.Unrunnable(err); got != nil || p.Name != "" || len(problemsOf(t, err)) != 2 {
		t.Errorf("got package %q, unrunnable %v, error %v", p.Name, got, err)
	}
	if got := model.Unrunnable(nil); got != nil {
		t.Errorf("no error: got %v", got)
	}
}

// TestPackageOfTheNewerPlatform: bindings without a modifier, and modules in registries.
func TestPackageOfTheNewerPlatform(t *testing.T) {
	t.Parallel()
	for _, module := range []string{"oci://registry.example.com/m:1", "oci+http://registry:5000/m@sha256:0a1b"} {
		p, unknown, err := model.DecodePackage([]byte(`{"name":"p","classes":[{"key":"C","function_bindings":[{"name":"f","function_key":"f"}]}],
			"functions":[{"key":"f","provision_config":{"wasm_module_url":"`+module+`","wasm_fuel":1000000000000}}]}`), model.JSON)
		if err != nil || unknown != nil || p.Classes[0].FunctionBindings[0].AccessModifier != model.AccessPublic {
			t.Errorf("%s: got %+v, unknown %q, %v, want a public binding", module, p, unknown, err)
		}
	}
}
