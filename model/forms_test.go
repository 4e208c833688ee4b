package model_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// All that YAML 1.2 and JSON allow gives the same as the plain form.
func TestFormsOfYAML(t *testing.T) {
	t.Parallel()
	address := func(p model.Package) any { return *p.Functions[0].ProvisionConfig.WasmModuleURL }
	author := func(p model.Package) any { return *p.Metadata.Author }
	ports := func(p model.Package) any { return *p.Functions[0].ProvisionConfig.Port }
	const module = "functions: [{key: f, provision_config: {wasm_module_url: "
	tests := []struct {
		name, body string
		got        func(model.Package) any
		want       any
	}{
		{"question_mark", module + "http://x/y?z=1}}]", address, "http://x/y?z=1"},
		{"escaped_slash", module + `"http:\/\/x"}}]`, address, "http://x"},
		{"surrogates", `metadata: {author: "\ud83d\uDCDA \\ud83d", description: '\ud83d'}`, author, `📚 \ud83d`},
		{"surrogates_in_quotes", `metadata: {author: '\uD83D\udcda', description: "\ud83d\udcda"}`, author, `\uD83D\udcda`},
		{"surrogates_in_block", "metadata:\n  description: \"\\ud83d\\udcda\"\n  author: |-\n    \\ud83d", author, `\ud83d`},
		{"line_separator", "metadata: {author: a\u2028b\u0085c}", author, "a\u2028b\u0085c"},
		{"tab_in_blank_line", "metadata:\n\t\n  author: a", author, "a"},
		{"tab_in_comment", "metadata:\n\t# about\n  author: a", author, "a"},
		{"tab_before_text", "metadata:\n  author:\ta\t\n", author, "a"},
		{"tab_after_dash", "metadata:\n  tags:\n  -\ta", func(p model.Package) any { return p.Metadata.Tags }, []string{"a"}},
		{"tab_in_braces", "metadata: {\n\tauthor: a\n}", author, "a"},
		{"no_break_space_in_block", "metadata:\n  description: |-\n    a\n    \u00a0b", func(p model.Package) any { return *p.Metadata.Description }, "a\n\u00a0b"},
		{"no_break_space_in_quotes", "metadata:\n  author: \"a\n   \u00a0b\"", author, "a \u00a0b"},
		{"no_break_space_within", "metadata: {author: a\u00a0b}", author, "a\u00a0b"},
		{"typographic_quotes_in_prose", "metadata: {author: “the best” of all}", author, "“the best” of all"},
		{"comment_for_empty", "metadata: {author: a}\nfunctions:\n- key: f\n  config:\n    A: # none\n  description: #none", func(p model.Package) any { return p.Functions[0].Config["A"] }, ""},
		{"port_fraction", portOf("80.0"), ports, uint16(80)},
		{"port_exponent", portOf("1e2"), ports, uint16(100)},
		{"port_quoted", portOf(`"80"`), ports, uint16(80)},
		{"port_quoted_fraction", portOf(`'80.0'`), ports, uint16(80)},
		{"disabled_quoted", `disabled: "true"`, func(p model.Package) any { return p.IsDisabled() }, true},
		{"null_name_is_absent", "functions: [{key: f, function_type: null}]", func(p model.Package) any { return p.Functions[0].FunctionType }, model.FunctionCustom},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			for before, after := range map[string]string{"name: p\n": "", "%YAML 1.2\n# shop\n---\nname: p\n": "\n...\n", "\uFEFF---\nname: p\n": "\n---\n"} {
				p, unknown, err := model.DecodePackage([]byte(before+tt.body+after), model.YAML)
				if err != nil || unknown != nil {
					t.Fatalf("after %q: got unknown %v, error %v", before, unknown, err)
				}
				wantEqual(t, tt.got(p), tt.want)
			}
		})
	}
}

// A form that would be misread is refused, with its position and a fix.
func TestMisreadFormsAreRefused(t *testing.T) {
	t.Parallel()
	const noBreak = "a no-break space (U+00A0)"
	const config = "functions:\n- key: f\n  config:\n    "
	for name, tt := range map[string]struct{ body, want string }{
		"indentation":             {"classes:\n\u00a0 \u00a0 - key: Book", "malformed YAML: line 3 begins with " + noBreak + ", which is no indentation: put spaces in its place"},
		"indentation_after_space": {"classes:\n- key: Book\n \u00a0description: x", "malformed YAML: line 4 begins with " + noBreak + ", which is no indentation: put spaces in its place"},
		"indentation_after_text":  {"metadata:\n  author: |\n    \u00a0x\n  description: y\n\u3000classes: []", "malformed YAML: line 6 begins with a space of another kind (U+3000), which is no indentation: put spaces in its place"},
		"indentation_invisible":   {"\u200bversion: 1", "malformed YAML: line 2 begins with a zero width space (U+200B), which is no indentation: put spaces in its place"},
		"after_colon":             {"classes:\u00a0[]\ndisabled: true", "malformed YAML: line 3, column 1: could not find expected ':' (line 2 has " + noBreak + " at column 9: put a space in its place)"},
		"after_dash":              {"classes:\n-\u00a0key: Book", "malformed YAML: line 3, column 1: the text has " + noBreak + " where one of YAML's would mean something: put a space in its place, or the text in quotes"},
		"before_colon":            {"classes\u00a0: []", "malformed YAML: line 2, column 1: the text has " + noBreak + " where one of YAML's would mean something: put a space in its place, or the text in quotes"},
		"name_in_quotes":          {"“classes”: []", `["\u201cclasses\u201d"]: is not the field that it looks like: it has typographic quotes`},
		"dash_without_space":      {"classes:\n-key: Book", `-key: is not the field that it looks like: an item of a list begins with "-" and a space`},
		"typographic_dash":        {"classes:\n– key: Book", `["\u2013 key"]: is not the field that it looks like: an item of a list begins with "-" and a space`},
		"bullet":                  {"classes:\n• key: Book", `["\u2022 key"]: is not the field that it looks like: an item of a list begins with "-" and a space`},
		"item_beside_its_list":    {"classes:- key: Book", `["classes:- key"]: is not the field that it looks like: neither a space nor the end of the line comes after "classes:"`},
		"two_colons":              {"disabled:: true", `["disabled:"]: is not the field that it looks like: neither a space nor the end of the line comes after "disabled:"`},
		"end_of_text":             {"version: 1.0\u00a0", "malformed YAML: line 2, column 10: the text has " + noBreak + " where one of YAML's would mean something: put a space in its place, or the text in quotes"},
		"before_comment":          {"version: 1.0\u00a0# first", "malformed YAML: line 2, column 10: the text has " + noBreak},
		"in_braces":               {"metadata: {author:\u00a0me}", "malformed YAML: line 2, column 12: the text has " + noBreak},
		"version_in_quotes":       {"version: “1.0”", `version: is in typographic quotes, which are part of the text: use " in place of them, got “1.0”`},
		"config_in_quotes":        {config + "A: „a b“", `functions[0].config.A: is in typographic quotes, which are part of the text: use " in place of them, got „a b“`},
		"config_comment":          {config + "A: #fff", `functions[0].config.A: is a comment to YAML: write "#fff" for the text, or "" for an empty one`},
		"config_null":             {config + "A: Null", `functions[0].config.A: is null for some and text for others: write "Null" for the text, or "" for an empty one`},
		"list_null":               {"metadata: {tags: [~]}", `metadata.tags[0]: is null for some and text for others: write "~" for the text, or "" for an empty one`},
		"half_of_a_character":     {`version: "\ud83d"`, "malformed YAML: line 2, column 10: the text has an escape that is half of a character"},
		"leading_zero_quoted":     {portOf(`"080"`), "functions[0].provision_config.port: must not begin with 0, which makes an octal number of it for some, got 080"},
		"tab":                     {"classes:\n\t- key: Book", "malformed YAML: line 3, column 1: a tab stands where the indentation is: put spaces in its place"},
		"tab_after_text":          {"metadata:\n  author: a\n\tdescription: b", "malformed YAML: line 4, column 1: a tab stands where the indentation is: put spaces in its place"},
		"fence":                   {"```\nversion: 1", "malformed YAML: line 2, column 1: ``` belongs to the page that this was copied from: remove such lines"},
		"reserved":                {"version: @1", `malformed YAML: line 2, column 10: a text that begins with "@" must be in quotes`},
		"control_character":       {"version: a\x01", `malformed YAML: line 2, column 11: control characters are not allowed, got "\x01"`},
		"open_quotes":             {"version: \"1\nclasses: []\n", "malformed YAML: line 3, column 12: the text ends too early: the quotation mark of line 2, column 10 is not closed"},
		"wrong_indentation":       {"functions:\n  - key: f\n classes: []", "malformed YAML: line 4, column 2: did not find expected key: indent the line like those beside it"},
		"item_too_far_in":         {"classes:\n  - key: A\n   - key: B", "malformed YAML: line 4, column 4: did not find expected '-' indicator: indent the \"-\" like the others of its list"},
		"field_among_items":       {"classes:\n  - key: A\n  functions: []", "malformed YAML: line 4, column 3: did not find expected '-' indicator: indent the line like those beside it"},
		"no_space_after_colon":    {"version:1\nclasses: []", "malformed YAML: line 3, column 1: could not find expected ':': put a colon and a space after the name that line 2 begins with, or indent"},
		"no_colon":                {"classes:\n- key: A\n  description\n\n- key: B", "malformed YAML: line 6, column 1: could not find expected ':': put a colon and a space after the name that line 4 begins with, or indent"},
		"no_space_at_the_end":     {"classes: []\nversion:1\n", "malformed YAML: line 3, column 10: the text ends too early: put a colon and a space after the name that line 3 begins with, or indent"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, _, err := model.DecodePackage([]byte("name: p\n"+tt.body), model.YAML)
			if got := problemsOf(t, err); len(got) != 1 || !strings.HasPrefix(got[0], tt.want) {
				t.Errorf("got  %q\nwant %q", got, tt.want)
			}
		})
	}
}

// Text that looks like JSON is parsed as JSON, or as YAML if it is YAML.
func TestJSONInYAML(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"name": "p", "version": 1.10}`:         "",
		`{"name": "p", "version": "1.10",}`:      "",
		`{name: p, version: 1.10}`:               "",
		"{\"name\": \"p\",\n \"version\" \"1\"}": "malformed JSON at line 2, column 12",
		`{"name": "p", "version": "1`:            "malformed JSON: ends too early, at line 1, column 28",
	} {
		p, _, err := model.DecodePackage([]byte(body), model.YAML)
		if want == "" && (err != nil || *p.Version != "1.10") {
			t.Errorf("%s: got %v, error %v", body, p, err)
		}
		if want != "" && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%s: got error %v, want %s", body, err, want)
		}
	}
}

// The limits are for each document, whatever it comes in.
func TestLimitsOfManyDocuments(t *testing.T) {
	t.Parallel()
	element := `{"name":"p","dependencies":[` + strings.TrimSuffix(strings.Repeat(`"d",`, 10_000), ",") + `]}`
	for name, body := range map[string]string{
		"documents": strings.Repeat("---\n"+element+"\n", 40),
		"list":      "[" + strings.TrimSuffix(strings.Repeat(element+",", 40), ",") + "]",
		"yaml_list": strings.Repeat("- "+element+"\n", 40),
	} {
		_, err := model.DecodeManifests([]byte(body), model.YAML)
		if err == nil || strings.Contains(err.Error(), "values") {
			t.Errorf("%s: got %.200v, want problems of dependencies only", name, err)
		}
	}
}
